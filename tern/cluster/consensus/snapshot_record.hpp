#pragma once
// What this process knows about the snapshots that it has taken, copied or seen delegated.
//
// It does no I/O. Thread safety: the module's thread.

#include <cstdint>

#include "tern/base/assert.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/cluster_types.hpp"

namespace tern::cluster {

class SnapshotRecord {
  public:
    explicit SnapshotRecord(bool is_on_follower) : is_on_follower_(is_on_follower) {}

    /// Whether a snapshot has been taken, but a store is still writing its checkpoint (STO-5).
    [[nodiscard]] bool awaits_checkpoint() const noexcept { return awaits_checkpoint_; }
    void on_checkpoint_pending() noexcept { awaits_checkpoint_ = true; }
    void on_checkpoint_written() noexcept { awaits_checkpoint_ = false; }

    /// The number of snapshots that this process has added to recording.log.
    [[nodiscard]] std::int64_t count() const noexcept { return count_; }
    void on_own_listed(std::int64_t position) {
        TERN_ASSERT(!awaits_checkpoint_, "a snapshot is listed only after its checkpoint");
        taken_position_ = position;
        ++count_;
    }
    void on_copy_listed() noexcept { ++count_; }
    /// Whether the snapshot at this position may be a copy, which says nothing about this member.
    [[nodiscard]] bool may_be_copy(std::int64_t position) const {
        return position != taken_position_ && !planted(Fault::copied_snapshot_compared) &&
               (is_on_follower_ || delegated_position_ != kNullPosition);
    }

    /// The end of the latest action that delegates a snapshot, or kNullPosition.
    [[nodiscard]] std::int64_t delegated_position() const noexcept { return delegated_position_; }
    /// Whether that snapshot may be copied only when a quorum agrees on it.
    [[nodiscard]] bool is_delegation_compared() const noexcept { return is_delegation_compared_; }
    void on_delegation(std::int64_t position, bool is_compared) noexcept {
        delegated_position_ = position;
        is_delegation_compared_ = is_compared;
    }

  private:
    bool is_on_follower_;
    bool awaits_checkpoint_ = false;
    bool is_delegation_compared_ = false;
    std::int64_t count_ = 0;
    std::int64_t taken_position_ = kNullPosition;
    std::int64_t delegated_position_ = kNullPosition;
};

}  // namespace tern::cluster
