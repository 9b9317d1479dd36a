#pragma once
// A running member copies a snapshot that the leader has delegated to another member, and lists it
// as its own (CON-22.4). Its services are not involved.
//
// A failed copy is reported, and tried again from the next member that has the snapshot.
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/install/snapshot_copy.hpp"

namespace tern::cluster {

class SnapshotFetch {
  public:
    SnapshotFetch(const ReplicaState& replica, MemberStanding& standing,
                  const MemberConditions& conditions, PageExchange& pages,
                  SnapshotRecord& snapshots)
        : replica_(replica),
          standing_(standing),
          conditions_(conditions),
          pages_(pages),
          snapshots_(snapshots) {}

    /// Only outside elections, and while the member has no snapshot of its own to list. `committed`
    /// is the part of the log that no leader can truncate.
    void poll(std::optional<rules::LogEnd> committed);
    void on_signal(const archive::RecordingSignal& signal) {
        if (copy_) copy_->on_signal(signal);
    }
    [[nodiscard]] bool is_copying() const { return copy_.has_value(); }
    /// The log after the snapshot that is being copied must not be purged in this time.
    [[nodiscard]] bool is_repairing() const { return is_repair_ && is_copying(); }
    void cancel() { copy_.reset(); }

  private:
    [[nodiscard]] bool is_committed(std::int64_t position) const;
    void choose_source(std::int64_t own_position);
    void list_copy();
    [[nodiscard]] bool needs_repair() const;
    [[nodiscard]] bool is_agreed(const PeerStatus& source) const;
    [[noreturn]] void restart_from_copy();

    const ReplicaState& replica_;
    MemberStanding& standing_;
    const MemberConditions& conditions_;
    PageExchange& pages_;
    SnapshotRecord& snapshots_;
    std::optional<rules::LogEnd> committed_;
    std::optional<SnapshotCopy> copy_;
    bool is_repair_ = false;  // The copy is to replace this member's diverged state (CON-21.2).
    std::size_t failures_ = 0;
    std::int64_t retry_ns_ = INT64_MIN;
};

}  // namespace tern::cluster
