#include "tern/node/clustered_node.hpp"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/service/service_watcher.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/driver/security/security.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/memory/written_publications.hpp"
#include "tern/node/damaged_files.hpp"
#include "tern/node/member_schedule.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/node/shared_event_log.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/scheduler.hpp"
#include "tern/platform/stop_flag.hpp"

namespace tern::node {
namespace {

NodeThreading parse_threading(const std::string& text) {
    if (text == "single") return NodeThreading::single;
    if (text == "shared") return NodeThreading::shared;
    if (text == "dedicated") return NodeThreading::dedicated;
    throw ConfigurationError(
        fmt::format("tern.node.threading={}: expected single, shared or dedicated", text));
}

/// Upstream's settings for some of the node's threads have no say here.
void warn_of_upstreams_threading(const Properties& properties, NodeThreading threading) {
    const std::string_view mode = threading == NodeThreading::single   ? "INVOKER"
                                  : threading == NodeThreading::shared ? "SHARED"
                                                                       : "DEDICATED";
    for (const auto name : {"aeron.threading.mode", "aeron.archive.threading.mode"}) {
        const std::string given = properties.get(name, mode);
        if (given == mode) continue;
        properties.warn(
            fmt::format("{}={} has no effect: a node's threading is set by tern.node.threading, "
                        "which selects {}",
                        name, given, mode));
    }
}

bool has_services(const memory::CountersReader& counters) {
    bool found = false;
    counters.for_each([&](std::int32_t id) {
        found = found || counters.type_id(id) == memory::counter_type::kClusteredServiceErrorCount;
    });
    return found;
}

constexpr std::array kCloseOrder{CloseStep::stop_cluster, CloseStep::container, CloseStep::module,
                                 CloseStep::archive, CloseStep::driver};

CloseStep close_step(std::size_t index) {
    auto order = kCloseOrder;
    if (planted(Fault::close_archive_before_module)) std::swap(order[2], order[3]);
    if (planted(Fault::close_driver_before_archive)) std::swap(order[3], order[4]);
    return order[index];
}

}  // namespace

std::string_view to_string(CloseStep step) noexcept {
    switch (step) {
        case CloseStep::stop_cluster:
            return "stop cluster";
        case CloseStep::container:
            return "container";
        case CloseStep::module:
            return "module";
        case CloseStep::archive:
            return "archive";
        case CloseStep::driver:
            return "driver";
    }
    return "unknown";
}

/// Module or container with what drives it: a thread, or the owner's invoke(). Notices that the
/// agent has ended by itself, and can hold it still between two duty cycles.
class ClusteredNode::Part final : public Agent {
  public:
    /// `after_close` runs on the agent's thread, once, when it has closed.
    Part(ClusteredNode& node, Agent& agent, std::function<void()> after_close = {})
        : node_(node), agent_(agent), after_close_(std::move(after_close)) {}
    /// The others go on when it ends as expected.
    void set_leaving_first() { is_leaving_first_ = true; }

    void start_thread(std::unique_ptr<platform::IdleStrategy> idle_strategy,
                      platform::ThreadPlace place) {
        runner_ = std::make_unique<platform::AgentRunner>(*this, std::move(idle_strategy),
                                                          [](const std::exception&) {});
        runner_->start(std::move(place));
    }
    void start_invoked() {
        invoker_ = std::make_unique<platform::AgentInvoker>(*this, [](const std::exception&) {});
        invoker_->start();
    }
    int invoke() { return invoker_ ? invoker_->invoke() : 0; }

    /// Returns when the agent stands still, or has ended.
    void hold() {
        is_held_.store(true, std::memory_order_release);
        node_.finish_turns();
        const auto idle = platform::make_idle_strategy("backoff");
        while (runner_ && !runner_->is_finished() && !is_still_.load(std::memory_order_acquire)) {
            idle->idle(0);
        }
    }
    /// While this is true, another thread may be using the agent.
    [[nodiscard]] bool is_held() const { return is_held_.load(std::memory_order_acquire); }
    void release() {
        is_still_.store(false, std::memory_order_relaxed);
        is_held_.store(false, std::memory_order_release);
    }
    void close() {
        if (runner_) runner_->close();
        if (invoker_) invoker_->close();
    }

    void on_start() override { agent_.on_start(); }
    int do_work() override {
        if (is_held_.load(std::memory_order_acquire)) {
            is_still_.store(true, std::memory_order_release);
            return 0;
        }
        try {
            return agent_.do_work();
        } catch (const AgentTermination& termination) {
            // Interrupted, to be held: it has said so in its error log, and closes in its turn.
            if (!termination.expected() && is_held_.load(std::memory_order_acquire)) return 0;
            termination_ = termination;
            throw;
        }
    }
    void on_close() override {
        agent_.on_close();
        if (after_close_) after_close_();
        // Told only now: whoever waits for the end finds this part closed.
        const bool is_node_ended = termination_ && !(is_leaving_first_ && termination_->expected());
        if (is_node_ended) node_.on_part_ended(*termination_);
    }
    [[nodiscard]] std::string_view role_name() const override { return agent_.role_name(); }

  private:
    ClusteredNode& node_;
    Agent& agent_;
    std::function<void()> after_close_;
    bool is_leaving_first_ = false;
    std::optional<AgentTermination> termination_;
    std::unique_ptr<platform::AgentRunner> runner_;
    std::unique_ptr<platform::AgentInvoker> invoker_;
    std::atomic<bool> is_held_{false};
    std::atomic<bool> is_still_{false};
};

/// All parts as one agent, for a node with a scheduler. It closes only the container, so that the
/// service never changes its thread.
class ClusteredNode::SingleAgent final : public Agent {
  public:
    explicit SingleAgent(ClusteredNode& node) : node_(node), scheduler_(*node.scheduler_) {}
    int do_work() override {
        if (!must_pause_.load(std::memory_order_relaxed)) return scheduler_.run();
        scheduler_.stop_spreading();
        paused_.raise();
        finishing_.wait();
        throw AgentTermination("the node closes", true);
    }
    void on_close() override {
        if (node_.container_part_)
            scheduler_.run_as_task([this] { node_.container_part_->close(); });
        scheduler_.stop_spreading();
    }
    [[nodiscard]] std::string_view role_name() const override {
        return node_.context_.threading == NodeThreading::single ? "tern-node"
                                                                 : node_.container_->role_name();
    }

    /// Returns at the end of a duty cycle. The caller may use the parts until finish().
    void pause() {
        must_pause_ = true;
        scheduler_.wake();
        paused_.wait();
    }
    void finish() { finishing_.raise(); }

  private:
    ClusteredNode& node_;
    platform::Scheduler& scheduler_;
    std::atomic<bool> must_pause_{false};
    platform::StopFlag paused_;
    platform::StopFlag finishing_;
};

/// One part as an agent, for an owner that chooses the order of turns. Closing is not its business.
class ClusteredNode::Turn final : public Agent {
  public:
    Turn(CloseStep closed_in, std::string_view role_name, std::function<int()> work)
        : closed_in_(closed_in), role_name_(role_name), work_(std::move(work)) {}
    int do_work() override { return is_stopped_ ? 0 : work_(); }
    [[nodiscard]] std::string_view role_name() const override { return role_name_; }
    void stop_before(CloseStep step) {
        if (step == closed_in_) is_stopped_ = true;
    }

  private:
    CloseStep closed_in_;
    bool is_stopped_ = false;
    std::string_view role_name_;
    std::function<int()> work_;
};

NodeContext NodeContext::from_properties(const Properties& properties,
                                         platform::Platform platform) {
    NodeContext context{.driver = driver::driver_context_from(properties, platform),
                        .archive = archive::ArchiveContext::from_properties(properties),
                        .module = cluster::ConsensusModuleContext::from_properties(properties)};
    if (!context.archive.auth_file.empty()) {
        throw ConfigurationError(
            "tern.archive.auth.file is supported only by `tern archive`, because a cluster's "
            "members and services connect to its archives without credentials");
    }
    context.threading = parse_threading(properties.get("tern.node.threading", "shared"));
    warn_of_upstreams_threading(properties, context.threading);
    context.idle_strategy = properties.get("tern.node.idle.strategy", context.module.idle_strategy);
    (void)platform::make_idle_strategy(context.idle_strategy);  // refuses what it cannot be
    return context;
}

ClusteredNode::ClusteredNode(NodeContext context, platform::Platform platform)
    : context_(std::move(context)), platform_(platform), is_invoked_(shares_threads(context_)) {}

ClusteredNode::~ClusteredNode() { close(); }

std::unique_ptr<ClusteredNode> ClusteredNode::launch(NodeContext context,
                                                     platform::Platform platform) {
    std::unique_ptr<ClusteredNode> node(new ClusteredNode(std::move(context), platform));
    node->start();  // what it started before a failure is closed by the destructor
    return node;
}

void ClusteredNode::share_directories() {
    if (context_.driver.aeron_directory.empty()) {
        context_.driver.aeron_directory = driver::default_aeron_directory(platform_);
    }
    context_.archive.aeron_directory = context_.driver.aeron_directory;
    context_.module.aeron_directory = context_.driver.aeron_directory;
    context_.module.archive_directory = context_.archive.archive_directory;
    context_.module.low_storage_threshold = context_.archive.low_storage_space_threshold;
    context_.module.lacks_shared_memory = [this] { return driver_->lacks_shared_memory(); };
    context_.module.role_of_peer = [this](std::string_view name) -> std::optional<PeerRole> {
        const auto policy = driver_->security_policy();
        if (!policy) return std::nullopt;
        if (policy->peers.is_revoked(name)) return PeerRole::none;
        const auto peer = policy->find(name);
        return peer ? std::optional(peer->role) : std::nullopt;
    };
    context_.driver.security =
        security_of_member(context_.driver.security, context_.module.member_id,
                           context_.module.cluster_directory, platform_.storage);
    context_.driver.serves_member = context_.archive.serves_member = true;
    context_.module.unread_images = context_.driver.unread_images =
        std::make_shared<memory::UnreadImages>();
    const auto add_handler = [&](ErrorHandler& handler) {
        if (!handler) handler = context_.error_handler;
    };
    add_handler(context_.driver.error_handler);
    add_handler(context_.archive.error_handler);
    // Without its archive a node can do nothing; the module would notice only after a time-out.
    context_.archive.error_handler =
        [this, tell = context_.archive.error_handler](const std::exception& error) {
            if (tell) tell(error);
            const auto* termination = dynamic_cast<const AgentTermination*>(&error);
            if (termination != nullptr && !termination->expected()) on_part_ended(*termination);
        };
    add_handler(context_.module.error_handler);
    if (!context_.container) return;
    if (context_.module.service_count == 1) {
        context_.container->written_publications = context_.driver.written_publications =
            std::make_shared<memory::WrittenPublications>();
        context_.module.written_publications = context_.driver.written_publications;
    }
    context_.container->aeron_directory = context_.driver.aeron_directory;
    context_.container->cluster_directory = context_.module.cluster_directory;
    context_.container->cluster_id = context_.module.cluster_id;
    add_handler(context_.container->error_handler);
}

void ClusteredNode::prepare_threads() {
    if (is_invoked_) {
        context_.driver.threading_mode = driver::ThreadingMode::invoker;
        context_.archive.threading_mode = archive::ArchiveThreadingMode::invoker;
        context_.module.close_idle = [this] { idle_beside(module_part_.get()); };
        if (!context_.container) return;
        auto& idle = context_.container->idle;
        const bool keeps_own = context_.threading == NodeThreading::shared;
        idle = [this, own = keeps_own ? idle : nullptr](int work_count) {
            idle_beside(container_part_.get(), work_count);
            if (own) own(work_count);
        };
        return;
    }
    const bool is_dedicated = context_.threading == NodeThreading::dedicated;
    context_.driver.threading_mode =
        is_dedicated ? driver::ThreadingMode::dedicated : driver::ThreadingMode::shared;
    context_.archive.threading_mode = is_dedicated ? archive::ArchiveThreadingMode::dedicated
                                                   : archive::ArchiveThreadingMode::shared;
}

void ClusteredNode::give_module_client() {
    if (!context_.is_module_client_given) return;
    client::Context client;
    client.aeron_directory = context_.driver.aeron_directory;
    client.driver_timeout_ns = context_.module.driver_timeout_ns;
    client.client_name = context_.module.name();
    client.use_conductor_invoker = true;
    client.error_handler = context_.error_handler;
    if (is_invoked_) {
        client.await_idle = [this] { idle_beside(nullptr); };
    }
    module_client_ = client::Aeron::connect(std::move(client), platform_);
    context_.module.aeron = module_client_;
}

void ClusteredNode::start() {
    share_directories();
    prepare_threads();
    share_event_log(context_.archive.event_log, "ARCHIVE", context_.driver, driver_);
    share_event_log(context_.module.event_log, "CLUSTER", context_.driver, driver_);
    driver_ = driver::MediaDriver::launch(context_.driver, platform_);
    if (const auto own = driver_->identity(); own && own->member_id != context_.module.member_id) {
        throw ConfigurationError(fmt::format(
            "this is member {0}, but its certificate is that of {1}; it needs the role member:{0}",
            context_.module.member_id, own->describe()));
    }
    context_.archive.frame_checksums = context_.archive.frame_checksums.value_or(true);
    context_.archive.direct_writes = context_.archive.direct_writes.value_or(true);
    context_.archive.is_replicated = has_peers(context_.module);
    archive_ = start_despite_damage(context_.module, platform_.storage, [this] {
        return archive::Archive::launch(context_.archive, platform_);
    });
    give_module_client();
    start_cluster();
    is_started_ = true;
    if (context_.is_owner_driven) return;
    if (is_invoked_) prepare_scheduler();
    if (container_) start_watcher();
    if (!scheduler_) return;
    single_agent_ = std::make_unique<SingleAgent>(*this);
    auto runner = std::make_unique<platform::AgentRunner>(
        *single_agent_, platform::make_idle_strategy("noop"),
        context_.error_handler ? context_.error_handler : [](const std::exception&) {});
    runner->start(
        context_.threading == NodeThreading::single
            ? context_.driver.threads.place("aeron-node", context_.driver.conductor_cpu_affinity)
            : context_.container->thread_place());
    single_runner_ = std::move(runner);
}

void ClusteredNode::prepare_scheduler() {
    const auto invoke_module =
        [this, needs = PollingNeeds(driver_->counters(), platform_.clock)] mutable {
            const int work = module_part_->invoke();
            scheduler_->set_polling(!module_->is_steady() || needs.has_any());
            return work;
        };
    scheduler_ = std::make_unique<platform::Scheduler>(
        member_schedule(
            *this, platform_.clock,
            {.driver = [this] { return driver_->invoke(); },
             .archive = [this] { return archive_->invoke(); },
             .module = invoke_module,
             .service = [this] { return container_part_ ? container_part_->invoke() : 0; },
             .guest =
                 [this] {
                     return context_.guest ? context_.guest(!scheduler_->is_spread() &&
                                                            !scheduler_->is_polling())
                                           : 0;
                 }}),
        platform_.clock);
}

void ClusteredNode::start_watcher() {
    watcher_ = std::make_unique<cluster::ServiceWatcher>(
        *container_, cluster::ServiceWatcher::Hooks{.on_warning = context_.error_handler,
                                                    .on_blocked_close = context_.on_blocked_close,
                                                    .on_check =
                                                        [this] {
                                                            if (scheduler_)
                                                                scheduler_->check_progress();
                                                        },
                                                    .on_progress = context_.on_service_progress,
                                                    .on_hang = context_.on_hang});
}

void ClusteredNode::start_cluster() {
    module_ = start_despite_damage(context_.module, platform_.storage, [this] {
        return std::make_unique<cluster::ConsensusModule>(context_.module, platform_);
    });
    module_part_ = std::make_unique<Part>(*this, *module_, [this] {
        if (module_client_) module_client_->close();
    });
    if (context_.container) {
        container_ = start_despite_damage(context_.module, platform_.storage, [this] {
            return std::make_unique<cluster::ServiceContainer>(*context_.container, platform_);
        });
        container_->set_callback_error_handler(context_.callback_error_handler);
        container_part_ = std::make_unique<Part>(*this, *container_);
        container_part_->set_leaving_first();  // the module then has the end of the term to note
    }
    const auto start = [this](Part& part, const auto& context) {
        if (is_invoked_) {
            part.start_invoked();
        } else {
            part.start_thread(platform::make_idle_strategy(context_.idle_strategy),
                              context.thread_place());
        }
    };
    start(*module_part_, context_.module);
    if (container_part_) start(*container_part_, *context_.container);
}

std::vector<Agent*> ClusteredNode::agents() {
    if (turns_.empty()) {
        const auto add = [&](CloseStep step, std::string_view name, std::function<int()> work) {
            turns_.push_back(std::make_unique<Turn>(step, name, std::move(work)));
        };
        add(CloseStep::driver, "driver", [this] { return driver_ ? driver_->invoke() : 0; });
        add(CloseStep::archive, "archive", [this] { return archive_ ? archive_->invoke() : 0; });
        add(CloseStep::module, "consensus-module",
            [this] { return module_part_ ? module_part_->invoke() : 0; });
        add(CloseStep::container, "service-container",
            [this] { return container_part_ ? container_part_->invoke() : 0; });
    }
    std::vector<Agent*> agents;
    for (const auto& turn : turns_) agents.push_back(turn.get());
    return agents;
}

int ClusteredNode::invoke() { return invoke_others(nullptr); }

void ClusteredNode::idle_beside(const Part* waiting, int work_count) {
    if (context_.idle && is_started_) {
        context_.idle();
    } else if (!scheduler_ || !scheduler_->run_others(work_count)) {
        invoke_others(waiting);
    }
}

int ClusteredNode::invoke_others(const Part* waiting) {
    const auto invoke = [waiting](const std::unique_ptr<Part>& part) {
        return part && part.get() != waiting ? part->invoke() : 0;
    };
    int work = driver_ ? driver_->invoke() : 0;
    // What the module appends to the log is recorded, committed and served in the same round.
    work += invoke(module_part_);
    if (archive_) work += archive_->invoke();
    work += invoke(module_part_);
    return work + invoke(container_part_);
}

void ClusteredNode::on_part_ended(const AgentTermination& termination) {
    if (!termination.expected()) {
        const std::lock_guard lock(failure_mutex_);
        // A part that ends because another has failed can be the first to report, without a cause.
        const auto is_explained = [](std::string_view text) {
            return text != cluster::kUnexplainedTermination &&
                   text != "failed to start clustered service(s)";
        };
        if (failure_.empty() || failure_ == cluster::kUnexplainedTermination ||
            (!is_explained(failure_) && is_explained(termination.what()))) {
            failure_ = termination.what();
            is_failure_curable_ = termination.is_curable();
        }
    }
    if (!ended_.exchange(true, std::memory_order_acq_rel) && context_.on_end) context_.on_end();
}

std::string ClusteredNode::failure() const {
    const std::lock_guard lock(failure_mutex_);
    return failure_;
}

bool ClusteredNode::is_failure_curable() const {
    const std::lock_guard lock(failure_mutex_);
    return is_failure_curable_;
}

void ClusteredNode::close() {
    if (is_started_ && close_steps_done_ == 0 && !context_.is_owner_driven) await_last_verdict();
    while (close_next()) {
    }
}

/// The next program can then be checked against every outcome, including those of the last second.
void ClusteredNode::await_last_verdict() {
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = platform_.clock.nano_time() + kNanosPerSecond;
    while (!ended() && !module_->prepare_to_stop() && platform_.clock.nano_time() < deadline_ns)
        idle->idle(0);
}

std::optional<CloseStep> ClusteredNode::close_next() {
    if (close_steps_done_ == kCloseOrder.size()) return std::nullopt;
    const CloseStep step = close_step(close_steps_done_++);
    end_turns(step);
    switch (step) {
        case CloseStep::stop_cluster:
            stop_cluster();
            break;
        case CloseStep::container:
            close_container();
            break;
        case CloseStep::module:
            close_module();
            break;
        case CloseStep::archive:
            if (archive_) archive_->close();
            archive_.reset();
            break;
        case CloseStep::driver:
            await_services();
            if (driver_) driver_->close();
            driver_.reset();
            break;
    }
    return step;
}

/// As joining a thread does it.
void ClusteredNode::end_turns(CloseStep step) {
    for (const auto& turn : turns_) turn->stop_before(step);
    finish_turns();
}

void ClusteredNode::finish_turns() {
    if (context_.finish_turns) context_.finish_turns();
}

void ClusteredNode::stop_cluster() {
    if (planted(Fault::close_container_beside_module)) return;
    if (container_part_) {
        container_->interrupt_after(cluster::kCallbackTimeoutNs);
        container_part_->hold();
    }
    if (single_runner_) single_agent_->pause();
    if (container_part_) container_->quiesce();
    // One that has failed answers nobody, and its open streams would have the module wait for it.
    if (archive_ && !archive_->failure().empty()) archive_->close();
    if (!module_part_) return;
    module_part_->hold();
    module_->quiesce();
    module_part_->release();  // from here on it only keeps its client and archive session alive
}

/// Services in other processes have acknowledged their termination, and are leaving. Whether they
/// have left shows in the counters that the driver frees with them.
void ClusteredNode::await_services() {
    const bool are_leaving = driver_ && ended() && failure().empty() && !context_.container;
    if (!are_leaving) return;
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = platform_.clock.nano_time() + kServicesLeaveTimeoutNs;
    while (has_services(driver_->counters()) && platform_.clock.nano_time() < deadline_ns) {
        if (is_invoked_) driver_->invoke();
        if (context_.idle) {
            context_.idle();
        } else {
            idle->idle(0);
        }
    }
}

void ClusteredNode::close_container() {
    if (container_) container_->interrupt_after(cluster::kCallbackTimeoutNs);  // on_terminate
    if (single_runner_) {
        single_agent_->finish();
        single_runner_->close();
    }
    if (container_part_) container_part_->close();
    watcher_.reset();
    container_part_.reset();
    container_.reset();
}

void ClusteredNode::close_module() {
    if (module_part_) module_part_->close();
    module_part_.reset();
    module_.reset();
    if (module_client_) module_client_->close();
    module_client_.reset();
    context_.module.aeron.reset();
}

}  // namespace tern::node
