#include "tern/cluster/consensus/module_core.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/assert.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/read_messages.hpp"

namespace tern::cluster {

void ModuleCore::open_leader_log(LeaderLogChannel channel) {
    TERN_ASSERT(is_electing() && role() == Role::leader, "only an election's winner opens a log");
    TERN_ASSERT(!leader_log_ && !follower_log_, "a member has one log at a time");
    leader_log_ = std::make_unique<LeaderLog>(*aeron, ctx.log_stream_id, std::move(channel),
                                              follower_log_endpoints());
}

void ModuleCore::open_follower_log(std::int32_t session_id) {
    TERN_ASSERT(is_electing() && role() == Role::follower, "a follower joins during an election");
    TERN_ASSERT(!leader_log_ && !follower_log_, "a member has one log at a time");
    follower_log_ = std::make_unique<FollowerLog>(*aeron, ctx.log_channel, ctx.log_stream_id,
                                                  session_id, own_member().endpoints);
}

LogRecording& ModuleCore::open_recording() {
    TERN_ASSERT(is_electing() && (leader_log_ || follower_log_), "there is a live log to record");
    TERN_ASSERT(!recording_, "the previous recording has been stopped");
    recording_ = std::make_unique<LogRecording>(*aeron, *archive);
    return *recording_;
}

void ModuleCore::close_leader_log() {
    log_publisher.disconnect();
    leader_log_.reset();
}

void ModuleCore::enter_elected_term() {
    TERN_ASSERT(is_electing() && (leader_log_ || follower_log_), "an election has found a leader");
    enter_term(terms.term());
}

ClusterMember& ModuleCore::report_own_log(rules::Term term, rules::Position end) {
    ClusterMember& own = reporting_members()[own_index()];
    own.update_position(term.value(), end.value(), now_ns());
    return own;
}

std::optional<rules::LogEnd> ModuleCore::committed_log() const {
    const auto base = base_of(terms.term());
    if (!base || commit_position() <= *base) return std::nullopt;
    return rules::LogEnd{terms.term(), commit_position()};
}

void ModuleCore::save_committed_position() {
    const auto committed = committed_log();
    if (!committed || is_resigning()) return;
    history.on_committed(*committed);
    standing.on_committed(committed->position, log_extent.start_time_ms(committed->position));
}

void ModuleCore::adopt(const Configuration& configuration, ClusterIdentity identity) {
    const auto before = standing.configuration();
    standing.store(configuration, identity);
    if (configuration.member_list == before.member_list &&
        configuration.voter_count == before.voter_count)
        return;
    if (!configuration.contains(ctx.member_id)) {
        notify(
            "this member has been removed from the cluster, and stops. Its directories can be "
            "deleted");
        throw AgentTermination("expected termination", true);
    }
    standing.use_configuration();
    links->set_members(members());
    if (leader_log_) leader_log_->set_followers(follower_log_endpoints());
    if (!is_electing())
        sessions.set_leadership(term().value(), leader_id(), encode_ingress_endpoints(members()));
    notify(fmt::format("the membership is now at version {} ({})", configuration.id.version,
                       describe_members(members())));
}

std::vector<std::string> ModuleCore::follower_log_endpoints() const {
    std::vector<std::string> endpoints;
    for (const auto& member : members()) {
        if (member.id != ctx.member_id) endpoints.push_back(member.endpoints.log);
    }
    return endpoints;
}

void ModuleCore::enter_election(std::string reason, std::int32_t closed_leader_id,
                                bool is_expected) {
    if (is_electing() || election_cause_) return;
    election_cause_ = ElectionCause{std::move(reason), closed_leader_id, is_expected};
}

void ModuleCore::tell_of_election(std::string_view reason) const {
    events.tell(ClusterEvent::new_election, [&] {
        return fmt::format("leadershipTermId={} logPosition={} appendPosition={} reason=\"{}\"",
                           term(), commit_position(), append_position().value_or(commit_position()),
                           reason);
    });
}

void ModuleCore::hear_leader(rules::Term term) {
    if (!terms.may_follow(term)) return;
    elections.on_leader_heard(now_ns());
    suspicions.on_leader_heard();
}

int ModuleCore::update_leader_position() {
    TERN_ASSERT(role() == Role::leader, "only a leader commits");
    TERN_ASSERT(term() == terms.term(), "a leader commits only in the term that it has won");
    const auto append = planted(Fault::commit_before_recorded) && log_publisher.is_connected()
                            ? published_position()
                            : append_position();
    if (!append) return 0;
    const auto now = now_ns();
    report_own_log(term(), *append)
        .progress.on_report({.position = *append, .is_of_leaders_term = true});
    const auto quorum =
        planted(Fault::commit_without_quorum) ? *append : std::min(quorum_position(now), *append);
    const bool has_advanced = quorum > commit_position();
    const bool is_heartbeat_due =
        now >= next_commit_message_ns_ ||
        next_commit_message_ns_ < heartbeat_advanced_ns_ + ctx.leader_heartbeat_interval_ns;
    if (has_advanced || is_heartbeat_due) advance_commit_position(quorum);
    has_unsent_commit_ = has_unsent_commit_ || has_advanced;
    // Unless somebody waits for the followers to apply the log, one message a tick is enough.
    // Followers that have committed early need even fewer.
    const bool is_known = !is_heartbeat_due && commit_position() <= broadcast_position_ &&
                          now - next_commit_message_ns_ + ctx.leader_heartbeat_interval_ns <
                              Confirmations::kStallNs / 4;
    const bool is_prompt =
        now < readers_end_ns_ || (!platform.clock.is_between_ticks() && !is_known);
    const bool has_announced = announce_recorded(*append);
    const bool has_marks = outcomes.is_logged() && !outcomes.logs_changes() && !has_announced &&
                           (is_heartbeat_due || (is_prompt && confirmations.has_unannounced()));
    if (has_marks) confirmations.announce();
    const bool may_postpone =
        !is_prompt && outcomes.pending_end() == 0 &&
        (commit_position() <= early_commit_position() || !outcomes.awaits_marks());
    if (!is_heartbeat_due && (!has_unsent_commit_ || may_postpone)) {
        if (!planted(Fault::heartbeat_sets_no_deadline))
            platform.clock.wake_by(next_commit_message_ns_);
        return has_advanced || has_announced || has_marks ? 1 : 0;
    }
    has_unsent_commit_ = false;
    broadcast(wire::cluster::CommitPosition{.leadership_term_id = term().value(),
                                            .log_position = commit_position().value(),
                                            .leader_member_id = ctx.member_id});
    next_commit_message_ns_ = now + ctx.leader_heartbeat_interval_ns;
    return 1;
}

/// With that, a follower applies an entry while its acknowledgement is still on its way.
bool ModuleCore::announce_recorded(rules::Position recorded) {
    if (recorded <= early_commit_position() || is_electing() || !outcomes.allows_early_commit() ||
        !outcomes.awaits_marks() || !standing.is_voter() || is_learner() ||
        !rules::is_pair_a_quorum(voters().size()))
        return false;
    // Under load, one witness is enough. The other follower saves work by waiting for the tick.
    constexpr std::int64_t kLoadedLength = 4096;
    const bool is_loaded = recorded.value() - early_commit_position().value() > kLoadedLength;
    allow_early_commit(recorded);
    if (!is_loaded) broadcast_position_ = recorded;
    confirmations.announce(recorded, is_loaded ? confirmations.best_witness() : nullptr);
    return true;
}

/// A reader of events asks again after kEventWaitNs at the latest.
void ModuleCore::on_read_at_follower() {
    if (!planted(Fault::readers_wait_for_ticks)) readers_end_ns_ = now_ns() + 2 * kEventWaitNs;
}

void ModuleCore::on_append_position(ClusterMember& follower,
                                    const wire::cluster::AppendPosition& report,
                                    rules::ConfigurationId configuration) {
    follower.update_position(report.leadership_term_id, report.log_position, now_ns());
    follower.is_busy = (report.flags & append_flags::kBusy) != 0;
    if (!rules::is_counted(configuration, standing.configuration().id) &&
        !planted(Fault::report_ignores_configuration)) {
        return;
    }
    const rules::Position position(report.log_position);
    // An Aeron member does not send the flag, so its term has to stand for it.
    const bool has_term_entry =
        (report.flags & append_flags::kNative) == 0 || (report.flags & append_flags::kJoined) != 0;
    follower.progress.on_report(
        {.position = position,
         .is_of_leaders_term = report.leadership_term_id == own_member().leadership_term_id,
         .is_from_catchup = (report.flags & append_flags::kCatchup) != 0,
         .has_term_entry = has_term_entry,
         .has_stored_term = (report.flags & append_flags::kTermStored) != 0});
    if (planted(Fault::older_terms_counted)) follower.progress.on_log_end(position, position);
}

}  // namespace tern::cluster
