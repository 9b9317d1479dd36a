#include "tern/testing/sim/node_actor.hpp"

#include <utility>

#include "tern/base/duration.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/node/runtime/member_plan.hpp"
#include "tern/testing/sim/scheduled_parts.hpp"

namespace tern::sim {
namespace {

/// After so long without a turn its clients may give up its driver: they wait 10 s for a sign of
/// life, and the last one may have been a second old.
constexpr std::int64_t kStandstillNs = 9 * kNanosPerSecond;

}  // namespace

/// A part's turns, for as long as this lives.
class NodeActor::Turn final : public Agent {
  public:
    Turn(NodeActor& actor, node::ClusteredNode& node, Agent& part)
        : actor_(actor),
          node_(node),
          part_(part),
          is_module_(part.role_name() == "consensus-module" || part.role_name() == "node") {
        if (slot_ != nullptr) *slot_ = this;
        actor_.run(*this);
    }
    ~Turn() override {
        if (slot_ != nullptr) *slot_ = nullptr;
        actor_.stop(*this);
    }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    int do_work() override {
        if (actor_.the_run().now_ns() - last_ns_ >= kStandstillNs) actor_.has_stood_still_ = true;
        const int work = part_.do_work();
        last_ns_ = actor_.the_run().now_ns();
        if (is_module_) actor_.after_turn_of_module(node_);
        return work;
    }
    [[nodiscard]] std::string_view role_name() const override { return part_.role_name(); }

  private:
    NodeActor& actor_;
    node::ClusteredNode& node_;
    Agent& part_;
    bool is_module_;
    const Agent** slot_ = actor_.slot_of(part_.role_name());
    std::int64_t last_ns_ = actor_.the_run().now_ns();  // when its last turn ended
};

node::NodeContext NodeActor::make_context(platform::Platform platform) {
    Properties properties = options_.layout.properties();
    properties.set("aeron.archive.file.sync.level", "0");
    for (const auto& [name, value] : options_.settings) properties.set(name, value);
    auto context =
        node::plan_member(properties, {.has_data_directory = options_.has_data_defaults}, platform)
            .context;
    the_run().prepare_driver(context.driver, host(),
                             {.role = PeerRole::member, .member_id = context.module.member_id});
    context.container->service = options_.make_service(*process());
    context.container->make_service = [this] { return options_.make_service(*process()); };
    context.container->on_undo = [] {};
    context.module.bucket = bucket;
    context.module.on_restart_needed = [this] { needs_restart_ = true; };
    context.threading = node::NodeThreading::single;
    context.is_owner_driven = true;
    // A real scheduler does not sleep while a socket is readable, which the simulator cannot see.
    if (options_.is_scheduled) context.driver.send_to_status_poll_ratio = 1;
    context.idle = [this] {
        if (run_other_parts_) run_other_parts_();
        idle();
    };
    context.finish_turns = [this, life = process()] {
        the_run().world().scheduler().finish_turns(*life);
    };
    context.error_handler = [this](const std::exception& error) {
        find(std::string("error: ") + error.what());
    };
    context.archive.event_sink = [this](std::string_view line) {
        const bool is_session_end = line.starts_with("control session ");
        if (is_session_end && !line.contains("ended (close request)")) find(std::string(line));
    };
    context.module.on_elected = [this](cluster::Role role, std::int64_t term_id) {
        if (is_alive() && options_.on_led && role == cluster::Role::leader)
            options_.on_led(term_id);
    };
    context.module.on_progress = [this](const cluster::LogProgress& told) { progress = told; };
    context.module.on_notice = [this](std::string_view notice) {
        tell(notices.emplace_back(notice));
    };
    return context;
}

void NodeActor::live(platform::Platform platform) {
    findings_.clear();
    if (may_fail_until_ns_ != INT64_MAX) options_.may_fail = false;
    has_stood_still_ = needs_restart_ = false;
    term_while_closing_ = -1;
    const auto node =
        launch([&] { return node::ClusteredNode::launch(make_context(platform), platform); });
    if (!node) return;
    serve(*node);
    if (!node->failure().empty())
        fail("the node failed: " + node->failure(), node->is_failure_curable());
}

void NodeActor::serve(node::ClusteredNode& node) {
    ScheduledParts scheduled(node, process()->platform().clock, options_.checks_deadlines,
                             [this](const std::string& what) { the_run().violation(what); });
    std::optional<cluster::ScopedValue<std::function<void()>>> hook;
    if (options_.is_scheduled) hook.emplace(run_other_parts_, [&] { scheduled.run_others(); });
    std::vector<std::unique_ptr<Turn>> turns;
    for (Agent* agent : options_.is_scheduled ? std::vector<Agent*>{&scheduled} : node.agents()) {
        turns.push_back(std::make_unique<Turn>(*this, node, *agent));
    }
    node_ = &node;
    for (std::int64_t watch_ns = 0; !should_end() && !node.ended(); idle(0)) {
        if (the_run().now_ns() < watch_ns) continue;
        watch_ns = the_run().now_ns() + cluster::kServiceWatchIntervalNs;
        const auto slow = node.container()->watch();
        if (slow.is_new) tell(notices.emplace_back(slow.text));
    }
    node_ = nullptr;
    if (node.ended()) tell("exits by itself");
    while (const auto done = node.close_next()) {
        while (may_close_on && is_alive() && !may_close_on(*done)) idle(0);
    }
}

bool NodeActor::is_serving() const {
    return is_in_office() && node_->module()->status().role == cluster::Role::leader;
}

bool NodeActor::is_in_office() const {
    if (node_ == nullptr || node_->module() == nullptr || node_->container() == nullptr) {
        return false;
    }
    const auto module = node_->module()->status();
    return module.state == cluster::ModuleState::active &&
           module.election_state == cluster::ElectionState::closed &&
           node_->container()->status().is_joined;
}

void NodeActor::after_turn_of_module(node::ClusteredNode& node) {
    if (node.module() == nullptr || !is_alive()) return;
    const auto status = node.module()->status();
    if (status.log_recording_id >= 0) log_recording_id_ = status.log_recording_id;
    commit_position_ = status.commit_position;
    is_voter = status.is_voter;
    identity = status.identity;
    if (node_ == nullptr && !status.is_closed) term_while_closing_ = status.last_recorded_term_id;
    try {
        node.module()->check_invariants();
    } catch (const Error& error) {
        the_run().violation(error.what());
    }
}

const Agent** NodeActor::slot_of(std::string_view role_name) {
    if (role_name == "consensus-module") return &module_turn_;
    if (role_name.contains("service")) return &container_turn_;
    return role_name.contains("archive") ? &archive_turn_ : nullptr;
}

void NodeActor::stall(const Agent* turn, std::int64_t duration_ns) {
    if (turn != nullptr) the_run().world().scheduler().stall(*turn, duration_ns);
}

void NodeActor::find(std::string what) {
    if (!is_alive()) return;
    tell(what);
    findings_.push_back(std::move(what));
}

void NodeActor::fail(const std::string& what, bool is_curable) {
    find(what);
    const bool is_expected = (options_.may_fail && the_run().now_ns() < may_fail_until_ns_) ||
                             (options_.may_need_restart && (is_curable || needs_restart_)) ||
                             (has_stood_still_ && what.contains("unexpected Aeron close")) ||
                             (options_.is_expected && options_.is_expected(what));
    if (!is_expected && is_alive()) the_run().violation(what);
}

void NodeActor::on_error(const std::exception& error) {
    fail(error.what(), tern::is_curable(error));
}

}  // namespace tern::sim
