// The thread of a gateway. It also runs a private media driver, so a request changes threads only
// where it crosses a socket, and the gateway outlives a restart of the member in its process.

#include <algorithm>

#include "tern/node/client_driver.hpp"
#include "tern/node/gateway/exchange.hpp"
#include "tern/node/gateway/gateway.hpp"
#include "tern/node/gateway/own_certificate.hpp"
#include "tern/node/private_driver.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/posix/descriptor_limit.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/tools/error_lines.hpp"

namespace tern::node::gateway {
namespace {

/// A stopping gateway waits this long for unfinished requests, and again for its session to close.
constexpr std::int64_t kGatewayStopNs = 500 * kNanosPerMilli;
/// The driver does not look at everything in every duty cycle.
constexpr int kIdleCyclesBeforeSleep = 3;
constexpr std::int64_t kReloadIntervalNs = 500 * kNanosPerMilli;
/// A gateway outside a member asks this often who the members are, so that it outlives them all.
constexpr std::int64_t kMemberWatchNs = 5 * kNanosPerSecond;

std::size_t connection_limit(const GatewaySettings& settings) {
    constexpr std::int64_t kMemberDescriptors = 8192;
    constexpr std::int64_t kOwnDescriptors = 256;
    platform::posix::raise_descriptor_limit();
    const std::int64_t limit = platform::posix::descriptor_limit();
    const std::int64_t reserved =
        std::min(settings.is_in_member ? kMemberDescriptors : kOwnDescriptors, limit * 3 / 4);
    if (limit - reserved < settings.max_connections)
        tools::say("the limit of {} open files leaves room for {} HTTP connections", limit,
                   limit - reserved);
    return static_cast<std::size_t>(std::min(limit - reserved, settings.max_connections));
}

Access access_for(const GatewaySettings& settings, platform::Storage& storage) {
    Access access{.host_names = settings.host_names, .origins = settings.origins};
    if (!settings.users_file.empty()) {
        access.users.emplace(settings.users_file, storage);
    } else if (!settings.has_callers_to_check()) {
        access.anonymous = Caller{.role = PeerRole::operator_};
    } else {
        access.anonymous = Caller{.principal = ""};
        access.is_anonymous_with_tls = settings.is_insecure;
    }
    return access;
}

class GatewayThread final : private Agent {
  public:
    GatewayThread(const GatewaySettings& settings, const platform::SocketAddress& address,
                  GatewayCounters& counters, const platform::Platform& platform)
        : clock_(platform.clock),
          errors_(platform.clock, tools::fallback_logger(Properties())),
          driver_(settings.driver, client_context(), platform),
          certificate_(settings.certificate_paths, platform.storage),
          budget_{.limit = static_cast<std::size_t>(settings.max_buffered_bytes)},
          site_{access_for(settings, platform.storage),
                {},
                clock_,
                budget_,
                counters,
                settings.transfer_timeout_ns} {
        if (const auto own = driver_.driver().identity(); own && !cluster::may_operate(own->role)) {
            throw ConfigurationError(
                fmt::format("a gateway acts for its callers, so it needs an operator's "
                            "certificate, not that of {}",
                            own->describe()));
        }
        set_up_tls(settings, address);
        auto context = settings.client;
        choose_default_channels(context, platform.network);
        context.listener.on_message = [](const cluster::EgressMessage&) {};
        context.validate();
        gateway_.emplace(ClusterLink{std::move(context), driver_.aeron(), driver_.platform(),
                                     [this](int) {
                                         if (!linger())
                                             throw TimeoutError("the session did not close");
                                     },
                                     settings.timeout_ns, settings.consensus_stream_id,
                                     static_cast<std::size_t>(settings.max_sessions),
                                     settings.is_in_member ? 0 : kMemberWatchNs},
                         budget_);
        site_.submit = [this](Operation operation, Respond respond) {
            is_active_ = true;
            gateway_->submit(std::move(operation), std::move(respond));
        };
        server_.emplace(observe::web::TcpServer::Options{
            address, connection_limit(settings), clock_, counters,
            [this] { return std::make_unique<Exchange>(site_); }, /*wakes_for_datagrams=*/true});
        counters.port = server_->port();
        tools::say("HTTP API at {}://{}", settings.uses_tls() ? "https" : "http",
                   address.with_port(server_->port()).to_string());
        runner_.start();
    }

    ~GatewayThread() override {
        runner_.request_stop();
        server_->wake();
        runner_.close();
    }

  private:
    /// On the loopback interface, callers that began without certificates keep working until the
    /// cluster requires them.
    void set_up_tls(const GatewaySettings& settings, const platform::SocketAddress& address) {
        if (settings.driver.security.is_enabled())
            site_.policy = [this] { return driver_.driver().security_policy(); };
        site_.own_tls = certificate_.context();
        if (!settings.uses_tls()) return;
        site_.accepts_plain = [this, is_local = address.is_loopback()] {
            return is_local && !site_.own_tls &&
                   site_.policy()->peers.mode() != driver::SecurityMode::require;
        };
    }

    void reload_files() {
        const std::int64_t now_ns = clock_.nano_time();
        if (now_ns < next_reload_ns_) return;
        next_reload_ns_ = now_ns + kReloadIntervalNs;
        site_.counters.buffered_bytes = static_cast<std::int64_t>(budget_.used);
        certificate_.reload(clock_.epoch_ms() / 1'000);
        site_.own_tls = certificate_.context();
        if (const auto problem = site_.access.users ? site_.access.users->reload() : "";
            !problem.empty())
            tools::warn("{}", tools::one_line(problem));
    }

    client::Context client_context() {
        client::Context context;
        context.wake_driver = [this] { is_active_ = true; };
        context.error_handler = std::ref(errors_);
        return context;
    }

    [[nodiscard]] std::string_view role_name() const override { return "tern-http"; }

    int do_work() override {
        reload_files();
        int work = gateway_->poll();
        work += driver_.invoke();
        if (driver_.has_received_data()) {
            is_active_ = true;
            work += gateway_->poll();
        }
        if (work > 0) {
            idle_cycles_ = 0;
            return work + server_->poll();
        }
        if (++idle_cycles_ < kIdleCyclesBeforeSleep) return 0;
        idle_cycles_ = 0;
        const std::int64_t now_ns = clock_.nano_time();
        if (std::exchange(is_active_, false) || gateway_->is_busy()) active_ns_ = now_ns;
        if (server_->poll() == 0) server_->wait(PrivateDriver::sleep_ns(now_ns - active_ns_));
        return 0;
    }

    void on_close() override {
        if (!server_) return;
        site_.is_stopping = true;
        server_->stop_listening();
        stop_ns_ = clock_.nano_time() + kGatewayStopNs;
        while (gateway_->is_busy() && clock_.nano_time() < stop_ns_) do_work();
        gateway_->abandon();
        server_->close();
        stop_ns_ = clock_.nano_time() + kGatewayStopNs;
        gateway_.reset();
        while (driver_.has_publications() && linger()) {
        }
    }

    /// Lets the driver send the last messages. Returns false when the time is up.
    bool linger() {
        if (driver_.invoke() == 0) platform::posix::park_thread(kNanosPerMilli);
        return clock_.nano_time() < stop_ns_;
    }

    const platform::Clock& clock_;
    bool is_active_ = true;
    int idle_cycles_ = 0;
    std::int64_t active_ns_ = 0;
    std::int64_t stop_ns_ = 0;
    std::int64_t next_reload_ns_ = INT64_MIN;
    tools::ErrorLines errors_;
    PrivateDriver driver_;
    OwnCertificate certificate_;
    BufferBudget budget_;
    Site site_;
    std::optional<observe::web::TcpServer> server_;
    std::optional<Gateway> gateway_;
    platform::AgentRunner runner_{*this, platform::make_idle_strategy("noop"), std::ref(errors_)};
};

}  // namespace

std::shared_ptr<void> start_thread(const GatewaySettings& settings,
                                   const platform::SocketAddress& address,
                                   GatewayCounters& counters, const platform::Platform& platform) {
    return std::make_shared<GatewayThread>(settings, address, counters, platform);
}

}  // namespace tern::node::gateway
