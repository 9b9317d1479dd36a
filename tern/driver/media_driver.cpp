#include "tern/driver/media_driver.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <string_view>
#include <vector>

#include "tern/driver/configuration.hpp"
#include "tern/driver/driver_conductor.hpp"
#include "tern/driver/driver_directory.hpp"
#include "tern/driver/event_network.hpp"
#include "tern/driver/loss_network.hpp"
#include "tern/driver/security/sealed_network.hpp"
#include "tern/driver/shared_turn.hpp"
#include "tern/memory/cnc_file.hpp"
#include "tern/platform/scheduled_agents.hpp"

namespace tern::driver {
namespace {

using memory::SystemCounter;

void warn_of_small_buffers(const platform::UdpSocketOptions& wanted,
                           const platform::UdpSocket& socket) {
    const auto warn = [](std::string_view option, std::uint32_t attempted, std::uint32_t actual) {
        if (actual >= attempted) return;
        const std::string text = fmt::format(
            "WARNING: Could not get desired {}, adjust OS buffer to match AERON_SOCKET_{}: "
            "attempted={}, actual={}\n",
            option, option, attempted, actual);
        std::fputs(text.c_str(), stderr);
    };
    warn("SO_SNDBUF", wanted.send_buffer_length, socket.send_buffer_length());
    warn("SO_RCVBUF", wanted.receive_buffer_length, socket.receive_buffer_length());
}

/// DRV-2.6 step 5: what the system grants to sockets bounds what the driver may be configured to.
void check_socket_buffers(const DriverContext& context, platform::Network& network) {
    platform::UdpSocketOptions options;
    options.bind_address = platform::SocketAddress::ipv4({127, 0, 0, 1}, 0);
    options.send_buffer_length = static_cast<std::uint32_t>(context.socket_sndbuf_length);
    options.receive_buffer_length = static_cast<std::uint32_t>(context.socket_rcvbuf_length);
    const auto probe = network.open(options);
    if (!probe) throw Error(fmt::format("cannot open a UDP socket: {}", probe.error().text));
    warn_of_small_buffers(options, **probe);
    const std::uint32_t send_length = (*probe)->send_buffer_length();
    if (static_cast<std::uint32_t>(context.mtu_length) > send_length) {
        throw ConfigurationError(
            fmt::format("MTU greater than socket SO_SNDBUF, adjust AERON_SOCKET_SO_SNDBUF to match "
                        "MTU: mtuLength={}, SO_SNDBUF={}",
                        context.mtu_length, send_length));
    }
    const std::uint32_t receive_length = (*probe)->receive_buffer_length();
    if (static_cast<std::uint32_t>(context.initial_window_length) > receive_length) {
        throw ConfigurationError(
            fmt::format("Window length greater than socket SO_RCVBUF, increase "
                        "AERON_RCV_INITIAL_WINDOW_LENGTH to match window: windowLength={}, "
                        "SO_RCVBUF={}",
                        context.initial_window_length, receive_length));
    }
}

bool shares_one_thread(ThreadingMode mode) {
    return mode == ThreadingMode::shared || mode == ThreadingMode::invoker;
}

/// Whether nobody has chosen how its threads wait, or pinned one of several.
bool may_sleep(const DriverContext& context) {
    const auto is_default = [](const IdleStrategyChoice& idle) {
        return idle.name == "backoff" && idle.options.empty() && !idle.factory;
    };
    if (context.is_owner_driven) return false;
    if (context.threading_mode == ThreadingMode::shared)
        return is_default(context.shared_idle_strategy);
    return context.threading_mode == ThreadingMode::dedicated &&
           is_default(context.sender_idle_strategy) && is_default(context.receiver_idle_strategy) &&
           is_default(context.conductor_idle_strategy) &&
           std::max({context.sender_cpu_affinity, context.receiver_cpu_affinity,
                     context.conductor_cpu_affinity}) == platform::kNoCpu;
}

memory::SystemCounterLabels counter_labels(const DriverContext& context) {
    return {.resolver_name = context.name_resolution.name,
            .threading_mode = std::string(to_string(context.threading_mode)),
            .conductor_threshold_ns = context.conductor_cycle_threshold_ns,
            .sender_threshold_ns = context.sender_cycle_threshold_ns,
            .receiver_threshold_ns = context.receiver_cycle_threshold_ns,
            .name_resolver_threshold_ns = context.name_resolver_threshold_ns};
}

std::unique_ptr<platform::Network> make_event_network(EventLog* log, platform::Network& real) {
    if (log == nullptr) return nullptr;
    if (!log->has(DriverEvent::frame_in) && !log->has(DriverEvent::frame_out)) return nullptr;
    return std::make_unique<EventNetwork>(real, *log);
}

std::unique_ptr<platform::Network> make_loss_network(const DriverContext& context,
                                                     platform::Network& real) {
    if (context.incoming_loss.interceptors.empty()) return nullptr;
    return std::make_unique<LossNetwork>(real, context.incoming_loss);
}

platform::Platform with_network(const platform::Platform& platform, platform::Network* network) {
    if (network == nullptr) return platform;
    return {platform.clock, *network, platform.storage, platform.random, platform.system};
}

/// An agent without a thread, for an owner that gives it turns. Closing is not its business.
class OwnerDriven final : public Agent {
  public:
    OwnerDriven(Agent& agent, ErrorHandler error_handler)
        : agent_(agent), invoker_(agent, std::move(error_handler)) {
        invoker_.start();
    }
    int do_work() override { return invoker_.invoke(); }
    [[nodiscard]] std::string_view role_name() const override { return agent_.role_name(); }
    void close() { invoker_.close(); }

  private:
    Agent& agent_;
    platform::AgentInvoker invoker_;
};

}  // namespace

/// Everything a driver consists of, in the order in which it is built up; taken down in reverse.
struct MediaDriver::Parts {
    Parts(DriverContext driver_context, const platform::Platform& driver_platform,
          std::shared_ptr<platform::Mapping> new_cnc, std::unique_ptr<Security> new_security);

    void start();
    void stop_agents();
    void close();

    const DriverContext context;
    const std::unique_ptr<Security> security;                 // null without certificates
    const std::unique_ptr<platform::Network> sealed_network;  // likewise
    const platform::Platform sealed_platform;
    const std::unique_ptr<EventLog> event_log;               // null unless one is configured
    const std::unique_ptr<platform::Network> event_network;  // null unless the log has frames
    const platform::Platform logged_platform;
    const std::unique_ptr<platform::Network> loss_network;  // null unless losses are configured
    const platform::Platform platform;

    std::shared_ptr<platform::Mapping> cnc_mapping;
    std::unique_ptr<platform::Mapping> loss_report_mapping;
    memory::CncFile cnc;
    const std::shared_ptr<memory::Bells> bells;                   // may be null
    const std::unique_ptr<platform::posix::SharedBell> own_bell;  // null unless it sleeps
    memory::ManyToOneRingBuffer to_driver;
    memory::CountersManager counters_manager;
    memory::SystemCounters system_counters;
    memory::DistinctErrorLog error_log;
    memory::LossReport loss_report;
    ErrorRecorder errors;
    ClientProxy client_proxy;
    LogStore logs;
    std::unique_ptr<NameResolver> names;
    DriverServices services;

    CommandQueue sender_commands;
    CommandQueue receiver_commands;
    AgentRequests requests;
    Sender sender;
    Receiver receiver;
    DriverConductor conductor;
    SharedTurn shared_turn;

    std::vector<std::unique_ptr<platform::CompositeAgent>> composites;
    std::vector<std::unique_ptr<platform::AgentRunner>> runners;  // closed first to last
    std::vector<std::unique_ptr<OwnerDriven>> owner_driven;       // closed first to last
    std::vector<platform::ScheduledAgents::Part> sleepers;
    std::optional<platform::ScheduledAgents> scheduled;
    std::unique_ptr<platform::AgentInvoker> invoker;
    bool is_closed = false;

  private:
    [[nodiscard]] bool has_log_thread() const;
    Agent& with_event_log(Agent& agent);
    Agent& combine(std::string_view role_name, std::vector<Agent*> agents);
    void run(Agent& agent, const IdleStrategyChoice& idle, platform::ThreadPlace place);
    void signal_ready();
};

MediaDriver::Parts::Parts(DriverContext driver_context, const platform::Platform& driver_platform,
                          std::shared_ptr<platform::Mapping> new_cnc,
                          std::unique_ptr<Security> new_security)
    : context(std::move(driver_context)),
      security(std::move(new_security)),
      sealed_network(security ? make_sealed_network(driver_platform.network, *security) : nullptr),
      sealed_platform(with_network(driver_platform, sealed_network.get())),
      event_log(make_event_log(context.event_log, driver_platform)),
      event_network(make_event_network(event_log.get(), sealed_platform.network)),
      logged_platform(with_network(sealed_platform, event_network.get())),
      loss_network(make_loss_network(context, logged_platform.network)),
      platform(with_network(logged_platform, loss_network.get())),
      cnc_mapping(std::move(new_cnc)),
      loss_report_mapping(create_loss_report(context, platform)),
      cnc(cnc_mapping->bytes()),
      // A member polls for the clients of its driver.
      bells(context.serves_member
                ? nullptr
                : memory::Bells::create(platform.storage, context.aeron_directory, cnc)),
      own_bell(bells && may_sleep(context) ? bells->listen(memory::Bells::kDriver) : nullptr),
      to_driver(cnc.to_driver()),
      counters_manager(cnc.counters_metadata(), cnc.counters_values(), platform.clock,
                       context.counters_free_to_reuse_timeout_ns),
      system_counters(counters_manager, counter_labels(context)),
      error_log(cnc.error_log()),
      loss_report(loss_report_mapping->bytes()),
      errors(error_log, system_counters[SystemCounter::errors], platform.clock,
             context.error_handler),
      client_proxy(memory::BroadcastTransmitter(cnc.to_clients()), event_log.get()),
      logs(context, platform, *cnc_mapping, system_counters, errors),
      names(make_name_resolver(
          {context, platform, counters_manager, system_counters, errors, event_log.get()})),
      services{.context = context,
               .platform = platform,
               .to_driver = to_driver,
               .counters_manager = counters_manager,
               .system_counters = system_counters,
               .client_proxy = client_proxy,
               .errors = errors,
               .logs = logs,
               .names = *names,
               .event_log = event_log.get(),
               .security = security.get(),
               .bells = bells.get()},
      sender_commands(shares_one_thread(context.threading_mode),
                      system_counters[SystemCounter::sender_proxy_fails]),
      receiver_commands(shares_one_thread(context.threading_mode),
                        system_counters[SystemCounter::receiver_proxy_fails]),
      requests(system_counters[SystemCounter::conductor_proxy_fails]),
      sender(context, platform, system_counters, sender_commands, requests),
      receiver(context, platform, system_counters, receiver_commands, requests),
      conductor(services, {sender, sender_commands, receiver, receiver_commands}, requests,
                loss_report),
      shared_turn(sender, receiver, conductor, platform.clock, errors.as_handler()) {
    system_counters[SystemCounter::bytes_currently_mapped].set(cnc_mapping->size() +
                                                               loss_report_mapping->size());
    if (security)
        security->attach(counters_manager, [this](std::string_view text) {
            errors.record(SecurityWarning(std::string(text)));
        });
}

void MediaDriver::Parts::start() {
    // Every runner is there before the first agent runs, and clients come last.
    const auto place = [this](std::string_view name, int cpu) {
        return context.threads.place(name, cpu);
    };
    switch (context.threading_mode) {
        case ThreadingMode::dedicated:
            run(sender, context.sender_idle_strategy,
                place("aeron-md-snd", context.sender_cpu_affinity));
            run(receiver, context.receiver_idle_strategy,
                place("aeron-md-rcv", context.receiver_cpu_affinity));
            run(with_event_log(conductor), context.conductor_idle_strategy,
                place("aeron-md-cnd", context.conductor_cpu_affinity));
            break;
        case ThreadingMode::shared_network:
            run(combine("[sender, receiver]", {&sender, &receiver}),
                context.shared_network_idle_strategy,
                place("aeron-md-net", context.sender_cpu_affinity));
            run(with_event_log(conductor), context.conductor_idle_strategy,
                place("aeron-md-cnd", context.conductor_cpu_affinity));
            break;
        case ThreadingMode::shared:
            run(with_event_log(shared_turn), context.shared_idle_strategy,
                place("aeron-md-shd", context.conductor_cpu_affinity));
            break;
        case ThreadingMode::invoker:
            invoker = std::make_unique<platform::AgentInvoker>(with_event_log(shared_turn),
                                                               errors.as_handler());
            invoker->start();
            break;
    }
    if (own_bell) {
        scheduled.emplace(
            sleepers,
            platform::Scheduler::Clients{[this] { return own_bell.get(); },
                                         [this] { return conductor.needs_polling(); }},
            platform.clock, errors.as_handler());
    }
    if (event_log && has_log_thread()) run(*event_log, {.name = "sleep-ms"}, {});
    signal_ready();
}

bool MediaDriver::Parts::has_log_thread() const {
    return !context.is_owner_driven && context.threading_mode != ThreadingMode::invoker;
}

/// Where the owner gives agents their turns, the event log has its own beside the conductor's, and
/// is closed behind it.
Agent& MediaDriver::Parts::with_event_log(Agent& agent) {
    if (!event_log || has_log_thread()) return agent;
    return combine(agent.role_name(), {event_log.get(), &agent});
}

Agent& MediaDriver::Parts::combine(std::string_view role_name, std::vector<Agent*> agents) {
    composites.push_back(std::make_unique<platform::CompositeAgent>(
        std::string(role_name), std::move(agents), errors.as_handler()));
    return *composites.back();
}

void MediaDriver::Parts::run(Agent& agent, const IdleStrategyChoice& idle,
                             platform::ThreadPlace place) {
    if (context.is_owner_driven) {
        owner_driven.push_back(std::make_unique<OwnerDriven>(agent, errors.as_handler()));
        return;
    }
    if (own_bell && !scheduled) return sleepers.push_back({&agent, std::move(place)});
    runners.push_back(std::make_unique<platform::AgentRunner>(
        agent,
        idle.factory ? idle.factory() : platform::make_idle_strategy(idle.name, idle.options),
        errors.as_handler()));
    runners.back()->start(std::move(place));
}

void MediaDriver::Parts::signal_ready() {
    static_cast<void>(to_driver.next_correlation_id());  // so that no client is ever given id 0
    to_driver.set_consumer_heartbeat_ms(platform.clock.epoch_ms());
    cnc.signal_ready();
}

void MediaDriver::Parts::stop_agents() {
    // Sender and receiver before the conductor, which then destroys what they used.
    if (scheduled) scheduled->close();
    for (const auto& runner : runners) runner->close();
    for (const auto& agent : owner_driven) agent->close();
    if (invoker) invoker->close();
}

void MediaDriver::Parts::close() {
    if (is_closed) return;
    is_closed = true;
    stop_agents();
    try {  // while the heartbeat keeps out whoever waits for the directory
        if (context.delete_directory_on_shutdown) {
            delete_own_directory(context, *cnc_mapping, platform.storage);
        }
    } catch (const std::exception& error) {
        errors.record(error);
    }
    to_driver.set_consumer_heartbeat_ms(-1);
    try {
        cnc_mapping->sync();
    } catch (const std::exception& error) {
        errors.record(error);
    }
}

std::unique_ptr<MediaDriver> MediaDriver::launch(DriverContext context,
                                                 const platform::Platform& platform) {
    if (context.aeron_directory.empty()) {
        context.aeron_directory = default_aeron_directory(platform);
    }
    context.aeron_directory = platform.storage.absolute(context.aeron_directory);
    check_context(context);
    // Before anything is printed: who is refused tries again.
    refuse_active_driver(context, platform);
    auto security = context.security.is_enabled()
                        ? std::make_unique<Security>(context.security, platform)
                        : nullptr;
    check_socket_buffers(context, platform.network);
    take_over_directory(context, platform);
    if (context.print_configuration) {
        std::fputs(describe(context).c_str(), stdout);
        std::fflush(stdout);  // whole, whatever goes to stderr next
    }
    const std::shared_ptr<platform::Mapping> cnc = create_cnc(context, platform);
    try {
        auto driver = std::unique_ptr<MediaDriver>(
            new MediaDriver(std::make_unique<Parts>(context, platform, cnc, std::move(security))));
        driver->parts_->start();
        return driver;
    } catch (...) {
        delete_own_files(context, *cnc, platform.storage);  // else the next start waits for them
        throw;
    }
}

MediaDriver::MediaDriver(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

MediaDriver::~MediaDriver() { close(); }

int MediaDriver::invoke() {
    TERN_ASSERT(parts_->invoker, "ThreadingMode::invoker");
    return parts_->invoker->invoke();
}

TurnNews MediaDriver::news() const noexcept { return parts_->shared_turn.news(); }

void MediaDriver::hurry() noexcept { parts_->conductor.hurry(); }

std::vector<Agent*> MediaDriver::agents() const {
    TERN_ASSERT(parts_->context.is_owner_driven, "DriverContext::is_owner_driven");
    std::vector<Agent*> agents;
    for (const auto& agent : parts_->owner_driven) agents.push_back(agent.get());
    return agents;
}

void MediaDriver::close() { parts_->close(); }

void MediaDriver::report(const std::exception& error) noexcept { parts_->errors.record(error); }

void MediaDriver::tell_event(std::string_view component, std::string_view event,
                             std::string_view body) noexcept {
    if (parts_->event_log) parts_->event_log->on_event_of(component, event, body);
}

const DriverContext& MediaDriver::context() const noexcept { return parts_->context; }

bool MediaDriver::lacks_shared_memory() const noexcept { return parts_->logs.is_crowded_out(); }

std::optional<PeerIdentity> MediaDriver::identity() const {
    return parts_->security ? parts_->security->identity() : std::nullopt;
}

std::shared_ptr<const SecurityPolicy> MediaDriver::security_policy() const {
    return parts_->security ? parts_->security->policy() : nullptr;
}

const std::string& MediaDriver::aeron_directory() const noexcept {
    return parts_->context.aeron_directory;
}

const memory::CountersReader& MediaDriver::counters() const noexcept {
    return parts_->counters_manager;
}

}  // namespace tern::driver
