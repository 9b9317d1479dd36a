#include "tern/cluster/consensus/roles/leadership_transfer.hpp"
#include "tern/base/planted_fault.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <climits>

namespace tern::cluster {

void LeadershipTransfer::poll() {
    if (step_ == Step::idle) {
        const auto id = core_.counters.at(ModuleCounter::successor).get();
        if (id != -1) {
            if (!std::exchange(is_request_logged_, false))
                dispatcher_.on_counter(Operation::transfer, id);
            begin(id);
        }
        if (step_ == Step::idle) yield_if_impaired();
        if (step_ == Step::idle) return;
    }
    const auto* target = find_member(core_.members(), target_id_);
    if (target == nullptr || target->is_learner) return give_up("it is not a voter");
    const auto elapsed_ns = core_.now_ns() - step_begin_ns_;
    if (step_ == Step::await_target) {
        if (is_ready(*target)) return enter(Step::hand_over);
        if (elapsed_ns < core_.ctx.leader_heartbeat_timeout_ns) return;
        return give_up(core_.state() == ModuleState::active
                           ? "it is not a voter that keeps up with the log, or it runs Aeron"
                           : "the cluster is suspended, taking a snapshot or stopping");
    }
    // Only this leader knows what it has acknowledged, so it should draw the last verdict.
    const bool is_settled =
        core_.outcomes.is_settled() || elapsed_ns >= core_.ctx.election_timeout_ns / 4;
    if (is_settled && core_.outcomes.is_covered() && can_close_log(*target)) {
        core_.elections.on_successor(target_id_, core_.now_ns());
        const auto reason =
            target_id_ == core_.ctx.member_id
                ? "starting a new term to raise the service version"
                : fmt::format("handing the leadership over to member {}", target_id_);
        core_.notify(reason);
        core_.enter_election(reason, core_.ctx.member_id);
    } else if (elapsed_ns >= core_.ctx.election_timeout_ns) {
        give_up("it did not confirm the end of the log within the election timeout");
    }
}

ChangeAnswer LeadershipTransfer::on_request(std::int32_t member_id) {
    if (member_id == core_.ctx.member_id) return {ChangeState::done};
    const auto* const target = find_member(core_.members(), member_id);
    if (target == nullptr || target->is_learner)
        return {ChangeState::refused, fmt::format("the cluster has no voter {}", member_id)};
    if (core_.ctx.appointed_leader_id != -1)
        return {ChangeState::refused, "aeron.cluster.appointed.leader.id is set"};
    if (core_.state() == ModuleState::suspended)
        return {ChangeState::refused,
                "the cluster is suspended. Run `tern cluster-tool DIR resume`"};
    if (core_.conditions.of(member_id).has(rules::flaw::kDiverged))
        return {ChangeState::refused,
                fmt::format("the state of member {} has diverged", member_id)};
    if (!core_.conditions.keeps_up(*target))
        return {ChangeState::waiting, fmt::format("member {} is down or behind", member_id)};
    if (core_.counters.at(ModuleCounter::successor).compare_and_set(-1, member_id))
        is_request_logged_ = true;
    return {ChangeState::waiting, "the transfer is in progress"};
}

void LeadershipTransfer::begin(std::int64_t id) {
    const auto found = std::ranges::find(core_.members(), id, &ClusterMember::id);
    if (found == core_.members().end() || id == core_.ctx.member_id) return reset();
    target_id_ = found->id;
    if (core_.ctx.appointed_leader_id != -1) {
        return give_up("aeron.cluster.appointed.leader.id is set");
    }
    if (core_.conditions.of(target_id_).has(rules::flaw::kDiverged))
        return give_up("its state has diverged");
    enter(Step::await_target);
}

/// A slow disk has its own rule, which applies only while the disk stalls.
rules::Condition LeadershipTransfer::reasons_to_yield() const {
    if (core_.ctx.appointed_leader_id != -1 || planted(Fault::impaired_leader_stays)) return {};
    auto reasons = core_.conditions.own();
    reasons.impairments &= static_cast<Impairments>(~impairment::kSlowDisk);
    return reasons;
}

bool LeadershipTransfer::holds_commands() const {
    // The commands wait from before the first attempt to yield.
    if (!reasons_to_yield().has(rules::flaw::kDiverged)) return false;
    return !reasons_.has(rules::flaw::kDiverged) ||
           core_.now_ns() - impaired_ns_ < 2 * core_.ctx.election_timeout_ns;
}

/// Each transfer leads to a strictly fitter member, so transfers cannot go round in a circle.
void LeadershipTransfer::yield_if_impaired() {
    const auto now_ns = core_.now_ns();
    const auto timeout_ns = core_.ctx.leader_heartbeat_timeout_ns;
    const auto reasons = reasons_to_yield();
    if (std::exchange(reasons_, reasons).rank() != reasons.rank()) impaired_ns_ = now_ns;
    // The other members get time to find that they share the fault, and damage to be repaired.
    const bool is_early =
        !reasons.has(rules::flaw::kDiverged) && now_ns - impaired_ns_ < timeout_ns;
    if (reasons.rank() == 0 || is_early || now_ns < next_yield_ns_ ||
        core_.state() != ModuleState::active)
        return;

    std::pair<unsigned, std::int32_t> fittest(
        planted(Fault::shared_fault_causes_elections) ? UINT_MAX : reasons.rank(), -1);
    for (const auto& member : core_.voters()) {
        if (member.id == core_.ctx.member_id) continue;
        const auto condition = core_.conditions.of(member.id);
        if (condition.may(rules::Permission::lead) && core_.conditions.keeps_up(member) &&
            member.is_active(now_ns, 2 * core_.ctx.leader_heartbeat_interval_ns))
            fittest = std::min(fittest, {condition.rank(), member.id});
    }
    if (fittest.second != -1) {
        next_yield_ns_ = now_ns + 2 * timeout_ns;
        begin(fittest.second);
    } else if ((reasons.impairments & impairment::kUnreachable) != 0 &&
               core_.standing.is_cluster_mixed()) {
        core_.stand_aside();  // A member that runs Aeron cannot be named as the successor.
        core_.enter_election("no client can reach this leader");
    }
}

void LeadershipTransfer::begin_new_term() {
    target_id_ = core_.ctx.member_id;
    enter(Step::hand_over);
}

bool LeadershipTransfer::is_ready(const ClusterMember& target) const {
    const auto& status = core_.standing.peers().find(target_id_)->status;
    return core_.state() == ModuleState::active && core_.conditions.keeps_up(target) &&
           status->asked_ns >= step_begin_ns_;
}

/// A reply to a later query shows that its sender has heard the successor's name. A member that has
/// not replied for two heartbeat intervals is not waited for.
bool LeadershipTransfer::can_close_log(const ClusterMember& target) const {
    const auto end = core_.published_position();
    const auto fresh_ns = core_.now_ns() - 2 * core_.ctx.leader_heartbeat_interval_ns;
    const auto is_uninformed = [&](const Peer& peer) {
        return peer.status && peer.status->asked_ns < step_begin_ns_ &&
               (peer.id == target_id_ || peer.status->asked_ns >= fresh_ns);
    };
    return core_.commit_position() >= end && target.progress.match() >= end &&
           std::ranges::none_of(core_.standing.peers().all(), is_uninformed);
}

void LeadershipTransfer::enter(Step step) {
    step_ = step;
    step_begin_ns_ = core_.now_ns();
    core_.outcomes.tick();
}

void LeadershipTransfer::give_up(const std::string& reason) {
    core_.errors.event(fmt::format("the leadership was not transferred to member {}, because {}",
                                   target_id_, reason));
    reset();
}

void LeadershipTransfer::reset() {
    step_ = Step::idle;
    if (core_.counters.is_ready()) core_.counters.set(ModuleCounter::successor, -1);
}

}  // namespace tern::cluster
