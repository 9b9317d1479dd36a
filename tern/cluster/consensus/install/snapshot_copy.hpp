#pragma once
// Copies the recordings of a peer's latest snapshot into this member's archive. They are marked as
// disposable first, so that they are deleted unless recording.log comes to list them. The pages of
// its stores follow.
//
// A state machine; failures are thrown as Error. Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/condition/member_conditions.hpp"
#include "tern/cluster/consensus/stores/page_exchange.hpp"
#include "tern/cluster/recording_replication.hpp"
#include "tern/cluster/store/checkpoint/store_copy.hpp"

namespace tern::cluster {

class SnapshotCopy {
  public:
    /// `source` has a snapshot.
    SnapshotCopy(const ReplicaState& replica, MemberStanding& standing, PageExchange& pages,
                 const Peer& source);

    void on_signal(const archive::RecordingSignal& signal);
    /// Returns true when every recording and every store is complete.
    [[nodiscard]] bool poll();
    [[nodiscard]] std::int64_t log_position() const { return originals_.front().log_position; }
    /// The entries for the recordings that are complete, the module's first.
    [[nodiscard]] const std::vector<RecordingLogEntry>& entries() const { return entries_; }

  private:
    [[nodiscard]] bool copy_recordings();
    [[nodiscard]] bool copy_stores();
    void begin_next_recording();
    [[nodiscard]] bool is_report_due();

    const ReplicaState& replica_;
    MemberStanding& standing_;
    PageExchange& pages_;
    ClusterMember member_;
    bool lacks_stores_;
    std::optional<StoreCopy> stores_;
    std::vector<RecordingLogEntry> originals_;
    std::vector<RecordingLogEntry> entries_;
    std::optional<RecordingReplication> replication_;
    std::int64_t copied_bytes_ = 0;
    std::int64_t next_report_ns_;
};

}  // namespace tern::cluster
