#include "tern/cluster/consensus/module_core.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

namespace {
/// Of a member that is alone. Others are waited for, and soon.
constexpr std::int64_t kMaxElectionDelayNs = 5'000'000'000;
/// A leader that has stepped down stays out of elections for this many heartbeat timeouts.
constexpr std::int64_t kTimeoutsToStandAside = 4;
}  // namespace

ModuleCore::ModuleCore(ConsensusModuleContext context, platform::Platform host)
    : ReplicaState(std::move(context), host),
      election_delay(ctx.election_status_interval_ns,
                     std::max(ctx.election_status_interval_ns,
                              is_single_member() ? kMaxElectionDelayNs : ctx.election_timeout_ns)) {
}

std::optional<rules::LogEnd> ModuleCore::committed_log() const {
    const auto base = base_of_term(terms.term().value());
    if (base == kNullPosition || commit_position <= base) return std::nullopt;
    return rules::LogEnd{terms.term(), rules::Position(commit_position)};
}

void ModuleCore::save_committed_position() {
    if (const auto committed = committed_log()) standing.on_committed(committed->position.value());
}

void ModuleCore::enter_election(std::string reason, std::int32_t closed_leader_id) {
    if (is_electing || election_cause) return;
    election_cause = ElectionCause{std::move(reason), closed_leader_id};
}

void ModuleCore::stand_aside() {
    no_nomination_before_ns = now_ns() + kTimeoutsToStandAside * ctx.leader_heartbeat_timeout_ns;
}

void ModuleCore::tell_of_election(std::string_view reason) const {
    events.tell(ClusterEvent::new_election, [&] {
        return fmt::format("leadershipTermId={} logPosition={} appendPosition={} reason=\"{}\"",
                           leadership_term_id, commit_position,
                           append_position().value_or(commit_position), reason);
    });
}

void ModuleCore::hear_leader(std::int64_t term_id) {
    if (terms.may_follow(rules::Term(term_id))) time_of_last_leader_update_ns = now_ns();
}

int ModuleCore::update_leader_position() {
    const auto append = planted(Fault::commit_before_recorded) && log_publisher.is_connected()
                            ? log_publisher.position()
                            : append_position();
    if (!append) return 0;
    const auto now = now_ns();
    // The own member counts with what it reported a cycle ago (CON-4.3).
    const auto quorum =
        planted(Fault::commit_without_quorum)
            ? *append
            : std::min(quorum_position(members, now, ctx.leader_heartbeat_timeout_ns), *append);
    auto& own = own_member();
    own.update_position(leadership_term_id, *append, now);
    own.progress.on_report({.position = rules::Position(*append), .is_of_leaders_term = true});
    const bool is_due = now >= time_of_last_log_update_ns + ctx.leader_heartbeat_interval_ns;
    if (quorum <= commit_position && !is_due) return 0;
    advance_commit_position(quorum);
    broadcast(wire::cluster::CommitPosition{.leadership_term_id = leadership_term_id,
                                            .log_position = commit_position,
                                            .leader_member_id = ctx.member_id});
    time_of_last_log_update_ns = now;
    return 1;
}

void ModuleCore::on_append_position(ClusterMember& follower,
                                    const wire::cluster::AppendPosition& report) {
    follower.update_position(report.leadership_term_id, report.log_position, now_ns());
    follower.is_busy = (report.flags & append_flags::kBusy) != 0;
    const rules::Position position(report.log_position);
    // An Aeron member does not send the flag, so its term has to stand for it.
    const bool has_term_entry =
        (report.flags & append_flags::kNative) == 0 || (report.flags & append_flags::kJoined) != 0;
    follower.progress.on_report(
        {.position = position,
         .is_of_leaders_term = report.leadership_term_id == own_member().leadership_term_id,
         .is_from_catchup = (report.flags & append_flags::kCatchup) != 0,
         .has_term_entry = has_term_entry});
    if (planted(Fault::older_terms_counted)) follower.progress.on_log_end(position, position);
}

}  // namespace tern::cluster
