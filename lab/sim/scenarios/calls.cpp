#include "lab/sim/scenarios/calls.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "lab/sim/checkers/call_outcomes.hpp"
#include "lab/sim/scenarios/member_troubles.hpp"
#include "tern/cluster/client/exactly_once_client.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/testing/sim/nemesis.hpp"

namespace tern::sim {
namespace {

using cluster::CallStatus;

constexpr std::int64_t kCallsStepNs = kNanosPerMilli;
constexpr std::int64_t kCallsSettleNs = 120 * kNanosPerSecond;
constexpr std::uint32_t kTightLimitsPpm = 300'000;
constexpr std::uint32_t kOtherLimitsPpm = 400'000;
constexpr std::uint32_t kCallerPausePpm = 3'000;
constexpr std::uint32_t kBugPpm = 30'000;
constexpr std::uint32_t kBugInDeploymentPpm = 1'500;
constexpr int kCallers = 2;
constexpr int kCallBurst = 3;

/// What the callers and the services have seen.
struct CallHistory {
    using State = CallOutcomeChecker::State;

    void report(const CallOutcomeChecker::Finding& finding) const {
        if (finding) run.violation(*finding);
    }
    void finished(CommandId id, const cluster::CallResult& result) {
        // After an unknown outcome, a delayed copy can still reach the log.
        if (with_bug.contains(id) && result.status != CallStatus::outcome_unknown)
            --unfinished_with_bug;
        const bool is_expected = result.status == CallStatus::failed
                                     ? with_bug.contains(id)
                                     : result.status == CallStatus::ok || may_give_up;
        if (!is_expected) {
            run.violation(fmt::format("command {} of client {} failed: {}", id.number, id.client,
                                      result.error));
        }
        if (result.status == CallStatus::ok) {
            report(checker.told_applied(id, std::stoull(std::string(as_text(result.reply)))));
        } else if (result.status == CallStatus::failed) {
            checker.told_failed(id);
        } else if (result.status == CallStatus::not_applied) {
            checker.told_not_applied(id);
        } else if (result.status != CallStatus::outcome_unknown && !with_bug.contains(id)) {
            report(checker.told_applied(id, std::nullopt));
        }
    }

    Run& run;
    bool may_give_up;
    CallOutcomeChecker checker{};
    /// In these seeds, a command fails only after it has changed the state, or ends the process.
    bool needs_restarts = run.seed() % 4 < 2;
    /// For each member, the position of the last command on which its machine went wrong.
    std::map<std::int32_t, std::int64_t> strikes{};
    std::map<std::int32_t, State> states{};  ///< of the members' running services
    std::int64_t end_position = 0;
    std::int64_t clients = 0;
    bool are_programs_mixed = false;
    std::uint32_t bug_ppm = needs_restarts ? kBugInDeploymentPpm : kBugPpm;
    std::set<CommandId> with_bug{};  ///< The first program has a bug that makes these fail.
    std::int64_t unfinished_with_bug = 0;
    std::map<CommandId, std::int64_t> failure_positions{};
};

/// Its state identifies all commands so far and their outcomes, and it replies with that state.
class TicketService final : public cluster::StateMachine {
  public:
    TicketService(std::int32_t member, const virtual_world::Process& process, CallHistory& history,
                  MemberTroubles& troubles, const cluster::ExactlyOnceLimits& limits,
                  bool is_corrected)
        : member_(member),
          process_(process),
          history_(history),
          troubles_(troubles),
          is_corrected_(is_corrected) {
        enable_exactly_once(limits);
    }
    void on_start(cluster::Cluster& cluster, client::Image* snapshot) override {
        StateMachine::on_start(cluster, snapshot);
        if (process_.is_alive()) publish_state();
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        if (message.size() != sizeof(CommandId)) throw Error("a command has the wrong length");
        if (!process_.is_alive()) return;
        const auto id = tern::load<CommandId>(message.data());
        const std::int64_t position = cluster().log_position();
        history_.end_position = std::max(history_.end_position, position);
        if (history_.with_bug.contains(id) && !is_corrected_) fail(id, "the program has a bug");
        // While the programs differ, the bug is already a fault of one or two members.
        const bool is_struck = !history_.are_programs_mixed && !history_.with_bug.contains(id) &&
                               troubles_.strikes(member_);
        if (is_struck) history_.strikes[member_] = position;
        if (is_struck && id.number % 2 == 0) {
            publish_state();
            fail(id, "the service's database is full");
        }
        history_.report(
            history_.checker.advance(state_, member_, position, id, is_struck || is_spoilt_));
        publish_state();
        answer(sender, std::to_string(state_));
    }
    [[nodiscard]] bool throws_before_changes() const override { return !history_.needs_restarts; }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(state_));
    }
    void load(ConstBytes record) override { state_ = std::stoull(std::string(as_text(record))); }

  private:
    [[noreturn]] void fail(CommandId id, const char* cause) {
        history_.checker.failed_somewhere(id);
        const std::int64_t position = cluster().log_position();
        // A crashing command that ran again would keep the members restarting until the timeout.
        if (history_.with_bug.contains(id) &&
            history_.failure_positions.try_emplace(id, position).first->second != position)
            history_.run.violation("a command that has failed is run again at another position");
        if (!history_.needs_restarts || !is_undoable()) throw Error(cause);
        if (id.number % 3 == 0 && history_.with_bug.contains(id))
            throw AgentTermination::curable("the member must restart: its service has crashed");
        is_spoilt_ = true;
        throw Error(cause);
    }

    void publish_state() {
        history_.states[member_] = state_;
        const auto strike = history_.strikes.find(member_);
        if (strike != history_.strikes.end() && history_.checker.contains(state_, strike->second))
            history_.strikes.erase(strike);
        troubles_.set_astray(member_, is_spoilt_ || history_.strikes.contains(member_));
    }

    std::int32_t member_;
    const virtual_world::Process& process_;
    CallHistory& history_;
    MemberTroubles& troubles_;
    bool is_corrected_;
    bool is_spoilt_ = false;
    CallHistory::State state_ = 0;
};

/// Its first number is the same in every process, as if they were clones of one image.
class ClonedRandom final : public platform::Random {
  public:
    explicit ClonedRandom(platform::Random& own) : own_(own) {}
    std::uint64_t next_u64() noexcept override {
        return std::exchange(is_first_, false) ? 1 : own_.next_u64();
    }

  private:
    platform::Random& own_;
    bool is_first_ = true;
};

/// Makes calls until it is asked to end, and then waits for their results.
class CallerActor final : public Actor {
  public:
    CallerActor(Run& run, virtual_world::Host& host, cluster::ClusterClientContext context,
                cluster::CallOptions options, CallHistory& history)
        : Actor(run, host, "caller"),
          context_(std::move(context)),
          options_(std::move(options)),
          history_(history) {}
    ~CallerActor() override { kill(); }
    CallerActor(const CallerActor&) = delete;
    CallerActor& operator=(const CallerActor&) = delete;

    [[nodiscard]] std::int64_t replies() const noexcept { return replies_; }

  private:
    void live(platform::Platform platform) override {
        client::Context context;
        context.aeron_directory = "/dev/shm/aeron-client";
        context.use_conductor_invoker = true;
        context.await_idle = [this] { idle(0); };
        context.error_handler = [this](const std::exception& error) { tell(error.what()); };
        const auto aeron = client::Aeron::connect(std::move(context), platform);
        CommandId id{++history_.clients, 0};
        options_.on_result = [this, client = id.client](const cluster::CallResult& result) {
            if (result.status == CallStatus::ok) {
                ++replies_;
            } else {
                tell(fmt::format("call {}: {}", result.id, result.error));
            }
            if (is_alive())
                history_.finished({client, static_cast<std::int64_t>(result.id)}, result);
        };
        ClonedRandom cloned(platform.random);
        auto& random = the_run().seed() % 3 == 0 ? cloned : platform.random;
        cluster::ExactlyOnceClient caller(
            context_, options_, *aeron,
            {platform.clock, platform.network, platform.storage, random, platform.system},
            [this](int work) { idle(work); });
        std::int64_t next_ns = 0;
        while (is_alive() && (!should_end() || caller.pending() > 0)) {
            if (!should_end() && the_run().now_ns() >= next_ns &&
                caller.pending() < options_.max_calls) {
                ++id.number;
                history_.checker.sent(id);
                auto& prng = the_run().prng();
                if (prng.chance(history_.bug_ppm)) {
                    history_.with_bug.insert(id);
                    ++history_.unfinished_with_bug;
                }
                static_cast<void>(caller.call_async(std::as_bytes(std::span(&id, 1))));
                const std::int64_t longest_ns =
                    prng.chance(kCallerPausePpm) ? 4 * kNanosPerSecond : 20 * kNanosPerMilli;
                // In every other seed, the calls come in bursts, which become batches.
                if (the_run().seed() % 2 == 1 && id.number % kCallBurst != 0) continue;
                next_ns = the_run().now_ns() + prng.between({0, longest_ns});
            }
            idle(caller.poll());
        }
    }

    cluster::ClusterClientContext context_;
    cluster::CallOptions options_;
    CallHistory& history_;
    std::int64_t replies_ = 0;
};

class CallsScenario {
  public:
    explicit CallsScenario(Run& run);
    void play();

  private:
    [[nodiscard]] MembersSpec draw_spec();
    void add_caller();
    void disturb();
    void deploy_correction();
    [[nodiscard]] bool have_all_applied(std::int64_t position);
    void finish();

    Run& run_;
    virtual_world::World& world_;
    bool is_tight_ = run_.prng().chance(kTightLimitsPpm);
    CallHistory history_{run_, is_tight_};
    Nemesis nemesis_{run_};
    MembersStage stage_{run_, draw_spec()};
    MemberTroubles troubles_{run_, stage_};
    std::int32_t corrected_members_ = 0;
    std::vector<std::unique_ptr<CallerActor>> callers_;
};

CallsScenario::CallsScenario(Run& run)
    : run_(run), world_(run.make_world(MemberTroubles::kFaults)) {
    for (int i = 0; i < kCallers; ++i) add_caller();
    for (auto& member : stage_.members()) {
        nemesis_.add_host(*member.host, true);
        nemesis_.add_actor(*member.node, kProcessFaults);
    }
}

MembersSpec CallsScenario::draw_spec() {
    cluster::ExactlyOnceLimits limits;
    if (is_tight_) {
        run_.note_option("short timeouts and a small reply table");
        limits = {.client_timeout_ns = run_.prng().between({kNanosPerSecond, 3 * kNanosPerSecond}),
                  .max_clients = kCallers,
                  .max_bytes_per_client = 200};
    }
    MembersSpec spec{
        .clients = 0, .sync_level = 1, .may_fail = MemberTroubles::may_end_members(run_)};
    spec.is_scheduled_for_events = is_scheduled_seed(run_);
    spec.wrap_service = [this, limits](std::int32_t id, const auto& /*kv*/) {
        const auto& node = *stage_.members().at(static_cast<std::size_t>(id)).node;
        auto own = limits;
        if (run_.prng().chance(kOtherLimitsPpm))
            own = {.client_timeout_ns = 2 * limits.client_timeout_ns};
        return std::make_shared<TicketService>(id, *node.process(), history_, troubles_, own,
                                               id < corrected_members_);
    };
    return spec;
}

void CallsScenario::add_caller() {
    auto& prng = run_.prng();
    auto& host = stage_.client_driver().host();
    cluster::ClusterClientContext context;
    context.ingress_channel = "aeron:udp?term-length=64k";
    for (const auto& member : stage_.members()) {
        context.ingress_endpoints += fmt::format("{}{}={}", member.id == 0 ? "" : ",", member.id,
                                                 member.node->layout().ingress_endpoint);
    }
    context.egress_channel = "aeron:udp?endpoint=" + ip_of(host) + ":0";
    // A short one makes the caller lose its session in a failover.
    context.new_leader_timeout_ns = prng.between({100 * kNanosPerMilli, 3 * kNanosPerSecond});
    const cluster::CallOptions options{
        .timeout_ns =
            is_tight_ ? prng.between({300 * kNanosPerMilli, 8 * kNanosPerSecond}) : INT64_MAX,
        .max_calls = static_cast<std::uint32_t>(prng.between({1, 32}))};
    callers_.push_back(std::make_unique<CallerActor>(run_, host, context, options, history_));
}

void CallsScenario::play() {
    stage_.start_all();
    for (auto& caller : callers_) caller->start();
    std::int64_t next_ns = 0;
    while (run_.now_ns() < run_.duration_ns()) {
        nemesis_.step();
        troubles_.step();
        if (run_.now_ns() > run_.duration_ns() / 3) deploy_correction();
        if (run_.now_ns() >= next_ns) {
            next_ns = run_.now_ns() + run_.prng().between({0, 3 * kNanosPerSecond});
            disturb();
        }
        stage_.pass(kCallsStepNs);
    }
    history_.bug_ppm = 0;
    nemesis_.stop();
    world_.network().options().link = {};
    finish();
}

/// Kills the leader, or has a snapshot hold replies that no caller has received, and restarts all
/// members from it.
void CallsScenario::disturb() {
    stage_.start_all();
    auto* leader = stage_.leader();
    if (leader == nullptr) return;
    const std::int64_t choice = run_.prng().between({0, 2});
    if (choice == 0) {
        leader->node->kill();
        return;
    }
    if (choice == 1) {
        stage_.request(*leader, cluster::ControlToggle::snapshot);
        return;
    }
    run_.tell("replies are lost before a snapshot and a restart");
    world_.network().block(leader->host->index(), stage_.client_driver().host().index());
    stage_.pass(50 * kNanosPerMilli);
    stage_.request(*leader, cluster::ControlToggle::snapshot);
    stage_.pass(300 * kNanosPerMilli);
    for (auto& member : stage_.members()) member.node->kill();
    world_.network().heal();
}

/// A rolling restart, which goes on to the next member when all are healthy. Meanwhile the bug can
/// leave one member as the only one with the right state, so no disk may be at risk then.
void CallsScenario::deploy_correction() {
    history_.bug_ppm = troubles_.has_accidents() ? 0 : kBugInDeploymentPpm;
    if (corrected_members_ == std::ssize(stage_.members()) ||
        (troubles_.has_accidents() && history_.unfinished_with_bug > 0) ||
        !troubles_.are_all_sound() || !have_all_applied(history_.end_position))
        return;
    auto& member = stage_.members()[static_cast<std::size_t>(corrected_members_++)];
    run_.tell(fmt::format("member {} gets the corrected program", member.id));
    member.node->kill();
    history_.are_programs_mixed = corrected_members_ < std::ssize(stage_.members());
}

bool CallsScenario::have_all_applied(std::int64_t position) {
    return std::ranges::all_of(stage_.members(), [&](const auto& member) {
        return member.node->is_in_office() &&
               member.node->node()->container()->status().log_position >= position;
    });
}

void CallsScenario::finish() {
    troubles_.finish();
    for (auto& caller : callers_) {
        const std::int64_t before = caller->replies();
        run_.await("a reply after the faults", kCallsSettleNs, [&] {
            stage_.start_all();
            return caller->replies() > before;
        });
        caller->ask_to_end();
    }
    run_.await("all calls to finish, and all members to apply them", kCallsSettleNs, [&] {
        stage_.start_all();
        if (std::ranges::any_of(callers_, [](const auto& caller) { return caller->is_running(); }))
            return false;
        return have_all_applied(history_.end_position);
    });
    // Every member replays once more.
    for (auto& member : stage_.members()) {
        member.node->kill();
        run_.await("a member to replay its log", kCallsSettleNs, [&] {
            stage_.start_all();
            return troubles_.are_all_sound() && have_all_applied(history_.end_position);
        });
    }
    for (const auto& [id, state] : history_.states) {
        if (state != history_.states.at(0))
            run_.violation(fmt::format("member {} ends with another state", id));
    }
    history_.report(history_.checker.finish(history_.states.at(0)));
}

}  // namespace

void play_calls(Run& run) { CallsScenario(run).play(); }

}  // namespace tern::sim
