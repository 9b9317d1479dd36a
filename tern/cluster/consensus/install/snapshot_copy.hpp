#pragma once
// Copies the recordings of a peer's latest snapshot into this member's archive. They are marked as
// disposable first, so that they are deleted unless recording.log comes to list them.
//
// A state machine; failures are thrown as Error. Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/condition/member_conditions.hpp"
#include "tern/cluster/recording_replication.hpp"

namespace tern::cluster {

class SnapshotCopy {
  public:
    /// `source` has a snapshot.
    SnapshotCopy(ReplicaState& replica, MemberStanding& standing, const Peer& source);

    void on_signal(const archive::RecordingSignal& signal);
    /// Returns true when every recording is complete.
    [[nodiscard]] bool poll();
    [[nodiscard]] std::int64_t log_position() const { return originals_.front().log_position; }
    /// The entries for the recordings that are complete, the module's first.
    [[nodiscard]] const std::vector<RecordingLogEntry>& entries() const { return entries_; }

  private:
    void begin_next_recording();
    void report_progress();

    ReplicaState& replica_;
    MemberStanding& standing_;
    ClusterMember member_;
    std::vector<RecordingLogEntry> originals_;
    std::vector<RecordingLogEntry> entries_;
    std::optional<RecordingReplication> replication_;
    std::int64_t copied_bytes_ = 0;
    std::int64_t next_report_ns_;
};

}  // namespace tern::cluster
