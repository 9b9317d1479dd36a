#pragma once
// A module in state SNAPSHOT (CON-12.4): when all services have acked the action, takes the
// module's own snapshot, writes the rows of the set, and goes back to work, or on to terminating
// when that was asked for. A state machine.
//
// What a quorum has in an election may still be cut by a leader of a later term. The rows of a
// snapshot that is taken there are written when something of a new term is committed: until then a
// start uses the snapshot before. So recording.log names none that is beyond a cut.
//
// A store writes its checkpoint while the log goes on. The snapshot is listed when that is durable,
// and until then the leader takes no other request from its toggle.
//
// A failed snapshot is reported and leaves no rows; out of storage space ends the node.
// Thread safety: the module's thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/lifecycle/termination_duty.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/consensus/snapshot_taker.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"

namespace tern::cluster {

class Snapshotting {
  public:
    Snapshotting(ReplicaState& core, TerminationDuty& termination)
        : core_(core), termination_(termination) {}
    Snapshotting(const Snapshotting&) = delete;
    Snapshotting& operator=(const Snapshotting&) = delete;

    /// With `is_log_committed`, snapshots are listed even during an election.
    int poll(bool is_log_committed);  ///< returns work done
    /// Whether recordings may exist that recording.log is yet to list.
    [[nodiscard]] bool has_unlisted_recordings() const {
        return core_.state() == ModuleState::snapshot || !taken_.empty();
    }
    /// The number of snapshots that have failed in a row, unless one has been copied since.
    [[nodiscard]] std::int64_t failures() const {
        return core_.snapshots.count() == listed_at_failure_ ? failures_ : 0;
    }
    /// Abandons the snapshot in progress, because the module is closing.
    void cancel() noexcept { taker_.reset(); }

  private:
    /// All recorded, and not in recording.log.
    struct Taken {
        std::int64_t recording_id;  // of the module's
        std::int64_t leadership_term_id;
        std::int64_t term_base_log_position;
        std::int64_t log_position;
        std::int64_t timestamp;
        std::vector<ServiceAck> acks;
    };
    int take();
    void attempt(const std::function<void()>& step);
    void begin();
    bool poll_taker();
    void keep();
    [[nodiscard]] bool is_log_final() const;
    int append_taken(bool is_log_committed = false);  ///< as far as they can be; returns work done
    [[nodiscard]] bool has_store_file(StoreFile kind, const Taken& snapshot) const;
    void append_rows(const Taken& snapshot);
    void count_failure();
    void finish();
    [[nodiscard]] bool resume();
    void release_toggle();

    ReplicaState& core_;
    std::int64_t failures_ = 0;
    std::int64_t listed_at_failure_ = 0;
    TerminationDuty& termination_;
    std::vector<ServiceAck> acks_;  // of the snapshot under way
    std::vector<Taken> taken_;
    std::int64_t uncommitted_ns_ = INT64_MIN;  // when a leader last waited for the action's commit
    std::unique_ptr<SnapshotTaker> taker_;
    bool is_finished_ = false;  // Only a checkpoint keeps the module in its state.
    std::int64_t next_checkpoint_check_ns_ = INT64_MIN;
    std::optional<rules::Term>
        toggle_term_;  // It holds the toggle since its snapshot in this term.
};

}  // namespace tern::cluster
