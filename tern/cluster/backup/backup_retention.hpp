#pragma once
// Deletes a backup's old snapshots and the log before them, as a member does (CON-22.3).
//
// A state machine, advanced while the backup copies the live log. Thread safety: none.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/consensus/retention/deletion_round.hpp"

namespace tern::cluster {

class BackupRetention {
  public:
    /// 0 keeps everything.
    explicit BackupRetention(std::int32_t retained_snapshots)
        : count_(static_cast<std::size_t>(retained_snapshots)) {}

    /// Starts a round, if there is something to delete. The arguments must stay until cancel().
    void begin(archive::AsyncArchiveClient& archive, RecordingLog& log,
               std::int64_t log_recording_id);
    /// Returns true when no round is in progress. Sets `refusal` if the archive has refused one,
    /// and otherwise names in `deleted` what it has deleted.
    [[nodiscard]] bool poll(std::string& refusal, std::string& deleted);
    void cancel() { round_.reset(); }
    [[nodiscard]] RetentionState state() const;

  private:
    std::size_t count_;
    std::optional<DeletionRound> round_;
    std::int64_t deleted_up_to_ = kNullPosition;
    bool is_refused_ = false;
};

}  // namespace tern::cluster
