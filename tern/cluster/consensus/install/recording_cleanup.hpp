#pragma once
// Deletes the recordings that an installation has left behind: the parts of a copy that failed, and
// the data that a copy has replaced (CON-20.3). A recording that recording.log lists is never
// deleted.
//
// Thread safety: the module's thread.

#include <cstdint>

#include "tern/cluster/consensus/condition/member_conditions.hpp"

namespace tern::cluster {

class RecordingCleanup {
  public:
    static constexpr int kMaxAttempts = 10;

    RecordingCleanup(const ReplicaState& replica, MemberStanding& standing)
        : replica_(replica), standing_(standing) {}

    /// Returns true when nothing is left to delete.
    bool poll();
    void cancel();

  private:
    void drop_first();

    const ReplicaState& replica_;
    MemberStanding& standing_;
    std::int64_t request_id_ = -1;
    std::int64_t retry_ns_ = INT64_MIN;
    int attempts_ = 0;
};

}  // namespace tern::cluster
