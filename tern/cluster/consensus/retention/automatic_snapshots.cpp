#include "tern/cluster/consensus/retention/automatic_snapshots.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/condition/peer_condition.hpp"
#include "tern/cluster/consensus/retention/delegation_flags.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"

namespace tern::cluster {
namespace {

/// After this many failed delegations in a row, all members take the snapshot.
constexpr std::size_t kMaxFailedDelegations = 2;
/// Without a member to spare, the leader waits for this multiple of the length or the interval.
constexpr std::int64_t kWaitForTakerFactor = 2;
/// A member that is busy for longer is no longer waited for.
constexpr std::int64_t kLongestBusyNs = 600 * kNanosPerSecond;
/// At the default scrub rate, this is enough for the digest of 56 GiB.
constexpr std::int64_t kLongestComparisonNs = 3600 * kNanosPerSecond;
/// A member that has not reported for this many heartbeat intervals may have stopped.
constexpr std::int64_t kFreshReportIntervals = 3;

}  // namespace

/// A snapshot of all members goes through the toggle, so that it takes turns with operators.
void AutomaticSnapshots::poll(const ClusterNow& now) {
    if (!schedule_.is_on() || replica_.state() != ModuleState::active ||
        snapshots_.awaits_checkpoint())
        return;
    const auto now_ns = now.monotonic_ns;
    const SnapshotSchedule::Point here{replica_.commit_position(), now.epoch_ms * kNanosPerMilli};
    if (const auto& action = replica_.snapshot_action();
        std::exchange(seen_action_, action.position) != action.position) {
        schedule_.on_snapshot({action.position, here.epoch_ns}, now_ns - action.begin_ns, now_ns);
        failures_ = 0;
    }
    const bool is_on_one = replica_.ctx.is_snapshot_on_follower;
    if ((is_on_one || delegation_) && is_in_progress(now_ns)) return;
    if (delegation_) end_delegation(now_ns);
    const auto last = last_snapshot();
    const bool is_needed = would_free_space(last);
    if ((!is_needed && !schedule_.is_due(last, here, now_ns)) || !space_.can_take_snapshot())
        return due_since_ns_.reset();
    if (!due_since_ns_) due_since_ns_ = now_ns;
    if (replica_.counters.at(ModuleCounter::control_toggle).get() !=
        std::to_underlying(ControlToggle::neutral))
        return;
    // A comparison takes too long for a member that is short of space.
    if (may_delegate() && (is_on_one || (!is_needed && suits_all_followers()))) {
        if (const auto taker_id = choose_taker()) return delegate(*taker_id, now);
        if (now_ns < *due_since_ns_ + replica_.ctx.leader_heartbeat_timeout_ns ||
            (!is_needed && !schedule_.is_due(last, here, now_ns, kWaitForTakerFactor))) {
            return;
        }
        replica_.notify("all members take this snapshot, because no follower can be spared for it");
    }
    replica_.toggle.request(ControlToggle::snapshot);
}

SnapshotSchedule::Point AutomaticSnapshots::last_snapshot() const {
    const auto& log = replica_.files.recording_log();
    const auto snapshots = log.latest_snapshots(replica_.ctx.service_count);
    const auto& last = snapshots.empty() ? log.entries().front() : snapshots.front();
    const auto unit_ns = nanos_per(replica_.ctx.time_unit);
    return {rules::Position(snapshots.empty() ? 0 : last.log_position),
            std::clamp<std::int64_t>(last.timestamp, 0, INT64_MAX / unit_ns) * unit_ns};
}

/// Whether a snapshot now would let a member that is short of space purge a worthwhile part of its
/// log.
bool AutomaticSnapshots::would_free_space(SnapshotSchedule::Point last) const {
    const auto growth =
        replica_.commit_position().value() - std::max(last.position, seen_action_).value();
    if (replica_.ctx.retained_snapshots <= 0 || growth < space_.margin() + space_.snapshot_length ||
        planted(Fault::nothing_deleted_early))
        return false;
    const auto fresh_ns = replica_.now_ns() - replica_.ctx.leader_heartbeat_timeout_ns;
    const auto needs_it = [&](const PeerStatus& peer) {
        return peer.is_short_of_space && peer.asked_ns >= fresh_ns &&
               peer.testimony.office == rules::Office::follower;
    };
    return (space_.is_short() || standing_.peers().count(needs_it) > 0) &&
           !standing_.is_cluster_mixed();
}

/// A member that runs Aeron would not copy the snapshot. One whose state differs must not be
/// copied. A running store builds each checkpoint on its own last one, and pauses nobody.
bool AutomaticSnapshots::may_delegate() const {
    const auto voters = replica_.voters().size();
    const bool have_diverged = replica_.counters.at(ModuleCounter::snapshot_comparison).get() ==
                               std::to_underlying(ComparisonResult::different);
    return replica_.members().size() > quorum_threshold(voters) &&
           failures_ < kMaxFailedDelegations && !standing_.is_cluster_mixed() && !have_diverged &&
           !StoreDirectory::any_exists(replica_.platform.storage, replica_.files.directory());
}

/// Until a snapshot has been measured, the log's length stands for the state's.
bool AutomaticSnapshots::suits_all_followers() const {
    const auto measured = space_.snapshot_length;
    const auto length = measured > 0 ? measured : replica_.commit_position().value();
    const auto least = replica_.ctx.background_snapshot_length;
    const auto& peers = standing_.peers();
    if (!replica_.ctx.is_saving_read_only && !replica_.versions.are_snapshots_canonical())
        return false;
    return least > 0 && length >= least && peers.other_voter_count() >= peers.quorum() &&
           std::ranges::all_of(peers.all(), [](const Peer& peer) {
               return !peer.status || peer.status->records_during_snapshot;
           });
}

/// A follower that has restarted since the delegation is not waited for.
bool AutomaticSnapshots::awaits_digest() const {
    if (!delegation_ || delegation_->taker_id != kAllFollowers) return false;
    const auto position = delegation_->point.position.value();
    const auto fresh_ns = replica_.now_ns() - replica_.ctx.leader_heartbeat_timeout_ns;
    return standing_.peers().count([&](const PeerStatus& peer) {
        return peer.asked_ns >= fresh_ns && peer.known_since_ns <= delegation_->begin_ns &&
               condition_of(peer).may(rules::Permission::supply) && !peer.snapshot.empty() &&
               peer.snapshot.front().log_position == position && peer.digest.position < position;
    }) > 0 &&
           replica_.now_ns() < delegation_->begin_ns + kLongestComparisonNs &&
           !would_free_space(delegation_->point);
}

bool AutomaticSnapshots::is_in_progress(std::int64_t now_ns) {
    const auto timeout_ns = replica_.ctx.leader_heartbeat_timeout_ns;
    const bool is_busy = std::ranges::any_of(replica_.members(), [&](const ClusterMember& member) {
        return member.is_busy && member.is_active(now_ns, timeout_ns);
    });
    (is_busy ? busy_ns_ : idle_ns_) = now_ns;
    if (delegation_ && replica_.latest_snapshot_position() >= delegation_->point.position.value()) {
        progress_ns_.reset();
        return false;
    }
    const bool is_uncommitted =
        delegation_ && replica_.commit_position() < delegation_->point.position;
    if (is_uncommitted || fetch_.is_copying() || awaits_digest() ||
        (is_busy && now_ns < idle_ns_ + kLongestBusyNs)) {
        progress_ns_ = now_ns;
    }
    // The taker's snapshot shows only in its next status reply.
    const auto report_ns = kFreshReportIntervals * replica_.ctx.leader_heartbeat_interval_ns;
    return progress_ns_ && now_ns < *progress_ns_ + (delegation_ ? timeout_ns : 0) + report_ns;
}

/// The cluster has no member to spare while the taker is busy, so that counts as the pause.
void AutomaticSnapshots::end_delegation(std::int64_t now_ns) {
    const auto [taker_id, point, begin_ns] = *std::exchange(delegation_, std::nullopt);
    if (replica_.latest_snapshot_position() >= point.position.value()) {
        schedule_.on_snapshot(point, std::max<std::int64_t>(busy_ns_ - begin_ns, 0), now_ns);
        failures_ = 0;
        return;
    }
    if (taker_id == kAllFollowers) {
        failures_ = kMaxFailedDelegations;
        return replica_.notify(fmt::format(
            "no quorum has confirmed the snapshot at position {}, so all members take the next one",
            point.position));
    }
    ++failures_;
    replica_.notify(fmt::format("the snapshot at position {} has not arrived from member {}",
                                point.position, taker_id));
}

/// A learner costs the quorum nothing. After a failure, it is another member's turn.
std::optional<std::int32_t> AutomaticSnapshots::choose_taker() const {
    const auto fresh_ns = kFreshReportIntervals * replica_.ctx.leader_heartbeat_interval_ns;
    std::vector<std::int32_t> takers;
    std::vector<std::int32_t> voters;
    for (const auto& member : replica_.members()) {
        const bool is_fresh = member.is_active(replica_.now_ns(), fresh_ns);
        if (member.id == replica_.ctx.member_id || !is_fresh || !conditions_.keeps_up(member))
            continue;
        (member.is_learner ? takers : voters).push_back(member.id);
    }
    const bool has_quorum = voters.size() >= quorum_threshold(replica_.voters().size());
    // If all followers saved at once, none would confirm the leader's outcomes.
    if (!replica_.ctx.is_snapshot_on_follower && !replica_.reports.is_logged())
        return has_quorum ? std::optional(kAllFollowers) : std::nullopt;
    if (has_quorum || planted(Fault::busy_member_counted_as_spare)) {
        takers.insert(takers.end(), voters.begin(), voters.end());
    }
    std::erase_if(takers, [&](std::int32_t id) {
        return !can_be_taker(id) || !conditions_.of(id).may(rules::Permission::supply);
    });
    const auto turn =
        replica_.ctx.is_snapshot_on_follower ? 0 : static_cast<std::size_t>(snapshots_.count());
    return takers.empty() ? std::nullopt
                          : std::optional(takers[(failures_ + turn) % takers.size()]);
}

void AutomaticSnapshots::delegate(std::int32_t taker_id, const ClusterNow& now) {
    const auto position = log_.append_cluster_action(
        wire::cluster::ClusterAction::snapshot, delegation_flags(taker_id), replica_.term().value(),
        replica_.term_base_position(), now.cluster_time);
    if (!position) return;
    snapshots_.on_delegation(*position, taker_id == kAllFollowers);
    delegation_ = {
        taker_id, {rules::Position(*position), now.epoch_ms * kNanosPerMilli}, now.monotonic_ns};
    progress_ns_ = now.monotonic_ns;
    due_since_ns_.reset();
    replica_.notify(
        taker_id == kAllFollowers
            ? fmt::format("the followers take the snapshot at position {}", *position)
            : fmt::format("member {} takes the snapshot at position {}", taker_id, *position));
}

}  // namespace tern::cluster
