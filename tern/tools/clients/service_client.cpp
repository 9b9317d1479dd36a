#include "tern/tools/clients/service_client.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/client/aeron.hpp"
#include "tern/memory/cnc_file.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/configuration.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::tools {
namespace {

constexpr const char* kEndpointsSetting = "aeron.cluster.ingress.endpoints";
/// The usual port of a member.
constexpr const char* kDefaultEndpoints = "localhost:9000,localhost:9002";

constexpr std::int64_t kNamedDriverTimeoutMs = 10'000;

/// A term must have 8 times the length of a message with its headers.
std::string term_length_for(std::size_t length) {
    constexpr std::size_t kHeadersLength = 1024;
    const auto term =
        std::max<std::size_t>(std::bit_ceil(8 * (length + kHeadersLength)), 512 << 10);
    return fmt::format("term-length={}k", term >> 10);
}

}  // namespace

void add_service_options(Command& command, ServiceOptions& options,
                         const std::string& timeout_help) {
    command
        .add_option("-e,--endpoints", options.endpoints,
                    fmt::format("Ingress endpoints of the members; default: {}, or {}",
                                "AERON_CLUSTER_INGRESS_ENDPOINTS", kDefaultEndpoints))
        .value_name("ENDPOINTS");
    command.add_option("--timeout", options.timeout_s, timeout_help)
        .in_range(0.1, 86'400.0)
        .show_default();
    command.add_flag("--json", options.json, "Print one JSON object per line");
    add_certs_option(command, options.certs);
    add_credentials_option(command, options.credentials);
    add_directory_options(
        command, options.where,
        "Aeron directory of a driver to use; default: AERON_DIR, or an embedded driver");
}

int run_confirmed(const std::function<int()>& action) {
    try {
        return action();
    } catch (const Unconfirmed& error) {
        complain("{}", printable_lines(error.what()));
        return kExitUnconfirmed;
    }
}

ClientSetup::ClientSetup(const ServiceOptions& options, const platform::Platform& platform)
    : platform_(platform) {
    properties_.set_from_environment(platform.system.environment());
    for (const std::string& define : options.where.defines) properties_.set_from_define(define);
    if (!options.endpoints.empty()) properties_.set(kEndpointsSetting, options.endpoints);
    properties_.set(kEndpointsSetting, properties_.get(kEndpointsSetting, kDefaultEndpoints));
    if (!options.where.directory.empty()) properties_.set("aeron.dir", options.where.directory);
    if (options.certs) cluster::set_from_flag(properties_, node::kCertsFlag, *options.certs);
    if (options.credentials)
        cluster::set_from_flag(properties_, node::kCredentialsFlag, *options.credentials);
    if (options.certs && properties_.find("aeron.dir")) {
        throw ConfigurationError(
            "--certs is for the embedded driver. With --dir or AERON_DIR, the certificate is that "
            "of the named driver");
    }

    context_ = cluster::ClusterClientContext::from_properties(properties_);
    node::read_credentials(context_.credentials, properties_, platform.storage);
    if (context_.ingress_channel.empty()) {
        context_.ingress_channel =
            fmt::format("aeron:udp?{}", term_length_for(options.request_length));
    }
    if (context_.egress_channel.empty()) {
        context_.egress_channel =
            fmt::format("aeron:udp?endpoint={}|{}",
                        node::egress_endpoint_for(context_.ingress_endpoints, platform.network),
                        term_length_for(options.reply_length));
    }
    if (context_.client_name.empty()) context_.client_name = "tern";
    context_.message_timeout_ns = static_cast<std::int64_t>(options.timeout_s * kNanosPerSecond);
    context_.listener.on_message = [](const cluster::EgressMessage&) {};
    context_.validate();
    start_driver(platform);
}

void ClientSetup::start_driver(const platform::Platform& platform) {
    if (const auto directory = properties_.find("aeron.dir")) {
        aeron_.aeron_directory = *directory;
        aeron_.use_conductor_invoker = true;
        const auto presence = memory::check_driver_presence(
            platform.storage, *directory, platform.clock.epoch_ms(), kNamedDriverTimeoutMs);
        if (presence == memory::DriverPresence::absent) throw Error(no_driver_text(*directory));
        if (presence != memory::DriverPresence::active) throw Error(dead_driver_text(*directory));
        return;
    }
    aeron_ = driver_.emplace(properties_, platform).context();
}

ServiceClient::ServiceClient(const ServiceOptions& options)
    : platform_(platform::posix::make_platform()),
      stop_(platform::posix::ShutdownSignal::of_process()),
      timeout_ns_(static_cast<std::int64_t>(options.timeout_s * kNanosPerSecond)),
      deadline_ns_(platform_.clock.nano_time() + timeout_ns_),
      idle_strategy_(platform::make_idle_strategy("backoff")),
      setup_(options, platform_) {
    context_.listener.on_message = [this](const cluster::EgressMessage& message) {
        if (message.leadership_term_id != term_id_) return;  // of a leader that is not asked
        received_.emplace_back(message.payload.begin(), message.payload.end());
    };
}

/// The session closes first, because its listener uses the other members.
ServiceClient::~ServiceClient() { session_.reset(); }

client::Context ServiceClient::aeron_context() {
    client::Context aeron = setup_.aeron_context();
    aeron.await_idle = [this] { idle(0); };
    aeron.error_handler = [](const std::exception&) {};  // what matters makes a call fail
    return aeron;
}

void ServiceClient::connect() {
    session_.reset();
    session_ = cluster::ClusterClient::connect(context_, aeron_context(), setup_.platform(),
                                               [this](int work_count) { idle(work_count); });
}

void ServiceClient::idle(int work_count) {
    if (stop_.is_raised()) throw Error("interrupted");
    if (platform_.clock.nano_time() >= deadline_ns_) {
        throw TimeoutError(
            fmt::format("no response from {} within {}: check that the cluster has a leader and "
                        "runs the service that this command is for",
                        context_.ingress_endpoints, format_duration_ns(timeout_ns_)));
    }
    idle_strategy_->idle(work_count);
}

void ServiceClient::send(ConstBytes message) {
    received_.clear();
    session_->send(message);
    term_id_ = session_->async().leadership_term_id();
}

std::optional<ServiceClient::Message> ServiceClient::next() {
    while (received_.empty()) {
        if (auto refusal = session_->async().take_session_error()) throw *std::move(refusal);
        if (session_->is_closed() || session_->async().leadership_term_id() != term_id_) {
            return std::nullopt;
        }
        idle(session_->poll());
    }
    Message message = std::move(received_.front());
    received_.pop_front();
    return message;
}

/// In this session.
ServiceClient::Message ServiceClient::ask(ConstBytes question) {
    for (;;) {
        send(question);
        if (auto answer = next()) return *std::move(answer);
    }
}

ServiceClient::Message ServiceClient::read(ConstBytes question) {
    deadline_ns_ = platform_.clock.nano_time() + timeout_ns_;
    for (;;) {
        if (!session_ || session_->is_closed()) connect();
        try {
            Message answer = ask(question);
            deadline_ns_ = INT64_MAX;
            return answer;
        } catch (const cluster::ClusterClientError&) {
            if (!session_->is_closed()) throw;
        }
    }
}

}  // namespace tern::tools
