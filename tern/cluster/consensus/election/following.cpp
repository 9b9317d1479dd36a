// The states of a member that has found a leader (CON-6.11 to CON-6.15).

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/cluster/consensus/election/announcement_message.hpp"
#include "tern/cluster/consensus/election/election.hpp"
#include "tern/cluster/consensus/install/snapshot_sources.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

void Election::on_new_leadership_term(ClusterMember& leader,
                                      const msg::NewLeadershipTerm& message) {
    if (leader.id == closed_leader_id_) closed_leader_id_ = -1;
    const rules::Term leader_term(message.leadership_term_id);
    const bool is_in_ballot =
        state_ == ElectionState::follower_ballot || state_ == ElectionState::candidate_ballot;
    if (state_ == ElectionState::init || state_ == ElectionState::nominate || truncation_ ||
        (is_in_ballot && leader_term != core_.terms.candidate_term())) {
        return;
    }
    if (state_ != ElectionState::canvass && !is_in_ballot) {  // it leads or follows already
        if (leader_term > term()) {
            return restart(fmt::format("new leader detected: memberId={} leadershipTermId={}",
                                       leader.id, leader_term));
        }
        if (following_ && following_->leader.id == leader.id && leader_term == term()) {
            following_->heard_ns = core_.now_ns();
            core_.terms.on_commit_position(rules::Position(message.commit_position));
        }
        return;
    }
    const bool is_weakened =
        planted(Fault::older_leader_followed) ||
        (planted(Fault::own_term_forgotten) && leader_term >= core_.elections.voted_term());
    if (!core_.terms.may_follow(leader_term) && !is_weakened) {
        // Its followers would commit what a later leader may already have cut: it has to stand
        // anew.
        if (state_ == ElectionState::canvass) begin_nomination(0);
        return;
    }
    begin_following(leader, message);
}

void Election::on_commit_position(const msg::CommitPosition& message) {
    if (following_ && message.leader_member_id == following_->leader.id) {
        // In a later term, the same leader may have replaced entries that this member still has.
        // An Aeron leader names its previous term until it has replayed its log.
        const rules::Term sent_in(message.leadership_term_id);
        if (sent_in > term() || (sent_in < term() && !does_leader_replay_first())) return;
        following_->heard_ns = core_.now_ns();
        core_.terms.on_commit_position(rules::Position(message.log_position));
    } else if (rules::Term(message.leadership_term_id) > term() &&
               message.leader_member_id != core_.ctx.member_id && is_leading()) {
        restart(
            fmt::format("new leader detected due to commit position: memberId={} "
                        "leadershipTermId={}",
                        message.leader_member_id, message.leadership_term_id));
    }
}

bool Election::is_leader_silent() const {
    return core_.now_ns() - following_->heard_ns >= core_.ctx.leader_heartbeat_timeout_ns &&
           !planted(Fault::dead_leader_awaited);
}

/// A member does not vote while it joins a leader, and may not see the end of that leader's log.
/// The others would wait for its timeout (CON-26).
void Election::check_leader_gone() {
    const auto now_ns = core_.now_ns();
    const auto silent_from_ns =
        following_->heard_ns + core_.elections.tolerated_silence_ns(term(), now_ns);
    if (now_ns <= silent_from_ns || replay_ || !core_.may_apply() ||
        parts_.termination.is_pending() || planted(Fault::dead_leader_awaited))
        return;
    // It only confirms a suspicion, because a leader may wait for its disk during an election.
    const auto suspicion_ns = core_.ctx.suspicion_timeout_ns;
    if (suspicion_ns > 0 && now_ns - following_->heard_ns >= suspicion_ns &&
        core_.suspicions.count(term(), now_ns) > 0) {
        core_.suspicions.abandon(term());
    }
    const auto id = following_->leader.id;
    const bool is_port_closed = core_.links->unreachable_count(id) > following_->unreachable_count;
    if (!is_port_closed && following_->canvassed_ns <= silent_from_ns) return;
    const auto reason =
        fmt::format("the leader, member {}, is silent and {}", id,
                    is_port_closed ? "its consensus port is closed" : "another election has begun");
    core_.notify(reason + ", so this member stops joining it");
    closed_leader_id_ = is_port_closed ? id : -1;
    if (!is_port_closed) core_.elections.on_leader_doubted(term(), now_ns);
    begin_anew(reason);
}

bool Election::does_leader_replay_first() const {
    const auto* leader = core_.standing.peers().find(following_->leader.id);
    return (leader != nullptr && leader->replays_first()) ||
           planted(Fault::replay_before_term_stored);
}

rules::Position Election::leader_position() const {
    return std::max(following_->catchup_join_position.value_or(rules::Position(0)),
                    core_.terms.notified_commit_position());
}

void Election::on_recording_signal(const archive::RecordingSignal& signal) {
    if (following_ && following_->replication) following_->replication->on_signal(signal);
}

/// What the leader says of the term after this log's last one tells what is missing, or too much.
void Election::begin_following(ClusterMember& leader, const msg::NewLeadershipTerm& message) {
    check_log_can_continue();
    if (rules::Term(message.log_leadership_term_id) != log_.term) {
        // It has not answered for this log yet: ask.
        begin_canvass();
        core_.send(leader, canvass_position());
        return;
    }
    const auto announced = read_announcement(message);
    auto own = log_;
    if (planted(Fault::leaders_term_cut)) own.term = rules::Term(-1);
    if (const auto position = rules::truncation(announced, own);
        position && !planted(Fault::truncation_skipped)) {
        return begin_truncation(*position);
    }
    core_.terms.follow(announced.term, [&](rules::Term term) {
        if (!planted(Fault::followed_term_not_durable)) persist(term);
    });
    core_.terms.on_commit_position(rules::Position(message.commit_position));
    ballot_.reset();
    following_ = Following{.leader = leader,
                           .recording_id = message.leader_recording_id,
                           .session_id = message.log_session_id,
                           .is_startup = wire::is_true(message.is_startup),
                           .heard_ns = core_.now_ns(),
                           .canvassed_ns = core_.now_ns(),
                           .unreachable_count = core_.links->unreachable_count(leader.id),
                           .catchup_join_position = log_.position < announced.log_position
                                                        ? std::optional(announced.log_position)
                                                        : std::nullopt,
                           .step = rules::next_step(announced, log_)};
    core_.follow(leader.id);
    reported_ns_ = INT64_MIN;
    switch (following_->step.kind) {
        case rules::FollowStep::Kind::replay:
            return set_state(ElectionState::follower_replay);
        case rules::FollowStep::Kind::replicate:
            return set_state(ElectionState::follower_log_replication);
        case rules::FollowStep::Kind::ask_again:
            return begin_canvass();
        case rules::FollowStep::Kind::invalid:
            if (!core_.standing.is_voter()) {  // A power failure has left only a part of the log.
                throw DamagedData("the log ends before the last term that recording.log lists");
            }
            throw Error(
                fmt::format("invalid newLeadershipTerm - this.appendPosition={} < "
                            "termBaseLogPosition={} and nextLeadershipTermId=-1",
                            log_.position, message.term_base_log_position));
    }
}

/// Services load a snapshot only when they start, so a member that needs one has to restart.
void Election::check_log_can_continue() {
    const auto* leader = core_.standing.peers().first([&](const PeerStatus& peer) {
        return peer.has(status_flags::kElected) && peer.asked_ns >= begin_ns_ &&
               peer.identity == core_.standing.state().identity;
    });
    if (leader == nullptr || planted(Fault::snapshot_not_installed)) return;
    if (is_before_log_of(*leader, log_)) {
        core_.standing.set_pending(PendingInstall::snapshot);
        throw RestartNeeded(fmt::format(
            "its log ends at position {}, and the leader's begins at {}. It will copy a snapshot "
            "from the other members",
            log_.position, leader->log.start_position));
    }
    const rules::Position start_position(core_.log_extent.get().start_position);
    if (start_position > core_.commit_position() &&
        leader->testimony.office == rules::Office::leader) {
        throw DamagedData(fmt::format(
            "the log begins at position {}, but the services have only got as far as {}",
            start_position, core_.commit_position()));
    }
}

// --- cutting what no quorum had

/// Not below a snapshot, which only has what was committed; nor below what this member's services
/// have applied, which cannot take it back, but start again without it.
void Election::check_truncation(rules::Position position) const {
    const auto snapshots = core_.files.recording_log().latest_snapshots(core_.ctx.service_count);
    if (!snapshots.empty() && position.value() < snapshots.front().log_position) {
        throw fatal_error(fmt::format(
            "the leader's log has other entries from position {} on, but this member has a "
            "snapshot at {}: the other members have lost committed entries. This member may hold "
            "the only copy. Restore their directories, or continue from this member with "
            "cluster-tool recover --accept-loss",
            position, snapshots.front().log_position));
    }
    core_.save_committed_position();
    if (const auto committed = core_.standing.committed_position(); position < committed) {
        throw fatal_error(fmt::format(
            "the leader's log has other entries from position {} on, but this member knows that "
            "its own log is committed up to {}. The other members have lost committed entries, and "
            "nothing was truncated here. To keep this log, stop all members, run `tern "
            "cluster-tool {} recover --accept-loss`, and start the others with empty directories. "
            "To give it up, move this member's cluster and archive directories away",
            position, committed, core_.files.directory()));
    }
    if (position < core_.commit_position()) {
        throw fatal_error(
            fmt::format("the leader's log has other entries from position {} on, which this member "
                        "has applied up to {}: restart the member",
                        position, core_.commit_position()));
    }
}

void Election::begin_truncation(rules::Position position) {
    TERN_ASSERT(!leading_ && !core_.recording(),
                "only a follower's stopped recording is truncated");
    TERN_ASSERT(position < log_.position, "a truncation shortens the log");
    check_truncation(position);
    core_.errors.event(fmt::format(
        "Truncating Cluster Log - memberId={} this.logLeadershipTermId={} this.appendPosition={} "
        "newPosition={}",
        core_.ctx.member_id, log_.term, log_.position, position));
    core_.events.tell(ClusterEvent::truncate_log_entry, [&] {
        return fmt::format(
            "state={} logLeadershipTermId={} leadershipTermId={} candidateTermId={} "
            "commitPosition={} logPosition={} appendPosition={} oldPosition={} newPosition={}",
            to_string(state_), log_.term, term(), core_.terms.candidate_term(),
            core_.commit_position(), applied_, log_.position, log_.position, position);
    });
    begin_canvass();
    truncation_ = position;
    request_id_ = core_.archive->truncate_recording(core_.log_recording_id(), position.value());
}

int Election::truncate() {
    const auto outcome = core_.archive->take_outcome(request_id_);
    if (!outcome) return 0;
    request_id_ = -1;
    if (!outcome->ok()) throw archive_refusal("failed to truncate the log", *outcome);
    if (!planted(Fault::truncation_keeps_row))
        core_.files.recording_log().cut(truncation_->value());
    log_.position = *std::exchange(truncation_, std::nullopt);
    begin_canvass();
    next_due_ns_ = core_.now_ns();
    return 1;
}

// --- fetching terms that are over

int Election::follower_log_replication() {
    if (following_->replication == nullptr) {
        if (log_.position >= following_->step.stop) {
            end_replication();
            return 1;
        }
        // The term comes first, so that recording.log is right about every frame (CON-21.4).
        if (const auto& step = following_->step; step.base && core_.log_recording_id() != -1) {
            record_term({step.term, *step.base, std::nullopt}, core_.cluster_time());
            log_.term = std::max(log_.term, step.term);
        }
        following_->replication =
            std::make_unique<LogReplication>(core_, following_->leader, following_->recording_id,
                                             log_.position.value(), following_->step.stop.value());
        return 1;
    }
    const bool has_ended = following_->replication->poll();
    if (following_->replication->position() != kNullPosition && core_.log_recording_id() == -1) {
        // A log without a row is not found again: the row comes before anybody counts the log.
        core_.use_log_recording(following_->replication->recording_id());
        record_term({following_->step.term, following_->step.base.value_or(rules::Position(0)),
                     std::nullopt},
                    core_.cluster_time());
    }
    if (const rules::Position copied(following_->replication->position()); copied > log_.position) {
        log_.position = copied;
        reported_ns_ = INT64_MIN;
    }
    const int reported = report_append_position();
    if (has_ended &&
        (!does_leader_replay_first() || core_.terms.notified_commit_position() >= log_.position)) {
        end_replication();
        return 1;
    }
    if (!is_leader_silent()) return reported;
    if (has_ended) throw TimeoutError("timeout awaiting commit position");
    // Archives wait for each other far longer, and the next leader may need this member's vote.
    restart("leader heartbeat timeout");
    return 1;
}

/// One that ended early leaves its term open: the leader says again what is missing.
void Election::end_replication() {
    core_.events.tell(ClusterEvent::replication_ended, [&] {
        return fmt::format(
            "purpose=ELECTION channel={} srcRecordingId={} dstRecordingId={} position={} "
            "hasSynced={}",
            following_->leader.endpoints.archive, following_->recording_id,
            core_.log_recording_id(), log_.position, log_.position >= following_->step.stop);
    });
    following_->replication.reset();
    const auto& step = following_->step;
    record_term({step.term, step.base.value_or(initial_term_base_),
                 log_.position >= step.stop ? std::optional(step.stop) : std::nullopt},
                core_.cluster_time());
    log_.term = std::max(log_.term, step.term);
    // This member's first recording is not in the plan, which it needs should it come to lead.
    if (!plan_.log && core_.log_recording_id() != -1)
        return begin_anew("the first recording of the log was created");
    begin_canvass();
}

// --- applying what is there

/// When it has grown, and now and then.
int Election::report_append_position() {
    const bool is_busy = replay_ != nullptr || core_.state() == ModuleState::snapshot;
    const auto flags = (is_busy ? append_flags::kBusy : 0) |
                       (stored_term_ == term() ? append_flags::kTermStored : 0);
    const auto now_ns = core_.now_ns();
    if (reported_ns_ != INT64_MIN &&
        now_ns - reported_ns_ < core_.ctx.leader_heartbeat_interval_ns) {
        return 0;
    }
    const bool is_sent = core_.send(
        following_->leader,
        msg::AppendPosition{.leadership_term_id = term().value(),
                            .log_position = log_.position.value(),
                            .follower_member_id = core_.ctx.member_id,
                            .flags = static_cast<std::uint8_t>(flags | append_flags::kNative)});
    if (is_sent) reported_ns_ = now_ns;
    return is_sent ? 1 : 0;
}

int Election::follower_replay() {
    if (replay_ == nullptr) {
        if (log_.position > rules::Position(0) && core_.log_recording_id() != -1 &&
            !does_leader_replay_first()) {
            store_term(log_.position);  // Unless the log already has the term, it ends at its base.
            report_append_position();
        }
        if (planted(Fault::follower_skips_replay)) applied_ = log_.position;
        if (applied_ >= log_.position) {
            set_state(!following_->catchup_join_position ? ElectionState::follower_log_init
                                                         : ElectionState::follower_catchup_init);
            return 1;
        }
        const auto limit = planted(Fault::replay_beyond_commit)
                               ? log_.position
                               : std::min(log_.position, core_.terms.notified_commit_position());
        if (limit <= applied_) {  // what is beyond may still be cut
            if (is_leader_silent()) {
                begin_canvass();
                return 1;
            }
            return report_append_position();
        }
        // The services' acks come first.
        if (core_.state() == ModuleState::snapshot) return report_append_position();
        replay_ = std::make_unique<LogReplay>(core_, parts_.reader, applied_, limit);
    }
    const auto position = replay_->position();
    const int reported = report_append_position();
    if (!replay_->poll()) return replay_->position() > position ? 1 : reported;
    applied_ = replay_->committed_position();
    replay_.reset();
    return 1;
}

// --- joining the leader's log

int Election::follower_catchup_init() {
    if (core_.state() == ModuleState::snapshot) return report_append_position();
    if (core_.follower_log() == nullptr) {
        core_.open_follower_log(following_->session_id);
        core_.follower_log()->listen_for_catchup();
    }
    core_.follower_log()->poll(core_.now_ns(), core_.errors);
    const auto endpoint = core_.follower_log()->catchup_endpoint();
    const bool is_sent = core_.follower_log()->is_catchup_ready() && !endpoint.empty() &&
                         core_.send(following_->leader,
                                    msg::CatchupPosition{.leadership_term_id = term().value(),
                                                         .log_position = applied_.value(),
                                                         .follower_member_id = core_.ctx.member_id,
                                                         .catchup_endpoint = endpoint});
    if (!is_sent) {
        check_deadline("the sending of the catchup position");
        return 0;
    }
    set_state(ElectionState::follower_catchup_await);
    return 1;
}

/// A leader that stops gracefully ends its log. That is no error, and nobody need wait for it.
bool Election::restart_if_log_has_ended() {
    const auto* image = core_.follower_log()->image();
    if (image == nullptr || image->end_of_stream_position() == INT64_MAX) return false;
    closed_leader_id_ = following_->leader.id;
    begin_anew("the leader has closed its log");
    return true;
}

/// Archive and services join the log where this member stands. The term's row is written before
/// anything of the log is reported: what a leader counts must outlive this member's end.
bool Election::join_follower_log() {
    auto& log = *core_.follower_log();
    log.poll(core_.now_ns(), core_.errors);
    if (restart_if_log_has_ended()) return false;
    const auto* image = log.image();
    if (image == nullptr) {
        check_deadline("the leader's log");
        return false;
    }
    if (!core_.recording()) {
        if (image->join_position() >
            applied_.value()) {  // the leader goes on with the others: catch up
            begin_anew("the live log has advanced");
            return false;
        }
        if (image->join_position() < applied_.value()) {
            throw Error(fmt::format("{} - joinPosition={} is not logPosition={}", to_string(state_),
                                    image->join_position(), applied_),
                        kGenericError, Severity::warn);
        }
        begin_recording(log.channel(), log.session_id(), archive::SourceLocation::remote);
    }
    if (!is_joining_) {
        if (!core_.recording()->poll()) {
            check_deadline("the recording of the leader's log");
            return false;
        }
        is_joining_ = true;
        core_.use_log_recording(core_.recording()->recording_id());
        if (!planted(Fault::catchup_without_row)) store_term(applied_);
        begin_join(log.channel(), log.session_id(), following_->is_startup);
    }
    if (!core_.join.poll()) return false;
    parts_.follower.emplace(core_, parts_.reader);
    return true;
}

int Election::follower_catchup_await() {
    if (!join_follower_log()) return 0;
    set_state(ElectionState::follower_catchup);
    return 1;
}

/// Of the log that was joined. Its recording ends with its image.
rules::Position Election::recorded_position() const {
    if (const auto position = core_.append_position()) return *position;
    throw Error(fmt::format("unexpected recording stop during catchup: position={}",
                            core_.commit_position()),
                kGenericError, Severity::warn);
}

/// A leader that hears of a position near its own stops the replay, which ends an image that has no
/// other source: it hears of none before the live log can arrive (CON-7.5).
int Election::follower_catchup() {
    if (restart_if_log_has_ended()) return 1;
    auto& log = *core_.follower_log();
    const auto append = recorded_position();
    const auto target = leader_position();
    const bool is_near =
        target.value() - append.value() <= near_live_window(log.image()->term_buffer_length());
    if (is_near) log.listen_live();
    log.poll(core_.now_ns(), core_.errors);
    const bool is_live = log.is_live() || planted(Fault::catchup_ends_before_live);
    int work = parts_.follower->apply();
    if (is_live || !is_near) {
        work +=
            parts_.follower->report(term(), append, append_flags::kCatchup | append_flags::kJoined);
    }
    if (append > log_.position || core_.state() == ModuleState::snapshot) {
        log_.position = std::max(append, log_.position);
        state_entry_ns_ = core_.now_ns();  // it gets on
    }
    check_deadline("progress of the catchup");
    if (log.is_catching_up() || !is_live) return work;
    // The live log has taken over. The target stays put, because a member whose disk is slower than
    // the quorum's is always a little behind.
    auto& last_target = following_->last_catchup_target;
    if (!last_target || planted(Fault::catchup_chases_leader)) last_target = target;
    if (core_.commit_position() < *last_target || core_.state() == ModuleState::snapshot)
        return work;
    log_.position = applied_ = core_.commit_position();
    set_state(ElectionState::follower_log_init);
    return 1;
}

int Election::follower_log_init() {
    if (core_.follower_log() != nullptr) {
        set_state(ElectionState::follower_ready);
        return 1;
    }
    if (core_.state() == ModuleState::snapshot) return report_append_position();
    core_.open_follower_log(following_->session_id);
    core_.follower_log()->listen_live();
    set_state(ElectionState::follower_log_await);
    return 1;
}

int Election::follower_log_await() {
    if (!join_follower_log()) return 0;
    set_state(ElectionState::follower_ready);
    return 1;
}

int Election::follower_ready() {
    if (restart_if_log_has_ended()) return 1;
    if (parts_.follower->report(term(), recorded_position(), append_flags::kJoined) == 0) {
        check_deadline("the sending of AppendPosition to the leader");
        return 0;
    }
    parts_.follower->on_leader_heard();
    complete();
    return 1;
}

}  // namespace tern::cluster
