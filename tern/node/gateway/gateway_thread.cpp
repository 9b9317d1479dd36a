// The agent and thread of a gateway. Its private media driver lets it outlive a member's restart.
// Under light load, it runs on that member's thread.

#include <algorithm>

#include "tern/node/client_driver.hpp"
#include "tern/node/gateway/exchange.hpp"
#include "tern/node/gateway/gateway.hpp"
#include "tern/node/gateway/own_certificate.hpp"
#include "tern/node/private_driver.hpp"
#include "tern/observe/error_lines.hpp"
#include "tern/platform/lending_runner.hpp"
#include "tern/platform/posix/descriptor_limit.hpp"

namespace tern::node::gateway {
namespace {

/// A stopping gateway waits this long for unfinished requests, and again for its session to close.
constexpr std::int64_t kGatewayStopNs = 500 * kNanosPerMilli;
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
        say("the limit of {} open files leaves room for {} HTTP connections", limit,
            limit - reserved);
    return static_cast<std::size_t>(std::min(limit - reserved, settings.max_connections));
}

Access access_for(const GatewaySettings& settings, platform::Storage& storage) {
    Access access{.host_names = settings.host_names,
                  .origins = settings.origins,
                  .front_ends = settings.front_ends};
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

/// A certificate from a secret is valid for the gateway's names, except for patterns.
driver::DriverContext with_https_hosts(const GatewaySettings& settings) {
    driver::DriverContext driver = settings.driver;
    auto& hosts = driver.security.own_hosts;
    hosts.insert(hosts.end(), {"localhost", "127.0.0.1", "::1"});
    for (const std::string& name : settings.host_names) {
        if (name.starts_with('[') && !name.contains('%')) {
            hosts.push_back(name.substr(1, name.size() - 2));
        } else if (is_peer_name(name) && !name.contains(':')) {
            hosts.push_back(name);
        }
    }
    return driver;
}

class GatewayThread final : private Agent {
  public:
    GatewayThread(const GatewaySettings& settings, const platform::SocketAddress& address,
                  GatewayCounters& counters, const platform::Platform& platform)
        : clock_(platform.clock),
          errors_(platform.clock, fallback_logger(Properties())),
          driver_(with_https_hosts(settings), client_context(), platform),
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
        ClusterLink link{std::move(context),
                         driver_.aeron(),
                         driver_.platform(),
                         [this](int) {
                             if (!linger()) throw TimeoutError("the session did not close");
                         },
                         settings.timeout_ns,
                         settings.consensus_stream_id,
                         static_cast<std::size_t>(settings.max_sessions),
                         settings.is_in_member ? 0 : kMemberWatchNs};
        link.on_slow_request = std::bind_front(&GatewayThread::log_slow_request, this);
        gateway_.emplace(std::move(link), budget_);
        site_.submit = [this](Operation operation, Respond respond) {
            clock_.note_activity();
            gateway_->submit(std::move(operation), std::move(respond));
        };
        server_.emplace(platform::posix::TcpServer::Options{
            address, connection_limit(settings), clock_, counters,
            [this] { return std::make_unique<Exchange>(site_); }});
        counters.port = server_->port();
        say("HTTP API at {}://{}", settings.uses_tls() ? "https" : "http",
            address.with_port(server_->port()).to_string());
        runner_ = std::make_shared<platform::LendingRunner>(static_cast<Agent&>(*this), clock_,
                                                            std::ref(errors_));
        runner_->start();
    }

    ~GatewayThread() override { runner_->close(); }

    [[nodiscard]] const auto& runner() const { return runner_; }

  private:
    /// On the loopback interface, callers that began without certificates keep working until the
    /// cluster requires them.
    void set_up_tls(const GatewaySettings& settings, const platform::SocketAddress& address) {
        if (settings.driver.security.is_enabled())
            site_.policy = [this] { return driver_.driver().security_policy(); };
        if (site_.policy && site_.policy()->peers.has_roles_by_name() &&
            !settings.certificate_paths.authority.empty()) {
            throw ConfigurationError(
                "tern.http.client.ca.file cannot be used with a cluster's secret, because every "
                "name belongs to that. Grant the callers' files, or use a certificate directory");
        }
        site_.own_tls = certificate_.context();
        if (!settings.uses_tls()) return;
        site_.accepts_plain = [this, is_local = address.is_loopback()] {
            return is_local && !site_.own_tls &&
                   site_.policy()->peers.mode() != driver::SecurityMode::require;
        };
    }

    /// One pause of the cluster makes thousands of requests slow.
    void log_slow_request(const std::string& line) {
        constexpr int kLinesPerSecond = 10;
        const std::int64_t second = clock_.nano_time() / kNanosPerSecond;
        if (std::exchange(slow_second_, second) != second) slow_lines_ = 0;
        if (++slow_lines_ <= kLinesPerSecond) warn("{}", one_line(line));
    }

    void reload_files() {
        const std::int64_t now_ns = clock_.nano_time();
        if (now_ns < next_reload_ns_) return;
        next_reload_ns_ = now_ns + kReloadIntervalNs;
        site_.counters.buffered_bytes = static_cast<std::int64_t>(budget_.used);
        certificate_.reload(clock_.epoch_ms() / 1'000);
        site_.counters.has_faulty_authority = certificate_.has_faulty_authority();
        site_.own_tls = certificate_.context();
        if (const auto problem = site_.access.users ? site_.access.users->reload() : "";
            !problem.empty())
            warn("{}", one_line(problem));
    }

    client::Context client_context() {
        client::Context context;
        context.wake_driver = [this] { clock_.note_activity(); };
        context.error_handler = std::ref(errors_);
        return context;
    }

    [[nodiscard]] std::string_view role_name() const override { return "tern-http"; }

    int do_work() override {
        if (!clock_.is_between_ticks()) reload_files();
        int work = server_->poll();
        work += gateway_->poll();
        work += driver_.invoke();
        if (driver_.has_received_data() || gateway_->is_busy()) clock_.note_activity();
        return work;
    }

    void on_close() override {
        site_.is_stopping = true;
        server_->stop_listening();
        stop_ns_ = clock_.nano_time() + kGatewayStopNs;
        while (gateway_->is_busy() && clock_.nano_time() < stop_ns_) pause(do_work());
        gateway_->abandon();
        server_->close();
        stop_ns_ = clock_.nano_time() + kGatewayStopNs;
        gateway_.reset();
        while (driver_.has_publications() && linger()) {
        }
    }

    /// Lets the driver send the last messages. Returns false when the time is up.
    bool linger() {
        const int work = driver_.invoke();
        if (clock_.nano_time() >= stop_ns_) return false;
        pause(work);
        return true;
    }

    static void pause(int work) {
        platform::posix::WakeSet::of_this_thread().park(work > 0 ? 0 : kNanosPerMilli);
    }

    const platform::Clock& clock_;
    std::int64_t stop_ns_ = 0;
    std::int64_t next_reload_ns_ = INT64_MIN;
    std::int64_t slow_second_ = 0;
    int slow_lines_ = 0;
    ErrorLines errors_;
    PrivateDriver driver_;
    OwnCertificate certificate_;
    BufferBudget budget_;
    Site site_;
    std::optional<platform::posix::TcpServer> server_;
    std::optional<Gateway> gateway_;
    std::shared_ptr<platform::LendingRunner> runner_;
};

}  // namespace

RunningGateway start_thread(const GatewaySettings& settings, const platform::SocketAddress& address,
                            GatewayCounters& counters, const platform::Platform& platform) {
    const auto thread = std::make_shared<GatewayThread>(settings, address, counters, platform);
    return {thread,
            [runner = thread->runner()](bool is_welcome) { return runner->visit(is_welcome); }};
}

}  // namespace tern::node::gateway
