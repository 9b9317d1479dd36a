#include "tern/cluster/consensus/roles/follower.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

namespace {
/// How long the live log must have no active transport before the follower gives it up. The count
/// can be zero for a moment, as Aeron's driver updates it only with each status message.
constexpr std::int64_t kInactiveLogTimeoutNs = 300 * kNanosPerMilli;
}  // namespace

Follower::Follower(ModuleCore& core, LogReader& reader)
    : core_(core),
      consumer_(core, reader, *this),
      unreachable_count_(core.links->unreachable_count(core.leader_id())) {
    consumer_.begin(*core_.follower_log()->image());
}

rules::Position Follower::committed_position() const {
    const auto recorded = core_.append_position().value_or(recorded_position_);
    if (planted(Fault::follower_applies_uncommitted)) return recorded;
    return std::min(core_.terms.notified_commit_position(), recorded);
}

rules::Position Follower::reachable_position() const {
    if (core_.follower_log()->image()->is_closed()) return core_.commit_position();
    return std::max(core_.commit_position(),
                    std::min(core_.terms.notified_commit_position(), recorded_position_));
}

void Follower::on_leader_recorded(rules::Position position) {
    if (position <= leader_recorded_) return;
    leader_recorded_ = position;
    leader_recorded_ns_ = core_.now_ns();
}

/// An older announcement may come from a leader that has lost its disk since.
void Follower::commit_early() {
    const auto committed = std::min(leader_recorded_, recorded_position_);
    if (committed > core_.terms.notified_commit_position() && core_.standing.is_voter() &&
        !core_.is_learner() &&
        core_.now_ns() - leader_recorded_ns_ < core_.ctx.leader_heartbeat_interval_ns)
        core_.terms.on_commit_position(committed);
}

int Follower::work() {
    recorded_position_ = core_.append_position().value_or(recorded_position_);
    commit_early();
    const int applied = apply();
    if (core_.state() == ModuleState::snapshot) {
        is_behind_for_snapshot_ = core_.snapshot_action().is_delegated;
    } else if (recorded_position_ >= core_.terms.notified_commit_position()) {
        is_behind_for_snapshot_ = false;
    }
    if (const auto& images = core_.ctx.unread_images) {
        const std::int64_t log_id = core_.follower_log()->image()->correlation_id();
        const bool is_paused = core_.state() == ModuleState::snapshot && is_behind_for_snapshot_ &&
                               !planted(Fault::paused_reader_stops_log);
        images->set_paused(is_paused ? log_id : kNullValue);
        images->set_log(log_id);
    }
    look_for_end();
    // The slow tick has to judge these signs of a failed leader without delay.
    if (const auto& clock = core_.platform.clock;
        !clock.is_between_ticks() &&
        (leader_silence_ns() > 3 * core_.ctx.leader_heartbeat_interval_ns / 2 ||
         core_.links->unreachable_count(core_.leader_id()) > unreachable_count_))
        clock.note_activity();
    return applied + report();
}

int Follower::report() {
    const auto position = core_.append_position();
    return position ? report(core_.term(), *position, append_flags::kJoined) : 0;
}

int Follower::report(rules::Term term, rules::Position position, std::uint8_t flags) {
    const auto* leader = find_member(core_.members(), core_.leader_id());
    if (leader == nullptr) return 0;
    if (core_.state() == ModuleState::snapshot) flags |= append_flags::kBusy;
    const auto now_ns = core_.now_ns();
    const auto configuration = core_.standing.configuration().id;
    const bool is_due = now_ns - reported_ns_ >= core_.ctx.leader_heartbeat_interval_ns ||
                        reported_ns_ < core_.heartbeat_advanced_ns() ||
                        configuration != reported_configuration_;
    if (position <= reported_position_ && flags == reported_flags_ && !is_due) {
        core_.platform.clock.wake_by(reported_ns_ + core_.ctx.leader_heartbeat_interval_ns);
        return 0;
    }
    const bool is_sent = core_.send(
        *leader,
        msg::AppendPosition{.leadership_term_id = term.value(),
                            .log_position = position.value(),
                            .follower_member_id = core_.ctx.member_id,
                            .flags = static_cast<std::uint8_t>(flags | append_flags::kNative)});
    if (!is_sent) return 0;
    reported_position_ = position;
    reported_flags_ = flags;
    reported_configuration_ = configuration;
    reported_ns_ = now_ns;
    return 1;
}

/// A leader that closes tells the end of its log: whoever has all of it need not wait.
void Follower::look_for_end() {
    if (!core_.may_apply()) return;
    const auto& image = *core_.follower_log()->image();
    const auto position = core_.append_position();
    const bool is_over = position && image.end_of_stream_position() <= position->value();
    if (position && !is_over && !image.is_closed()) return;
    const bool has_closed = image.end_of_stream_position() != INT64_MAX;
    core_.enter_election(fmt::format("log recording stopped: eos={}", has_closed),
                         has_closed ? core_.leader_id() : -1, is_behind_for_snapshot_);
}

void Follower::check_leader() {
    const bool is_late = leader_silence_ns() >= core_.ctx.leader_heartbeat_timeout_ns;
    if (core_.may_apply() && is_late && !core_.is_in_snapshot_grace()) {
        core_.enter_election("leader heartbeat timeout");
    }
    if (!planted(Fault::overrun_follower_waits)) check_live_log();
}

/// Silence during a pause of this member's own says nothing about the leader.
bool Follower::suspects_leader() {
    const auto now_ns = core_.now_ns();
    const auto timeout_ns = core_.ctx.suspicion_timeout_ns;
    const bool has_paused = now_ns - std::exchange(checked_ns_, now_ns) > timeout_ns / 2;
    if (timeout_ns > 0) core_.platform.clock.wake_by(now_ns + timeout_ns / 4);
    if (has_paused || !core_.may_apply() || core_.is_in_snapshot_grace()) listening_ns_ = now_ns;
    const auto committed = core_.terms.notified_commit_position();
    if (std::exchange(checked_commit_, committed) != committed || recorded_position_ <= committed)
        committing_ns_ = now_ns;
    // A dying disk first stops the leader's commits, and then its thread. Both periods count.
    const bool has_missed_heartbeat =
        leader_silence_ns() >= 2 * core_.ctx.leader_heartbeat_interval_ns;
    const auto working_ns = std::min(leader_heard_ns_, committing_ns_);
    return timeout_ns > 0 && has_missed_heartbeat &&
           now_ns - std::max(working_ns, listening_ns_) >= timeout_ns &&
           !planted(Fault::silent_leader_unsuspected);
}

/// Returns a clause, or nothing.
std::string Follower::evidence_against_leader() {
    const auto id = core_.leader_id();
    auto& suspicions = core_.suspicions;
    if (suspicions.has_resigned(id, core_.term()))
        return fmt::format("the leader, member {}, has resigned", id);
    if (suspects_leader()) {
        suspicions.abandon(core_.term());
        if (suspicions.count(core_.term(), core_.now_ns()) + (core_.is_learner() ? 0 : 1) >=
            core_.standing.peers().quorum()) {
            return fmt::format("a quorum no longer hears the leader, member {}", id);
        }
    }
    // If the leader has ended its log, the election starts when all of it is recorded.
    if (core_.links->unreachable_count(id) <= unreachable_count_ ||
        core_.follower_log()->image()->end_of_stream_position() != INT64_MAX ||
        planted(Fault::closed_leader_port_ignored))
        return {};
    return fmt::format("the consensus port of the leader, member {}, is closed", id);
}

/// The evidence can mislead: a firewall reports closed ports too. A leader that is alive answers
/// the canvass, and this member follows it again.
void Follower::check_leader_gone() {
    const auto reason = evidence_against_leader();
    if (reason.empty() || !core_.may_apply() || core_.is_election_due()) return;
    core_.notify(reason + ", so this member starts an election");
    core_.enter_election(reason, core_.leader_id());
}

/// The leader sends at the pace of its fastest follower, and may leave this one further behind than
/// it can retransmit. An election then leads to a catchup in the same term. It waits until the
/// services have applied what did arrive, because they could not join the catchup any earlier.
void Follower::check_live_log() {
    const bool is_behind = recorded_position_ < core_.terms.notified_commit_position();
    if (!is_behind || core_.follower_log()->image()->active_transport_count() > 0) {
        log_inactive_since_ns_.reset();
        return;
    }
    if (!log_inactive_since_ns_) log_inactive_since_ns_ = core_.now_ns();
    const bool is_lost = core_.now_ns() - *log_inactive_since_ns_ >= kInactiveLogTimeoutNs;
    if (!is_lost || !core_.may_apply() || !consumer_.is_idle()) return;
    core_.enter_election(
        fmt::format(
            "this member fell behind the live log at position {} and will catch up from the "
            "leader's "
            "archive. If this happens often, check the speed of its services, disk and network",
            recorded_position_),
        -1, is_behind_for_snapshot_);
}

}  // namespace tern::cluster
