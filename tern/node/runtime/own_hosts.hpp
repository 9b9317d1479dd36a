#pragma once
// The host names at which a process opens its sockets, and a bounded wait until they resolve. On
// Kubernetes, a pod's own DNS record often appears only after its containers have started.
//
// Thread safety: none; used at start-up.

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "tern/archive/archive_context.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/properties.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/backup/backup_context.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/driver/context.hpp"
#include "tern/driver/name_resolver.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::node {

class OwnHosts {
  public:
    /// Shorter than the 90 s that systemd allows for a start.
    static constexpr std::int64_t kDefaultTimeoutNs = 60 * kNanosPerSecond;

    explicit OwnHosts(const Properties& properties)
        : timeout_ns_(properties.get_duration_ns("tern.host.resolve.timeout", kDefaultTimeoutNs)) {}

    /// `endpoint` is host:port. A malformed one is left for its owner to report.
    void add_endpoint(std::string_view endpoint) {
        const auto parts = driver::split_host_and_port(endpoint);
        if (parts && !platform::SocketAddress::parse(endpoint)) hosts_.emplace(parts->host);
    }
    /// Call this first. A driver with a resolver of its own knows names that the system does not,
    /// so the channels added afterwards are not waited for.
    void add(const driver::DriverContext& driver) {
        add_endpoint(driver.name_resolution.interface);
        uses_system_resolver_ =
            !driver.name_resolution.uses_table() && !driver.name_resolution.uses_drivers();
    }
    /// The driver is another process, whose settings may give it names that the system lacks.
    void use_separate_driver(std::string aeron_directory) {
        separate_driver_ = std::move(aeron_directory);
    }
    void add(const archive::ArchiveContext& archive) {
        if (archive.control_channel_enabled) add_channel(archive.control_channel);
    }
    void add(const cluster::ConsensusModuleContext& module) {
        if (!uses_system_resolver_) return;
        for (const auto& member : cluster::parse_cluster_members(module.cluster_members)) {
            if (member.id != module.member_id) continue;
            add_endpoint(member.endpoints.ingress);
            add_endpoint(member.endpoints.consensus);
            add_endpoint(member.endpoints.log);
            add_endpoint(member.endpoints.catchup);
        }
    }
    void add(const cluster::BackupContext& backup) {
        add_channel(backup.consensus_channel);
        if (uses_system_resolver_) add_endpoint(backup.catchup_endpoint);
    }

    /// Returns false if the process was asked to stop meanwhile. After the timeout it returns true,
    /// and the component that needs the name reports the failure.
    template <typename Stop>
    [[nodiscard]] bool await(const platform::Platform& platform, Stop& stop) const {
        const std::int64_t begin_ns = platform.clock.nano_time();
        for (const std::string& host : hosts_) {
            if (timeout_ns_ > 0 && !await_host(host, begin_ns, platform, stop)) {
                say("asked to stop while resolving host name {}", host);
                return false;
            }
        }
        return true;
    }

  private:
    static constexpr std::int64_t kPollNs = 2 * kNanosPerMilli;
    static constexpr std::int64_t kRetryNs = 500 * kNanosPerMilli;
    static constexpr std::int64_t kDriverTimeoutNs = 2 * kNanosPerSecond;

    void add_channel(std::string_view channel) {
        if (!uses_system_resolver_) return;
        try {
            const auto uri = wire::ChannelUri::parse(channel);
            add_endpoint(uri.get(wire::uri_key::kEndpoint).value_or(""));
        } catch (const wire::ChannelUriError&) {  // its owner reports it, with the setting's name
            return;
        }
    }

    /// A driver resolves the endpoint of a subscription before it opens the socket.
    [[nodiscard]] bool is_known_to_driver(const std::string& host,
                                          const platform::Platform& platform) const {
        if (!separate_driver_) return false;
        client::Context context;
        context.aeron_directory = *separate_driver_;
        context.driver_timeout_ns = kDriverTimeoutNs;
        context.client_name = "host-name-check";
        context.error_handler = [](const std::exception&) {};
        try {
            const auto aeron = client::Aeron::connect(std::move(context), platform);
            return aeron->add_subscription(fmt::format("aeron:udp?endpoint={}:0", host), 1) !=
                   nullptr;
        } catch (
            const Error&) {  // The driver does not know the name either, or is not running yet.
            return false;
        }
    }

    /// Look-ups run on another thread, so a name server that hangs cannot delay a stop.
    template <typename Stop>
    [[nodiscard]] bool await_host(const std::string& host, std::int64_t begin_ns,
                                  const platform::Platform& platform, Stop& stop) const {
        const auto has_time = [&] { return platform.clock.nano_time() - begin_ns < timeout_ns_; };
        for (bool is_first = true; has_time(); is_first = false) {
            const auto look_up = platform.network.look_up(host);
            while (look_up->answer() == nullptr && has_time()) {
                if (stop.wait(kPollNs)) return false;
            }
            const auto* answer = look_up->answer();
            if (answer == nullptr) break;
            if (answer->has_value() || is_known_to_driver(host, platform)) {
                if (!is_first) say("host name {} resolves now", host);
                return true;
            }
            if (is_first) {
                warn("{}; retrying for up to {} (tern.host.resolve.timeout)", answer->error(),
                     format_duration_ns(timeout_ns_));
            }
            if (stop.wait(kRetryNs)) return false;
        }
        warn("host name {} did not resolve within {}; check DNS and the configured endpoints", host,
             format_duration_ns(timeout_ns_));
        return true;
    }

    std::int64_t timeout_ns_;
    bool uses_system_resolver_ = true;
    std::optional<std::string> separate_driver_;
    std::set<std::string> hosts_;
};

}  // namespace tern::node
