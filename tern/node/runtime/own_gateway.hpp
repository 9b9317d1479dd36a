// The HTTP gateway of a process: its settings, its metrics and its lifetime (docs/http.md).
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tern/cluster/client/cluster_client_context.hpp"
#include "tern/cluster/service/program_arguments.hpp"
#include "tern/node/clustered_node.hpp"
#include "tern/observe/metric_set.hpp"
#include "tern/platform/posix/tcp_server.hpp"

namespace tern::node {

inline constexpr cluster::SettingFlag kHttpFlag{"--http", "tern.http.address"};
inline constexpr cluster::SettingFlag kHttpOriginFlag{"--http-origin", "tern.http.origins"};
inline constexpr cluster::SettingFlag kHttpInsecureFlag{"--http-insecure", "tern.http.insecure",
                                                        true};

struct GatewaySettings {
    std::string address;  ///< empty if there is no gateway
    std::vector<std::string> host_names;
    std::vector<std::string> origins;
    std::vector<std::string> front_ends;
    bool is_insecure = false;
    std::int64_t max_connections = 16'384;
    std::int64_t max_sessions = 128;
    std::int64_t max_buffered_bytes = 256 << 20;
    std::int64_t timeout_ns = 5 * kNanosPerSecond;
    std::int64_t transfer_timeout_ns = 10 * kNanosPerSecond;
    std::string users_file;
    driver::CertificateFiles certificate_paths;  ///< of HTTP's own files, which are optional

    bool is_in_member = false;
    driver::DriverContext driver;
    cluster::ClusterClientContext client;
    std::int32_t consensus_stream_id = cluster::kConsensusStreamId;

    // These throw ConfigurationError.
    [[nodiscard]] static GatewaySettings of_member(const Properties& properties,
                                                   const NodeContext& member,
                                                   const platform::Platform& platform);
    [[nodiscard]] static GatewaySettings standalone(const Properties& properties,
                                                    const platform::Platform& platform);

    /// Whether callers need TLS. With --http-insecure, they may use it if there is a certificate.
    [[nodiscard]] bool uses_tls() const {
        return (driver.security.is_enabled() || !certificate_paths.certificate.empty()) &&
               !is_insecure;
    }
    /// Whether a caller without credentials is less than an operator, even without a users file.
    [[nodiscard]] bool has_callers_to_check() const {
        return driver.security.is_enabled() || client.credentials.encoded_credentials ||
               !certificate_paths.authority.empty();
    }
};

struct GatewayCounters : platform::posix::TcpCounters {
    std::array<std::atomic<std::int64_t>, 600> responses{};  ///< by HTTP status

    std::atomic<std::int64_t> buffered_bytes{0};
    std::atomic<bool> has_faulty_authority{false};
    std::uint16_t port = 0;  ///< It is set when the server starts.
};

/// A gateway that serves until this is destroyed.
struct RunningGateway {
    std::shared_ptr<void> thread;
    std::function<int(bool is_welcome)> guest;  ///< for NodeContext; it may outlive the thread
};

class OwnGateway {
  public:
    explicit OwnGateway(GatewaySettings settings) : settings_(std::move(settings)) {}

    [[nodiscard]] const std::string& address() const noexcept { return settings_.address; }
    [[nodiscard]] std::uint16_t port() const noexcept { return counters_.port; }
    /// Does nothing without an address. Throws Error.
    void start(const platform::Platform& platform);
    void stop() { running_ = {}; }
    [[nodiscard]] const auto& guest() const noexcept { return running_.guest; }
    /// Any thread may call these two.
    void add_metrics(observe::MetricSet& metrics) const;
    [[nodiscard]] bool has_faulty_authority() const { return counters_.has_faulty_authority; }

  private:
    const GatewaySettings settings_;
    GatewayCounters counters_;
    RunningGateway running_;
};

namespace gateway {

/// This is the only way into tern/node/gateway, so that
/// tern_demo can be built without that directory.
[[nodiscard]] RunningGateway start_thread(const GatewaySettings& settings,
                                          const platform::SocketAddress& address,
                                          GatewayCounters& counters,
                                          const platform::Platform& platform);

}  // namespace gateway
}  // namespace tern::node
