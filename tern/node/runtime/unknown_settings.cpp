#include "tern/node/runtime/unknown_settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tern/driver/configuration.hpp"
#include "tern/node/runtime/misspelling.hpp"
#include "tern/observe/text.hpp"

namespace tern::node {
namespace {

/// Other TERN_ variables are for building and testing.
constexpr std::array<std::string_view, 4> kOwn{"TERN_ARCHIVE_", "TERN_CLUSTER_", "TERN_DRIVER_",
                                               "TERN_NODE_"};

bool is_own(std::string_view name) {
    const std::string folded = Properties::fold(name);
    return name.starts_with("tern.") ||
           std::ranges::any_of(kOwn, [&](auto prefix) { return folded.starts_with(prefix); });
}

constexpr std::array<std::string_view, 7> kChannels{"aeron.archive.control.channel",
                                                    "aeron.archive.replication.channel",
                                                    "aeron.archive.recording.events.channel",
                                                    "aeron.cluster.ingress.channel",
                                                    "aeron.cluster.log.channel",
                                                    "aeron.cluster.replication.channel",
                                                    "aeron.cluster.consensus.channel"};

std::string did_you_mean(const std::optional<std::string>& meant) {
    return meant ? fmt::format(": did you mean {}?", *meant) : "";
}

/// Reports event logs of components that this process does not run.
void report_missing_event_logs(const Properties& properties) {
    const std::vector<std::string> unused = properties.unused();
    for (const std::string_view name : {"aeron.event.archive.log", "aeron.event.cluster.log"}) {
        const bool is_asked_for = std::ranges::any_of(unused, [&](const std::string& other) {
            return Properties::fold(other) == Properties::fold(name);
        });
        if (!is_asked_for) continue;
        say("{}={}: no event log is written", name, printable(properties.get(name, "")));
    }
}

}  // namespace

void refuse_unknown_settings(const Properties& properties, bool shares_environment) {
    for (const std::string& warning : properties.warnings()) warn("{}", printable_lines(warning));
    report_missing_event_logs(properties);
    // Tern 1.1 needs it, and a member keeps its settings through an upgrade and a rollback.
    static_cast<void>(properties.find("tern.cluster.builtin.exactly.once"));
    for (const std::string& name : properties.unused()) {
        const bool is_upstreams = Properties::fold(name).starts_with("AERON_");
        if (is_upstreams && !is_own(name)) continue;  // It may belong to another component.
        const auto meant = meant_setting(name, properties);
        if (shares_environment ? name.starts_with("tern.") : is_own(name)) {
            throw ConfigurationError(
                fmt::format("{} is not a setting of this {}{}", name,
                            shares_environment ? "program" : "command (--help lists its settings)",
                            did_you_mean(meant)));
        }
        if (meant) warn("{} is not a setting{}", name, did_you_mean(meant));
    }
    warn_of_unknown(driver::unknown_driver_settings(properties), "a driver", properties);
    for (const std::string_view name : kChannels) {
        warn_of_misspelt_parameters(Properties(properties).get(name, ""));
    }
}

void warn_of_unknown(const std::vector<std::string>& names, std::string_view component,
                     const Properties& properties) {
    for (const std::string& name : names) {
        warn("{} is not a setting of {}; it has no effect{}", name, component,
             did_you_mean(meant_setting(name, properties)));
    }
}

}  // namespace tern::node
