#include "tern/cluster/consensus/membership/membership_changes.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "tern/base/planted_fault.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

ChangeAnswer MembershipChanges::on_request(const ChangeRequest& request) {
    if (core_.ctx.appointed_leader_id != -1 ||
        !wire::ChannelUri::parse(core_.ctx.log_channel).is_udp()) {
        return {
            ChangeState::refused,
            "membership changes need a UDP log channel, and no aeron.cluster.appointed.leader.id"};
    }
    auto& successor = core_.counters.at(ModuleCounter::successor);
    if (!core_.may_apply() || pending_ || successor.get() != -1) {
        return {ChangeState::waiting,
                "the leader is busy with a snapshot, a transfer or another change"};
    }
    const auto now_ns = core_.now_ns();
    if (!asked_ns_ || now_ns - *asked_ns_ > core_.ctx.leader_heartbeat_timeout_ns / 2)
        asked_ns_ = now_ns;
    auto plan = plan_change(request, view());
    if (plan.answer.state != ChangeState::waiting) asked_ns_.reset();
    if (plan.successor_id != -1 && core_.state() == ModuleState::suspended) {
        return {ChangeState::waiting,
                "the leader cannot hand over while the cluster is suspended. Run `tern "
                "cluster-tool DIR resume`"};
    }
    if (plan.successor_id != -1) (void)successor.compare_and_set(-1, plan.successor_id);
    if (!plan.next) return plan.answer;
    if (!core_.is_single_member() && !core_.standing.state().identity.is_set()) {
        return {ChangeState::waiting, "the members have not chosen the cluster's identity yet"};
    }
    if (std::cmp_equal(plan.next->voter_count, core_.voters().size())) {
        issue(*plan.next);
    } else {
        pending_ = std::move(plan.next);
        pause_end_ns_ = core_.now_ns() + core_.ctx.leader_heartbeat_interval_ns;
    }
    return plan.answer;
}

void MembershipChanges::poll() {
    // A leader that has adopted a later term's configuration is about to step down.
    if (core_.now_ns() >= pause_end_ns_ ||
        pending_->id != core_.standing.configuration().id.next()) {
        pending_.reset();
    } else if (may_issue(*pending_)) {
        issue(*std::exchange(pending_, std::nullopt));
    }
}

LeaderView MembershipChanges::view() const {
    LeaderView view{.leader_id = core_.ctx.member_id,
                    .configuration = core_.standing.configuration()};
    if (!view.configuration.id.is_set()) view.configuration.id.term = core_.term();
    for (const auto& member : core_.members()) view.members.push_back(condition_of(member));
    view.is_sealed = core_.standing.state().is_sealed && !core_.standing.is_cluster_mixed();
    return view;
}

MemberCondition MembershipChanges::condition_of(const ClusterMember& member) const {
    if (member.id == core_.ctx.member_id) return {member, true, true, true, true, true, true};
    const auto& status = core_.standing.peers().find(member.id)->status;
    if (!status || status->identity != core_.standing.state().identity) return {member};
    const auto& testimony = status->testimony;
    const bool is_in_contact =
        status->asked_ns > core_.now_ns() - core_.ctx.leader_heartbeat_timeout_ns;
    const bool is_follower =
        (testimony.office == rules::Office::follower && testimony.log.term == core_.term()) ||
        planted(Fault::configuration_counts_in_any_term);
    return {.member = member,
            .is_in_contact = is_in_contact,
            .is_up_to_date = core_.conditions.keeps_up(member),
            .has_just_replied = asked_ns_ && status->asked_ns >= *asked_ns_,
            .has_same_list = status->has_same_list,
            .is_raised = status->configuration.is_set(),
            .has_configuration =
                is_follower && status->configuration == core_.standing.configuration().id};
}

bool MembershipChanges::may_issue(const Configuration& next) const {
    auto future = planted(Fault::only_former_voters_hold_log) ? core_.members() : next.members();
    std::vector<rules::ChangeReport> reports;
    for (const auto& member : core_.members()) {
        const auto* listed = find_member(future, member.id);
        const bool has_log = member.progress.is_ready_at(core_.applied_limit());
        reports.push_back({.is_voter = !member.is_learner,
                           .will_be_voter = listed != nullptr && !listed->is_learner,
                           .has_configuration = condition_of(member).has_configuration ||
                                                planted(Fault::change_before_settled),
                           .has_log = has_log || planted(Fault::change_before_log_is_held)});
    }
    return rules::may_change_voters(reports);
}

void MembershipChanges::issue(const Configuration& next) {
    const bool leaves_one_voter = next.voter_count == 1 && core_.voters().size() > 1;
    auto identity = core_.standing.state().identity;
    if (!identity.is_set()) identity = ClusterIdentity::generate(core_.platform.random);
    core_.adopt(next, identity);
    // What is not committed yet has to be reported again, under the new configuration.
    for (auto& member : core_.reporting_members()) {
        if (member.id == core_.ctx.member_id) continue;
        member.progress.on_log_end(member.progress.match(), core_.commit_position());
    }
    // The log of a lone voter is published differently, so that it needs no receiver.
    if (leaves_one_voter)
        core_.enter_election("this member is the only voter now", core_.ctx.member_id);
}

}  // namespace tern::cluster
