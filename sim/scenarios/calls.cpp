#include "sim/scenarios/calls.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sim/checkers/exactly_once.hpp"
#include "sim/harness/nemesis.hpp"
#include "sim/scenarios/member_troubles.hpp"
#include "tern/cluster/client/exactly_once_client.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim {
namespace {

using cluster::CallStatus;

constexpr std::int64_t kCallsStepNs = kNanosPerMilli;
constexpr std::int64_t kCallsSettleNs = 120 * kNanosPerSecond;
constexpr std::uint32_t kTightLimitsPpm = 300'000;
constexpr std::uint32_t kOtherLimitsPpm = 400'000;
constexpr std::uint32_t kCallerPausePpm = 3'000;
constexpr std::uint32_t kBugPpm = 30'000;
constexpr int kCallers = 2;

/// What the callers and the services have seen, checked against each other: each outcome that a
/// caller was told must be that of every member and of every replay. A service reports nothing
/// while it is astray, and none may stay so.
class CallHistory {
  public:
    CallHistory(Run& run, bool may_give_up) : run_(run), may_give_up_(may_give_up) {}

    [[nodiscard]] std::int64_t next_client() { return ++clients_; }
    void sent(CommandId id) { checker_.sent(id); }
    /// The first program has a bug that makes this command fail.
    void sent_with_bug(CommandId id) {
        with_bug_.insert(id);
        ++unfinished_with_bug_;
    }
    [[nodiscard]] bool meets_bug(CommandId id) const { return with_bug_.contains(id); }
    [[nodiscard]] bool awaits_failures() const noexcept { return unfinished_with_bug_ > 0; }
    void restored(std::int32_t member, std::int64_t position) {
        checker_.restored(member, position);
    }
    void applied(std::int32_t member, std::int64_t position, CommandId id,
                 const std::string& reply) {
        report(checker_.applied(member, position, id));
        if (replies_.try_emplace(id, reply).first->second != reply)
            fail(id, "has different replies on two members");
        if (not_applied_.contains(id)) fail(id, "was applied after its caller was told otherwise");
        end_position_ = std::max(end_position_, position);
    }
    void finished(CommandId id, const cluster::CallResult& result) {
        if (meets_bug(id)) {
            if (result.status == CallStatus::ok) fail(id, "has succeeded despite the bug");
            // After an unknown outcome, a delayed copy can still reach the log.
            if (result.status != CallStatus::outcome_unknown) --unfinished_with_bug_;
            return;
        }
        if (result.status == CallStatus::failed ||
            (result.status != CallStatus::ok && !may_give_up_))
            fail(id, fmt::format("failed: {}", result.error));
        if (result.status == CallStatus::outcome_unknown) return;
        if (result.status == CallStatus::not_applied) {
            not_applied_.insert(id);
            if (replies_.contains(id)) fail(id, "was applied, but its caller was told otherwise");
            return;
        }
        report(checker_.acknowledged(id));
        if (result.status == CallStatus::ok && as_text(result.reply) != replies_[id])
            fail(id, "got a wrong reply");
    }
    [[nodiscard]] std::int64_t end_position() const noexcept { return end_position_; }
    void finish(std::int32_t member) { report(checker_.finish(member)); }

  private:
    void report(const std::optional<std::string>& finding) {
        if (finding) run_.violation(*finding);
    }
    void fail(CommandId id, std::string_view what) {
        run_.violation(fmt::format("command {} of client {} {}", id.number, id.client, what));
    }

    Run& run_;
    bool may_give_up_;
    ExactlyOnceChecker checker_;
    std::map<CommandId, std::string> replies_;
    std::set<CommandId> not_applied_;
    std::set<CommandId> with_bug_;
    std::int64_t unfinished_with_bug_ = 0;
    std::int64_t clients_ = 0;
    std::int64_t end_position_ = 0;
};

/// Gives each command the next ticket number.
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
        if (!process_.is_alive()) return;
        history_.restored(member_, cluster.log_position());
        troubles_.set_astray(member_, is_astray_);
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        if (message.size() != sizeof(CommandId)) throw Error("a command has the wrong length");
        const auto id = tern::load<CommandId>(message.data());
        if (history_.meets_bug(id) && !is_corrected_) throw Error("the program has a bug");
        const bool is_struck = process_.is_alive() && troubles_.strikes(member_);
        is_astray_ = is_astray_ || is_struck || history_.meets_bug(id);
        if (process_.is_alive()) troubles_.set_astray(member_, is_astray_);
        if (is_struck) throw Error("the service's database is full");
        const std::string reply = std::to_string(++tickets_);
        if (process_.is_alive() && !is_astray_)
            history_.applied(member_, cluster().log_position(), id, reply);
        answer(sender, reply);
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(fmt::format("{}{}", tickets_, is_astray_ ? " astray" : ""));
    }
    void load(ConstBytes record) override {
        tickets_ = std::stoll(std::string(as_text(record)));
        is_astray_ = as_text(record).ends_with("astray");
    }

  private:
    std::int32_t member_;
    const virtual_world::Process& process_;
    CallHistory& history_;
    MemberTroubles& troubles_;
    bool is_corrected_;
    bool is_astray_ = false;
    std::int64_t tickets_ = 0;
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
        CommandId id{history_.next_client(), 0};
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
                history_.sent(id);
                auto& prng = the_run().prng();
                if (the_run().now_ns() < the_run().duration_ns() / 3 && prng.chance(kBugPpm))
                    history_.sent_with_bug(id);
                static_cast<void>(caller.call_async(std::as_bytes(std::span(&id, 1))));
                const std::int64_t longest_ns =
                    prng.chance(kCallerPausePpm) ? 4 * kNanosPerSecond : 20 * kNanosPerMilli;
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

/// A rolling restart, which goes on to the next member when all are healthy.
void CallsScenario::deploy_correction() {
    if (corrected_members_ == std::ssize(stage_.members()) || history_.awaits_failures() ||
        !troubles_.are_all_sound() || !have_all_applied(history_.end_position()))
        return;
    auto& member = stage_.members()[static_cast<std::size_t>(corrected_members_++)];
    run_.tell(fmt::format("member {} gets the corrected program", member.id));
    member.node->kill();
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
        return have_all_applied(history_.end_position());
    });
    // Every member replays once more.
    for (auto& member : stage_.members()) {
        member.node->kill();
        run_.await("a member to replay its log", kCallsSettleNs, [&] {
            stage_.start_all();
            return troubles_.are_all_sound() && have_all_applied(history_.end_position());
        });
    }
    for (const auto& member : stage_.members()) history_.finish(member.id);
}

}  // namespace

void play_calls(Run& run) { CallsScenario(run).play(); }

}  // namespace tern::sim
