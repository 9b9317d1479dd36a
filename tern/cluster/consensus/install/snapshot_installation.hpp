#pragma once
// Replaces this member's data with a peer's snapshot (CON-20.2): copies the snapshot's recordings,
// starts an empty recording of the log at the snapshot's position, and replaces recording.log. Only
// that last step changes what the member would start from. The election then fetches the log.
//
// A state machine; failures are thrown as Error. Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <vector>

#include "tern/client/async_resource.hpp"
#include "tern/cluster/consensus/install/snapshot_copy.hpp"
#include "tern/cluster/consensus/replication/log_recording.hpp"

namespace tern::cluster {

class SnapshotInstallation {
  public:
    /// `source` has a snapshot.
    SnapshotInstallation(ReplicaState& replica, MemberStanding& standing, PageExchange& pages,
                         const Peer& source);
    ~SnapshotInstallation();
    SnapshotInstallation(const SnapshotInstallation&) = delete;
    SnapshotInstallation& operator=(const SnapshotInstallation&) = delete;

    void on_signal(const archive::RecordingSignal& signal) { copy_.on_signal(signal); }
    /// Returns true when recording.log has been replaced.
    [[nodiscard]] bool poll();

  private:
    [[nodiscard]] bool start_log();

    ReplicaState& replica_;
    MemberStanding& standing_;
    PeerStatus source_;
    SnapshotCopy copy_;
    client::AsyncResource<client::ExclusivePublication> log_publication_;
    std::optional<LogRecording> log_recording_;
    std::int64_t log_deadline_ns_ = 0;
};

/// Replaces recording.log. The recordings that it listed are deleted once the member has caught up.
void replace_data(ReplicaState& replica, MemberStanding& standing,
                  const std::vector<RecordingLogEntry>& entries);

/// Makes these the only snapshot in recording.log. The log and the vote stay as they are.
void replace_snapshots(const ReplicaState& replica, MemberStanding& standing,
                       std::vector<RecordingLogEntry> entries);

}  // namespace tern::cluster
