#include "lab/sim/scenarios/member_operations.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <utility>
#include <vector>

#include "tern/cluster/consensus/lifecycle/termination_duty.hpp"

namespace tern::sim {
namespace {

using cluster::ControlToggle;

constexpr std::int64_t kOperatorIntervalNs = 20 * kNanosPerMilli;
constexpr std::int64_t kOperationTimeoutNs = 120 * kNanosPerSecond;
/// Shorter than the timeouts after which a paused node gives up its driver, or a leader a member.
constexpr std::int64_t kMaxLagNs = 3 * kNanosPerSecond;
/// A log entry of a command with a long value exceeds this; a consensus message does not.
constexpr std::size_t kLongestSmallDatagram = 800;
constexpr std::int64_t kLongValueLength = 1200;

bool request_of_leader(MembersStage& stage, ControlToggle toggle) {
    return std::ranges::any_of(stage.members(), [&](MembersStage::Member& member) {
        return member.node->node() != nullptr && stage.request(member, toggle);
    });
}

/// Calls `attempt` at an operator's pace until it returns true.
void repeat_until(Run& run, MembersStage& stage, std::string_view what,
                  const std::function<bool()>& attempt) {
    const std::int64_t deadline_ns = run.now_ns() + kOperationTimeoutNs;
    while (!attempt()) {
        if (run.now_ns() >= deadline_ns) run.violation(fmt::format("timed out awaiting {}", what));
        stage.pass(kOperatorIntervalNs);
    }
}

/// Returns the function that ends the lag.
std::function<void()> make_lag(Run& run, MembersStage& stage, MembersStage::Member& member) {
    auto& network = run.world().network();
    const auto kind = run.prng().between({0, 2});
    run.tell(fmt::format("{} begins to lag ({})", member.host->name(),
                         kind == 0   ? "paused"
                         : kind == 1 ? "partitioned"
                                     : "without the log"));
    if (kind == 0) {
        auto* process = member.node->process();
        process->pause();
        return [process] { process->resume(); };
    }
    if (kind == 1) network.isolate(member.host->index());
    for (const auto& other : stage.members()) {
        if (&other == &member) continue;
        network.block_port(other.host->index(), member.host->index(), MembersStage::kLogPort);
    }
    return [&network] { network.heal(); };
}

/// A leader that is cut off stops without the others, and reports each of them as missing.
bool has_stopped_alone(MembersStage& stage, const MembersStage::Member& member) {
    const auto missing = std::ranges::count_if(member.node->findings(), [](const auto& line) {
        return line.contains(cluster::kNotAcknowledged);
    });
    return missing == std::ssize(stage.members()) - 1;
}

void check_final_positions(Run& run, MembersStage& stage) {
    std::int64_t last = 0;
    for (const auto& member : stage.members())
        last = std::max(last, member.node->commit_position());
    for (const auto& member : stage.members()) {
        const bool is_stranded = std::ranges::any_of(member.node->findings(), [](const auto& line) {
            return line.contains(cluster::kStrandedText);
        });
        if (member.node->commit_position() != last && !is_stranded &&
            !has_stopped_alone(stage, member)) {
            run.violation(fmt::format("member {} exited at position {}, and another at {}",
                                      member.id, member.node->commit_position(), last));
        }
    }
}

}  // namespace

void request_any_operation(Run& run, MembersStage& stage) {
    constexpr std::array kOperations{
        std::pair{ControlToggle::suspend, "suspend"}, std::pair{ControlToggle::resume, "resume"},
        std::pair{ControlToggle::resume, "resume"}, std::pair{ControlToggle::shutdown, "shutdown"},
        std::pair{ControlToggle::abort, "abort"}};
    const auto choice = run.prng().between({0, std::ssize(kOperations) + 1});
    if (choice >= std::ssize(kOperations)) {
        const auto id = run.prng().between({0, std::ssize(stage.members()) - 1});
        auto* leader = stage.leader();
        if (leader != nullptr && stage.request_transfer(*leader, static_cast<std::int32_t>(id))) {
            run.tell(fmt::format("operator: transfer the leadership to member {}", id));
        }
        return;
    }
    const auto [toggle, name] = kOperations[static_cast<std::size_t>(choice)];
    const bool is_accepted = request_of_leader(stage, toggle);
    run.tell(fmt::format("operator: {}{}", name, is_accepted ? "" : " is refused"));
}

void resume_and_restart(Run& run, MembersStage& stage) {
    // A leader accepts a snapshot only when no earlier request is pending.
    repeat_until(run, stage, "all members to be active", [&] {
        stage.start_all();
        if (stage.are_all_active() && request_of_leader(stage, ControlToggle::snapshot))
            return true;
        request_of_leader(stage, ControlToggle::resume);
        return false;
    });
}

void drop_large_datagrams_of_leader(Run& run, MembersStage& stage) {
    stage.await_all_active();
    const auto& leader = stage.await_leader();
    run.tell(fmt::format("network: large datagrams of {} are dropped", leader.host->name()));
    auto& network = run.world().network();
    for (const auto& other : stage.members()) {
        if (&other == &leader) continue;
        network.block_longer_than(leader.host->index(), other.host->index(), kLongestSmallDatagram);
    }
    for (const auto& client : stage.clients()) client->set_max_value_length(kLongValueLength);
    stage.pass(kNanosPerSecond);
    stage.serve_again("while the leader's large datagrams are dropped");
    for (const auto& client : stage.clients()) {
        client->set_max_value_length(KvClientOptions{}.max_value_length);
    }
    network.heal();
}

void shut_down_with_lagging_members(Run& run, MembersStage& stage) {
    auto& prng = run.prng();
    stage.await_all_active();
    const auto* leader = &stage.await_leader();
    std::vector<std::function<void()>> lag_ends;
    const auto lagging = prng.between({1, (std::ssize(stage.members()) - 1) / 2});
    for (auto& member : stage.members()) {
        if (&member == leader || std::ssize(lag_ends) == lagging) continue;
        lag_ends.push_back(make_lag(run, stage, member));
    }
    const std::int64_t lag_end_ns = run.now_ns() + prng.between({0, kMaxLagNs});
    const auto last = prng.between({0, 2}) == 0 ? ControlToggle::abort : ControlToggle::shutdown;
    auto snapshots = prng.between({0, 2});
    const auto is_running = [](const auto& member) { return member.node->is_running(); };
    repeat_until(run, stage, "all members to exit", [&] {
        if (run.now_ns() >= lag_end_ns) {
            for (const auto& end_lag : std::exchange(lag_ends, {})) end_lag();
        }
        for (auto& member : stage.members()) {  // `tern node` does this by itself.
            const auto needs_restart = [](const auto& line) {
                return line.contains("the member must restart");
            };
            if (!is_running(member) && std::ranges::any_of(member.node->findings(), needs_restart))
                member.node->start();
        }
        if (snapshots > 0) {
            snapshots -= request_of_leader(stage, ControlToggle::snapshot) ? 1 : 0;
        } else if (std::ranges::all_of(stage.members(), is_running) &&
                   request_of_leader(stage, last)) {  // again, if an election has cancelled it
            run.tell(last == ControlToggle::abort ? "operator: abort" : "operator: shutdown");
        }
        return std::ranges::none_of(stage.members(), is_running);
    });
    for (const auto& end_lag : lag_ends) end_lag();
    check_final_positions(run, stage);
    stage.serve_again("after the shutdown");
}

}  // namespace tern::sim
