#pragma once
// Starts the snapshots that a leader's schedule calls for (CON-22.1). With
// tern.cluster.snapshot.on.follower, it delegates each to a member that the quorum can spare
// (CON-22.4). Otherwise it delegates large ones to all followers (CON-22.5). An object lives for
// one leadership term.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/install/snapshot_fetch.hpp"
#include "tern/cluster/consensus/retention/snapshot_schedule.hpp"

namespace tern::cluster {

class AutomaticSnapshots {
  public:
    AutomaticSnapshots(const ReplicaState& replica, const MemberStanding& standing,
                       const MemberConditions& conditions, const DiskSpace& space,
                       const SnapshotFetch& fetch, LogPublisher& log, SnapshotRecord& snapshots)
        : replica_(replica),
          standing_(standing),
          conditions_(conditions),
          space_(space),
          fetch_(fetch),
          log_(log),
          snapshots_(snapshots) {}

    void poll(const ClusterNow& now);

  private:
    struct Delegation {
        std::int32_t taker_id;
        SnapshotSchedule::Point point;
        std::int64_t begin_ns;
    };

    [[nodiscard]] SnapshotSchedule::Point last_snapshot() const;
    [[nodiscard]] bool would_free_space(SnapshotSchedule::Point last) const;
    [[nodiscard]] bool may_delegate() const;
    [[nodiscard]] bool suits_all_followers() const;
    /// Whether a follower has the delegated snapshot, and is still computing its digest.
    [[nodiscard]] bool awaits_digest() const;
    /// Whether a member is taking a snapshot, or has just done so, or this one is copying it.
    [[nodiscard]] bool is_in_progress(std::int64_t now_ns);
    void end_delegation(std::int64_t now_ns);
    [[nodiscard]] std::optional<std::int32_t> choose_taker() const;
    void delegate(std::int32_t taker_id, const ClusterNow& now);

    const ReplicaState& replica_;
    const MemberStanding& standing_;
    const MemberConditions& conditions_;
    const DiskSpace& space_;
    const SnapshotFetch& fetch_;
    LogPublisher& log_;
    SnapshotRecord& snapshots_;
    SnapshotSchedule schedule_{replica_.ctx.snapshot_log_length, replica_.ctx.snapshot_interval_ns};
    rules::Position seen_action_ = replica_.snapshot_action().position;
    std::optional<Delegation> delegation_;
    std::size_t failures_ = 0;                  // of delegations, in a row
    std::int64_t idle_ns_ = replica_.now_ns();  // when no member was last seen busy
    std::int64_t busy_ns_ = 0;                  // when one last was
    std::optional<std::int64_t> progress_ns_;
    std::optional<std::int64_t> due_since_ns_;
};

}  // namespace tern::cluster
