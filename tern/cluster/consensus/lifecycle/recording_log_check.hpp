#pragma once
// Asks the archive for the recording of each snapshot in recording.log, one after the other, and
// marks those snapshots invalid whose recordings it does not know, so that a start does not fail
// for them (CON-13.3). What it has found is in the error log.
//
// A state machine advanced on the module's slow tick.
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/replica_state.hpp"

namespace tern::cluster {

class RecordingLogCheck {
  public:
    explicit RecordingLogCheck(const ReplicaState& core) : core_(core) {}
    RecordingLogCheck(const RecordingLogCheck&) = delete;
    RecordingLogCheck& operator=(const RecordingLogCheck&) = delete;

    /// One that is under way begins anew: what it has checked may be gone by now.
    void begin();
    int poll();  ///< returns work done
    void cancel() noexcept;

  private:
    void take(const archive::Outcome& outcome);
    void finish();

    const ReplicaState& core_;
    bool is_under_way_ = false;
    std::vector<std::int64_t> unchecked_;  // recording ids
    std::vector<std::int64_t> missing_;
    std::optional<std::int64_t> request_id_;
};

}  // namespace tern::cluster
