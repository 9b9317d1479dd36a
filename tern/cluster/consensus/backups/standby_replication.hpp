#pragma once
// Fetches the newest snapshot that a standby has taken of this cluster, if it is newer than this
// member's own, and files it as if this member had taken it (CON-13.2). recording.log has which
// archives have one (standby_notices.hpp): the newest first, and the next when one fails.
//
// A state machine. Nothing is thrown: a failure is told as an event, and the member goes on with
// what it has. Thread safety: the module's thread.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/recording_replication.hpp"

namespace tern::cluster {

class StandbyReplication {
  public:
    explicit StandbyReplication(const ReplicaState& replica);

    /// Of the local archive.
    void on_signal(const archive::RecordingSignal& signal) {
        if (replication_) replication_->on_signal(signal);
    }
    /// True at the end, whatever came of it.
    [[nodiscard]] bool poll();

  private:
    /// Of one recording that ends before it is complete.
    static constexpr int kAttempts = 3;
    /// A snapshot in one archive: a row for the consensus module and for each service.
    struct Offer {
        std::string endpoint;
        std::int64_t log_position;
        std::vector<RecordingLogEntry> rows;
    };
    [[nodiscard]] std::vector<Offer> find_offers() const;
    void fetch();
    void file_snapshot();

    const ReplicaState& replica_;
    std::vector<Offer> offers_;                 // the best is the last
    std::vector<RecordingLogEntry> retrieved_;  // of that, with local recordings
    std::unique_ptr<RecordingReplication> replication_;
    int attempts_ = 0;
    std::string failures_;
};

}  // namespace tern::cluster
