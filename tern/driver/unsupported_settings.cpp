// Settings of upstream's drivers for what this one has not, and those that are somebody else's
// (DRV-4.3, VER-6).

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>

#include "tern/driver/configuration.hpp"

namespace tern::driver {
namespace {

constexpr std::string_view kNoLibraries =
    "Tern's driver cannot load shared libraries or Java classes";
constexpr std::string_view kNoInterceptors = "Tern's driver can intercept only incoming datagrams";
constexpr std::string_view kNoResourceAgent =
    "Tern's driver does this work in the conductor, which uses aeron.conductor.idle.strategy";
constexpr std::string_view kNoCpuAdvice =
    "Tern's driver does not check whether its CPU affinity is well chosen";
constexpr std::string_view kNoSuppliers =
    "Tern's driver does not support custom channel endpoints; to inject packet loss, use "
    "aeron.udp.channel.incoming.interceptors";
constexpr std::string_view kOwnPolling = "Tern's driver polls every socket that has data waiting";
constexpr std::string_view kNoDebugEndpoint =
    "it requires "
    "aeron.ReceiveChannelEndpoint.supplier=io.aeron.driver.ext.DebugReceiveChannelEndpointSupplier";

constexpr std::string_view kReceiveSupplier = "aeron.ReceiveChannelEndpoint.supplier";
constexpr std::string_view kDebugReceiver =
    "io.aeron.driver.ext.DebugReceiveChannelEndpointSupplier";
constexpr std::string_view kReceiveLossRate = "aeron.debug.receive.data.loss.rate";
constexpr std::string_view kReceiveLossSeed = "aeron.debug.receive.data.loss.seed";

enum class Fate : std::uint8_t { refused, without_effect };

/// One for something that this driver has not, unless its value asks for what it does anyway.
struct Unsupported {
    std::string_view name;
    Fate fate;
    std::string_view reason;
    std::array<std::string_view, 4> harmless = {};
};

constexpr std::array kUnsupported{
    Unsupported{"aeron.agent.on.start.function", Fate::refused, kNoLibraries},
    Unsupported{"aeron.driver.dynamic.libraries", Fate::refused, kNoLibraries},
    Unsupported{
        "aeron.udp.channel.transport.bindings.media", Fate::refused, kNoLibraries, {"default"}},
    Unsupported{"aeron.conductor.udp.channel.transport.bindings.media",
                Fate::refused,
                kNoLibraries,
                {"default"}},
    // Upstream's own let all outgoing datagrams pass.
    Unsupported{"aeron.udp.channel.outgoing.interceptors",
                Fate::refused,
                kNoInterceptors,
                {"loss", "fixed-loss", "multi-gap-loss"}},
    Unsupported{"aeron.SendChannelEndpoint.supplier",
                Fate::refused,
                kNoSuppliers,
                {"io.aeron.driver.DefaultSendChannelEndpointSupplier",
                 "io.aeron.driver.ext.DebugSendChannelEndpointSupplier"}},
    Unsupported{kReceiveSupplier,
                Fate::refused,
                kNoSuppliers,
                {"io.aeron.driver.DefaultReceiveChannelEndpointSupplier", kDebugReceiver}},
    Unsupported{"aeron.driver.async.executor.threads", Fate::without_effect, kNoResourceAgent},
    Unsupported{"aeron.driver.async.executor.enabled", Fate::without_effect, kNoResourceAgent},
    Unsupported{"aeron.driver.native.resource.agent.idle.strategy", Fate::without_effect,
                kNoResourceAgent},
    Unsupported{"aeron.driver.native.resource.agent.idle.strategy.init.args", Fate::without_effect,
                kNoResourceAgent},
    Unsupported{"aeron.driver.native.resource.agent.cpu.affinity",
                Fate::without_effect,
                kNoResourceAgent,
                {"-1"}},
    Unsupported{"aeron.thread.affinity.fail.on.validation.errors",
                Fate::without_effect,
                kNoCpuAdvice,
                {"false", "0", "off"}},
    Unsupported{"aeron.udp.channel.transport.poller.socket.poll.limit", Fate::without_effect,
                kOwnPolling},
    Unsupported{"aeron.udp.channel.transport.poller.iteration.threshold", Fate::without_effect,
                kOwnPolling},
    Unsupported{"aeron.receiver.poll.to.slow.work.ratio", Fate::without_effect, kOwnPolling},
    Unsupported{"aeron.debug.send.data.loss.rate", Fate::without_effect, kNoInterceptors, {"0"}},
    Unsupported{"aeron.debug.send.data.loss.seed", Fate::without_effect, kNoInterceptors, {"-1"}},
    Unsupported{"aeron.debug.send.control.loss.rate", Fate::without_effect, kNoInterceptors, {"0"}},
    Unsupported{
        "aeron.debug.send.control.loss.seed", Fate::without_effect, kNoInterceptors, {"-1"}},
    Unsupported{"aeron.debug.receive.control.loss.rate",
                Fate::without_effect,
                "to drop incoming control frames, use aeron.udp.channel.incoming.interceptors",
                {"0"}},
    Unsupported{"aeron.debug.receive.control.loss.seed",
                Fate::without_effect,
                "to drop incoming control frames, use aeron.udp.channel.incoming.interceptors",
                {"-1"}},
    Unsupported{"aeron.flow.control.sm.applicationSpecificFeedback", Fate::without_effect,
                "Aeron has replaced it with aeron.receiver.group.tag"},
};

struct Renamed {
    std::string_view old_name;
    std::string_view name;
};

/// Upstream has renamed them; files for several releases may have both names.
constexpr std::array kRenamed{
    Renamed{"aeron.driver.cpuset.warnings.as.errors",
            "aeron.thread.affinity.fail.on.validation.errors"},
    Renamed{"aeron.driver.async.executor.idle.strategy",
            "aeron.driver.native.resource.agent.idle.strategy"},
};

/// Settings that upstream reads on this system, too, without doing anything else.
constexpr std::array<std::string_view, 2> kWithoutEffect{
    "aeron.enable.experimental.features",  // gates nothing at present
    "aeron.use.windows.high.res.timer",    // on Windows only
};

/// Sent by upstream's test launcher, read by no upstream driver.
constexpr std::string_view kReadByNobody = "aeron.native.resource.agent.idle.strategy";

constexpr std::string_view kTransportSecurity = "AERON_TRANSPORT_SECURITY";

/// Beginnings of the folded names of other components' settings.
constexpr std::array<std::string_view, 7> kOthers{
    "AERON_ARCHIVE_",       "AERON_CLUSTER_",   "AERON_CLIENT_", "AERON_EVENT_ARCHIVE_",
    "AERON_EVENT_CLUSTER_", "AERON_PRE_TOUCH_", "AERON_SAMPLE_"};

void judge(const Unsupported& setting, std::string_view name, const Properties& properties) {
    const auto value = properties.find_word(name);
    if (!value || std::ranges::find(setting.harmless, *value) != setting.harmless.end()) return;
    if (setting.fate == Fate::refused) {
        throw ConfigurationError(
            fmt::format("{}={} is not supported: {}", name, *value, setting.reason));
    }
    properties.warn(fmt::format("{}={} has no effect: {}", name, *value, setting.reason));
}

std::string_view old_name_of(std::string_view name, const Properties& properties) {
    const auto renamed = std::ranges::find(kRenamed, name, &Renamed::name);
    if (renamed == kRenamed.end()) return {};
    const auto before = properties.find_word(renamed->old_name);
    const auto value = properties.find_word(name);
    if (before && value && *before != *value) {
        throw ConfigurationError(
            fmt::format("{}={} and {}={} conflict: they are the old and new names of the same "
                        "setting, so remove one of them",
                        renamed->old_name, *before, name, *value));
    }
    return renamed->old_name;
}

}  // namespace

void take_debug_losses(const Properties& properties, LossConfig& losses) {
    const auto rate = properties.find_word(kReceiveLossRate);
    const auto seed = properties.find_word(kReceiveLossSeed);
    if (!rate || *rate == "0") return;
    if (properties.find_word(kReceiveSupplier) != kDebugReceiver) {
        properties.warn(
            fmt::format("{}={} has no effect: {}", kReceiveLossRate, *rate, kNoDebugEndpoint));
        return;
    }
    // What upstream's endpoint loses: PAD, DATA and SETUP. Its seed -1 stands for any.
    constexpr std::string_view kMask = "0x23";
    const bool has_seed = seed && !seed->starts_with('-');
    losses.interceptors += losses.interceptors.empty() ? "loss" : ",loss";
    losses.loss_args =
        fmt::format("rate={}|seed={}|recv-msg-mask={}", *rate, has_seed ? *seed : "1", kMask);
}

void refuse_unsupported_settings(const Properties& properties) {
    for (const Unsupported& each : kUnsupported) {
        const std::string_view old_name = old_name_of(each.name, properties);
        judge(each, each.name, properties);
        if (!old_name.empty()) judge(each, old_name, properties);
    }
    for (const std::string_view name : kWithoutEffect) {
        static_cast<void>(properties.get_bool(name, false));
    }
    static_cast<void>(properties.find(kReadByNobody));
    for (const std::string& name : properties.unused()) {
        if (!Properties::fold(name).starts_with(kTransportSecurity)) continue;
        throw ConfigurationError(fmt::format(
            "{} is not supported: Tern's driver does not implement Aeron Transport Security (ATS). "
            "To encrypt traffic, use --certs or tern.driver.certs",
            name));
    }
}

std::vector<UnsupportedSetting> unsupported_driver_settings() {
    std::vector<UnsupportedSetting> settings;
    for (const Unsupported& each : kUnsupported) {
        settings.push_back({each.name, each.fate == Fate::refused, each.reason});
    }
    return settings;
}

std::vector<std::string> unknown_driver_settings(const Properties& properties) {
    std::vector<std::string> unknown;
    for (std::string& name : properties.unused()) {
        const std::string folded = Properties::fold(name);
        const bool is_others = std::ranges::any_of(
            kOthers, [&](std::string_view prefix) { return folded.starts_with(prefix); });
        if (folded.starts_with("AERON_") && !is_others) unknown.push_back(std::move(name));
    }
    return unknown;
}

}  // namespace tern::driver
