// The states of a member that has won its ballot (CON-6.10).

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/election/announcement_message.hpp"
#include "tern/cluster/consensus/election/election.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

void Election::begin_leading() {
    TERN_ASSERT(ballot_ || core_.is_single_member(), "a leader with peers has held a ballot");
    TERN_ASSERT(!following_ && !truncation_, "a new leader's log is not being changed");
    claim_configuration();
    core_.terms.lead();
    core_.become_leader();
    count_votes();
    ballot_.reset();
    begin_leader_log();
    parts_.termination.cancel();  // an earlier leader's request no longer applies
    // A follower retries a fetch after the longer of these timeouts; it gets two attempts.
    // After a failed one, it is silent for up to an election timeout.
    const auto heartbeat_ns = core_.ctx.leader_heartbeat_timeout_ns;
    const auto silence_ns =
        planted(Fault::retrying_follower_taken_for_absent) ? 0 : core_.ctx.election_timeout_ns;
    leading_ = Leading{{core_.ctx.member_id, heartbeat_ns + 2 * silence_ns,
                        2 * std::max(heartbeat_ns, core_.ctx.archive.message_timeout_ns)}};
    set_state(ElectionState::leader_log_replication,
              core_.is_single_member() ? "single-node cluster leader" : "quorum leader");
}

void Election::claim_configuration() {
    auto configuration = core_.standing.configuration();
    if (!configuration.id.is_set() || planted(Fault::configuration_not_claimed)) return;
    configuration.id = configuration.id.claimed_in(core_.terms.candidate_term());
    core_.adopt(configuration, core_.standing.state().identity);
}

void Election::count_votes() {
    for (auto& member : core_.reporting_members()) {
        member.progress = {};
        if (ballot_ && ballot_->has_granted(index_of(member))) {
            member.progress.on_log_end(rules::Position(member.log_position),
                                       match_limit(rules::Term(member.leadership_term_id)));
        }
    }
    core_.report_own_log(term(), log_.position)
        .progress.on_report({.position = log_.position, .is_of_leaders_term = true});
}

rules::Position Election::match_limit(rules::Term log_term) const {
    if (planted(Fault::vote_counts_whole)) return rules::Position(INT64_MAX);
    const auto next_base =
        log_term < log_.term ? core_.base_of(rules::Term(log_term.value() + 1)) : std::nullopt;
    return rules::match_limit(log_term, term(), log_.term, next_base);
}

bool Election::is_leading() const noexcept {
    return state_ == ElectionState::leader_log_replication ||
           state_ == ElectionState::leader_replay || state_ == ElectionState::leader_init ||
           state_ == ElectionState::leader_ready;
}

void Election::begin_leader_log() {
    core_.open_leader_log({.log_channel = core_.ctx.log_channel,
                           .own_log_endpoint = core_.own_member().endpoints.log,
                           .is_log_control_enabled = core_.ctx.is_log_control_enabled,
                           .is_single_member = core_.voters().size() == 1,
                           .log = plan_.log,
                           .position = log_.position.value()});
}

rules::Position Election::counted_quorum() const {
    if (planted(Fault::tail_told_as_committed)) return log_.position;
    return std::min(log_.position, core_.quorum_position(core_.now_ns()));
}

/// Copies on a quorum do not commit the entries of an earlier term (CON-6.20). A voter that does
/// not know this rule would wait forever for their commit, so a mixed cluster keeps Aeron's rule.
bool Election::must_store_term_first() const {
    return state_ == ElectionState::leader_log_replication && applied_ < log_.position &&
           !core_.is_single_member() && !planted(Fault::replay_before_term_stored) &&
           std::ranges::none_of(core_.standing.peers().all(), [](const Peer& peer) {
               return !peer.is_learner && peer.replays_first();
           });
}

/// The leader counts itself, because it stores the term next.
bool Election::is_term_on_quorum() const {
    const auto count = std::ranges::count_if(core_.voters(), [&](const ClusterMember& member) {
        return member.id == core_.ctx.member_id || member.progress.protects(log_.position);
    });
    return std::cmp_greater_equal(count, rules::quorum_of(core_.voters().size()));
}

/// Announcing nothing at first saves the followers from replaying in two parts.
rules::Position Election::commit_position_to_announce() const {
    return must_store_term_first() && !planted(Fault::tail_told_as_committed) ? rules::Position(0)
                                                                              : counted_quorum();
}

/// To a member whose log ends in `log_term`: what comes after that in the log of this leader.
msg::NewLeadershipTerm Election::announcement(rules::Term log_term) const {
    auto message = make_announcement(core_, log_term,
                                     {.term_base = log_.position,
                                      .log_position = log_.position,
                                      .commit_position = commit_position_to_announce()});
    if (planted(Fault::leaders_term_cut) && log_term == term()) {
        message.next_leadership_term_id = log_term.value();
        message.next_term_base_log_position = log_.position.value();
    }
    return message;
}

/// Not before the log's session is known, which followers ask for.
void Election::answer(const ClusterMember& member, rules::Term log_term) {
    if (core_.leader_log()->publication() == nullptr) return;
    // This log cannot show where that member's log went astray, so the member needs a snapshot.
    if (core_.log_extent.begins_after(log_term)) return;
    core_.send(member, announcement(log_term));
}

/// Who leads, and what a quorum has: now and then, and when there is news.
int Election::announce() {
    if (core_.is_single_member()) return 0;
    core_.leader_log()->poll_destinations(core_.now_ns(), core_.errors);
    const bool is_time = is_due(core_.ctx.leader_heartbeat_interval_ns);
    if (is_time) core_.broadcast(announcement(log_.term));
    const auto quorum = std::max(commit_position_to_announce(),
                                 leading_->announced_commit_position.value_or(rules::Position(0)));
    if (!is_time && quorum == leading_->announced_commit_position) return 0;
    leading_->announced_commit_position = quorum;
    core_.broadcast(msg::CommitPosition{.leadership_term_id = term().value(),
                                        .log_position = quorum.value(),
                                        .leader_member_id = core_.ctx.member_id});
    return 1;
}

bool Election::is_replication_stalled() {
    return leading_->stall.is_stalled({.now_ns = core_.now_ns(),
                                       .quorum_position = counted_quorum().value(),
                                       .log_position = log_.position.value()},
                                      core_.voters());
}

/// Members that have voted in a later term cannot follow this leader. If it is still short of a
/// quorum, they may also be unable to win without the members that do follow it.
bool Election::restart_if_outvoted() {
    if (!leading_->has_seen_later_term || planted(Fault::outvoted_leader_stays) ||
        core_.now_ns() < state_entry_ns_ + core_.ctx.leader_heartbeat_timeout_ns) {
        return false;
    }
    // With the longest log it could win for ever, each time too briefly to detect a stall.
    const auto position = counted_quorum();
    if (const auto before = std::exchange(outvoted_at_, position); before && position <= *before)
        core_.stand_aside();
    restart("the leader steps down: no quorum has joined it, and a later term has begun");
    return true;
}

int Election::leader_log_replication() {
    if (!core_.leader_log()->poll()) return 0;
    update_own_position(term());
    const int announced = announce();
    if (is_replication_stalled()) {
        core_.stand_aside();
        restart(
            "the leader steps down: its followers respond, but cannot fetch its log. Check the MTU "
            "of its network path and its archive");
        return 1;
    }
    if (counted_quorum() < log_.position || (must_store_term_first() && !is_term_on_quorum())) {
        return restart_if_outvoted() ? 1 : announced;
    }
    if (must_store_term_first()) store_term(log_.position);
    core_.log_publisher.connect(*core_.leader_log()->publication());
    set_state(ElectionState::leader_replay);
    return 1;
}

int Election::leader_replay() {
    update_own_position(term());
    const int announced = announce();
    if (replay_ == nullptr) {
        if (planted(Fault::leader_skips_replay)) applied_ = log_.position;
        if (applied_ >= log_.position) {
            set_state(ElectionState::leader_init);
            return 1;
        }
        if (core_.state() == ModuleState::snapshot)
            return announced;  // the services' acks come first
        replay_ = std::make_unique<LogReplay>(core_, parts_.reader, applied_, log_.position);
    }
    const auto position = replay_->position();
    if (!replay_->poll()) return replay_->position() > position ? 1 : announced;
    replay_.reset();
    applied_ = log_.position;
    set_state(ElectionState::leader_init);
    return 1;
}

int Election::leader_init() {
    update_own_position(term());
    const int announced = announce();
    if (core_.state() == ModuleState::snapshot) return announced;
    const auto& log = *core_.leader_log();
    if (!core_.recording()) {
        core_.enter_elected_term();
        begin_recording(log.recording_channel(), log.publication()->session_id(),
                        archive::SourceLocation::local);
        return 1;
    }
    if (!is_joining_) {
        if (!core_.recording()->poll()) {
            check_deadline("the recording of the log");
            return announced;
        }
        is_joining_ = true;
        core_.use_log_recording(core_.recording()->recording_id());
        begin_join(leader_services_channel(log.recording_channel()),
                   log.publication()->session_id(), false);
    }
    if (!core_.join.poll()) return announced;
    if (planted(Fault::row_before_anybody_joined)) store_term(applied_);
    auto& own = core_.report_own_log(term(), log_.position).progress;
    own.on_report({.position = own.match(), .is_of_leaders_term = true, .has_term_entry = true});
    set_state(ElectionState::leader_ready);
    return 1;
}

/// A leader that had nothing to replay stores its term when a quorum has joined.
int Election::leader_ready() {
    const int work = core_.update_leader_position() + announce();
    if (!has_joined_quorum(core_.voters(), applied_.value(), core_.now_ns(),
                           core_.ctx.leader_heartbeat_timeout_ns) &&
        !planted(Fault::first_entry_unproved)) {
        return restart_if_outvoted() ? 1 : work;
    }
    if (log_.term < term()) store_term(applied_);
    TERN_ASSERT(applied_ >= log_.position, "the services have the whole log before it grows");
    // After a long election, the members' answers about their versions are out of date.
    if (core_.elections.successor_id(core_.now_ns()) != core_.ctx.member_id) {
        core_.versions.cancel_raise();
    }
    const auto app_version = core_.versions.next_app_version();
    const msg::NewLeadershipTermEvent event{
        .leadership_term_id = term().value(),
        .timestamp = core_.cluster_time(),
        .term_base_log_position = applied_.value(),
        .leader_member_id = core_.ctx.member_id,
        .log_session_id = core_.leader_log()->publication()->session_id(),
        .time_unit = to_wire(core_.ctx.time_unit),
        .app_version = app_version};
    if (!core_.log_publisher.append_new_leadership_term(event)) return work;
    core_.on_term_event(event);
    core_.versions.on_term_appended(app_version, core_.published_position());
    complete_as_leader();
    return work + 1;
}

void Election::complete_as_leader() {
    const auto now = core_.now();
    core_.repeat_commit_position();
    core_.timers->set_current_time(now.cluster_time);
    core_.sessions.set_leadership(term().value(), core_.leader_id(),
                                  encode_ingress_endpoints(core_.members()));
    core_.sessions.on_new_leadership(now);
    if (core_.state() == ModuleState::suspended) {
        core_.toggle.accept_only_resume();
    } else {
        core_.toggle.release();
    }
    complete();
}

}  // namespace tern::cluster
