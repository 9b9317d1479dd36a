// The states of a member that has won its ballot (CON-6.10).

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/election/announcement_message.hpp"
#include "tern/cluster/consensus/election/election.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

void Election::begin_leading() {
    core_.terms.lead();
    core_.leader_member_id = core_.ctx.member_id;
    core_.set_role(Role::leader);
    count_votes();
    ballot_.reset();
    begin_leader_log();
    core_.termination.reset();  // an earlier leader's request no longer applies
    // A follower retries a fetch after the longer of these timeouts; it gets two attempts.
    const auto heartbeat_ns = core_.ctx.leader_heartbeat_timeout_ns;
    leading_ = Leading{{core_.ctx.member_id, heartbeat_ns,
                        2 * std::max(heartbeat_ns, core_.ctx.archive.message_timeout_ns)}};
    set_state(ElectionState::leader_log_replication,
              core_.is_single_member() ? "single-node cluster leader" : "quorum leader");
}

void Election::count_votes() {
    for (auto& member : core_.members) {
        member.progress = {};
        if (ballot_ && ballot_->has_granted(index_of(member))) {
            member.progress.on_log_end(rules::Position(member.log_position),
                                       match_limit(member.leadership_term_id));
        }
    }
    auto& own = core_.own_member();
    own.update_position(term_id(), append_position_, core_.now_ns());
    own.progress.on_report({.position = log_end().position, .is_of_leaders_term = true});
}

rules::Position Election::match_limit(std::int64_t log_term_id) const {
    if (planted(Fault::vote_counts_whole)) return rules::Position(INT64_MAX);
    const auto next_base =
        log_term_id < log_leadership_term_id_ ? core_.base_of_term(log_term_id + 1) : kNullPosition;
    return rules::match_limit(
        rules::Term(log_term_id), core_.terms.term(), log_end().term,
        next_base == kNullPosition ? std::nullopt : std::optional(rules::Position(next_base)));
}

bool Election::is_leading() const noexcept {
    return state_ == ElectionState::leader_log_replication ||
           state_ == ElectionState::leader_replay || state_ == ElectionState::leader_init ||
           state_ == ElectionState::leader_ready;
}

void Election::begin_leader_log() {
    std::vector<std::string> followers;
    for (const auto& member : core_.members) {
        if (member.id != core_.ctx.member_id) followers.push_back(member.endpoints.log);
    }
    core_.leader_log.emplace(
        *core_.aeron, core_.ctx.log_stream_id,
        LeaderLogChannel{.log_channel = core_.ctx.log_channel,
                         .own_log_endpoint = core_.own_member().endpoints.log,
                         .is_log_control_enabled = core_.ctx.is_log_control_enabled,
                         .is_single_member = core_.is_single_member(),
                         .log = plan_.log,
                         .position = append_position_},
        followers);
}

std::int64_t Election::counted_quorum() const {
    if (planted(Fault::tail_told_as_committed)) return append_position_;
    return std::min(append_position_, quorum_position(core_.members, core_.now_ns(),
                                                      core_.ctx.leader_heartbeat_timeout_ns));
}

/// To a member whose log ends in `log_term_id`: what comes after that in the log of this leader.
msg::NewLeadershipTerm Election::announcement(std::int64_t log_term_id) const {
    auto message = make_announcement(core_, log_term_id,
                                     {.term_base = append_position_,
                                      .log_position = append_position_,
                                      .commit_position = counted_quorum()});
    if (planted(Fault::leaders_term_cut) && log_term_id == term_id()) {
        message.next_leadership_term_id = log_term_id;
        message.next_term_base_log_position = append_position_;
    }
    return message;
}

/// Not before the log's session is known, which followers ask for.
void Election::answer(const ClusterMember& member, std::int64_t log_term_id) {
    if (core_.leader_log->publication() == nullptr) return;
    // This log cannot show where that member's log went astray, so the member needs a snapshot.
    if (core_.log_extent.begins_after(log_term_id)) return;
    core_.send(member, announcement(log_term_id));
}

/// Who leads, and what a quorum has: now and then, and when there is news.
int Election::announce() {
    if (core_.is_single_member()) return 0;
    core_.leader_log->poll_destinations(core_.now_ns(), core_.errors);
    const bool is_time = is_due(core_.ctx.leader_heartbeat_interval_ns);
    if (is_time) core_.broadcast(announcement(log_leadership_term_id_));
    const auto quorum = std::max(counted_quorum(), leading_->announced_commit_position);
    if (!is_time && quorum == leading_->announced_commit_position) return 0;
    leading_->announced_commit_position = quorum;
    core_.broadcast(msg::CommitPosition{.leadership_term_id = term_id(),
                                        .log_position = quorum,
                                        .leader_member_id = core_.ctx.member_id});
    return 1;
}

bool Election::is_replication_stalled() {
    return leading_->stall.is_stalled({.now_ns = core_.now_ns(),
                                       .quorum_position = counted_quorum(),
                                       .log_position = append_position_},
                                      core_.members);
}

int Election::leader_log_replication() {
    if (!core_.leader_log->poll()) return 0;
    auto& own = core_.own_member();
    own.update_position(term_id(), append_position_, core_.now_ns());
    const int announced = announce();
    if (is_replication_stalled()) {
        core_.stand_aside();
        restart(
            "the leader steps down: its followers respond, but cannot fetch its log. Check the MTU "
            "of its network path and its archive");
        return 1;
    }
    if (counted_quorum() < append_position_) return announced;
    core_.log_publisher.connect(*core_.leader_log->publication());
    set_state(ElectionState::leader_replay);
    return 1;
}

int Election::leader_replay() {
    core_.own_member().update_position(term_id(), append_position_, core_.now_ns());
    const int announced = announce();
    if (replay_ == nullptr) {
        if (planted(Fault::leader_skips_replay)) log_position_ = append_position_;
        if (log_position_ >= append_position_) {
            set_state(ElectionState::leader_init);
            return 1;
        }
        if (core_.state == ModuleState::snapshot)
            return announced;  // the services' acks come first
        replay_ =
            std::make_unique<LogReplay>(core_, parts_.reader, log_position_, append_position_);
    }
    const auto position = replay_->position();
    if (!replay_->poll()) return replay_->position() > position ? 1 : announced;
    replay_.reset();
    log_position_ = append_position_;
    set_state(ElectionState::leader_init);
    return 1;
}

int Election::leader_init() {
    core_.own_member().update_position(term_id(), append_position_, core_.now_ns());
    const int announced = announce();
    if (core_.state == ModuleState::snapshot) return announced;
    const auto& log = *core_.leader_log;
    if (!core_.recording) {
        core_.set_leadership_term_id(term_id());
        const auto* term = core_.files.recording_log().find_last_term();
        core_.recording.emplace(*core_.aeron, *core_.archive);
        core_.recording->begin(
            {.channel = with_cluster_alias(log.recording_channel(), core_.ctx.cluster_id),
             .stream_id = core_.ctx.log_stream_id,
             .session_id = log.publication()->session_id(),
             .source = archive::SourceLocation::local,
             .recording_id = term == nullptr ? core_.log_recording_id : term->recording_id,
             .position = log_position_});
        return 1;
    }
    if (!is_joining_) {
        if (!core_.recording->poll()) {
            check_deadline("the recording of the log");
            return announced;
        }
        is_joining_ = true;
        core_.log_recording_id = core_.recording->recording_id();
        core_.join.begin({.log_position = log_position_,
                          .max_log_position = INT64_MAX,
                          .member_id = core_.ctx.member_id,
                          .log_session_id = log.publication()->session_id(),
                          .log_stream_id = core_.ctx.log_stream_id,
                          .is_startup = wire::BooleanType::no,
                          .role = static_cast<std::int32_t>(Role::leader),
                          .is_standby = wire::BooleanType::no,
                          .log_channel = {}},
                         leader_services_channel(log.recording_channel()));
    }
    if (!core_.join.poll()) return announced;
    if (planted(Fault::row_before_anybody_joined)) write_row();
    auto& own = core_.own_member().progress;
    own.on_report({.position = own.match(), .is_of_leaders_term = true, .has_term_entry = true});
    set_state(ElectionState::leader_ready);
    return 1;
}

/// From here on this member's log outranks those that end in earlier terms.
void Election::write_row() {
    core_.files.recording_log().ensure_coherent(
        core_.log_recording_id, initial_log_leadership_term_id_, initial_term_base_log_position_,
        term_id(), log_position_, kNullPosition, core_.cluster_time());
    log_leadership_term_id_ = term_id();
}

/// The term's row is written when a quorum has joined, right before the term's first entry.
int Election::leader_ready() {
    const int work = core_.update_leader_position() + announce();
    if (!has_joined_quorum(core_.members, log_position_, core_.now_ns(),
                           core_.ctx.leader_heartbeat_timeout_ns) &&
        !planted(Fault::first_entry_unproved)) {
        return work;
    }
    if (log_leadership_term_id_ < term_id()) write_row();
    const auto appended = core_.log_publisher.append_new_leadership_term(
        {.leadership_term_id = term_id(),
         .timestamp = core_.cluster_time(),
         .term_base_log_position = log_position_,
         .leader_member_id = core_.ctx.member_id,
         .log_session_id = core_.leader_log->publication()->session_id(),
         .time_unit = to_wire(core_.ctx.time_unit),
         .app_version = core_.ctx.app_version});
    if (!appended) return work;
    complete_as_leader();
    return work + 1;
}

void Election::complete_as_leader() {
    const auto now = core_.now();
    core_.time_of_last_log_update_ns = now.monotonic_ns - core_.ctx.leader_heartbeat_interval_ns;
    core_.timers->set_current_time(now.cluster_time);
    core_.sessions.set_leadership(term_id(), core_.leader_member_id,
                                  encode_ingress_endpoints(core_.members));
    core_.sessions.on_new_leadership(now);
    // While the cluster is suspended, NEUTRAL would accept a request that then blocks RESUME.
    core_.set_control_toggle(core_.state == ModuleState::suspended ? ControlToggle::suspend
                                                                   : ControlToggle::neutral);
    complete();
}

}  // namespace tern::cluster
