#pragma once
// Deletes a backup's old snapshots and the log before them, as a member does (CON-22.3).
//
// A state machine, advanced while the backup copies the live log. Thread safety: none.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/consensus/retention/deletion_round.hpp"
#include "tern/cluster/restore/assessment.hpp"

namespace tern::cluster {

class BackupRetention {
  public:
    /// 0 keeps everything.
    BackupRetention(std::int32_t retained_snapshots, platform::Storage& storage,
                    MemberDirectories directories)
        : count_(static_cast<std::size_t>(retained_snapshots)),
          storage_(storage),
          directories_(std::move(directories)) {}

    /// Starts a round, if there is something to delete. The arguments must stay until cancel().
    void begin(archive::AsyncArchiveClient& archive, RecordingLog& log,
               std::int64_t log_recording_id, Expiry expiry, std::int64_t bucket_position);
    /// Returns true when no round is in progress. Sets `refusal` if a snapshot is damaged or the
    /// archive has refused, and names in `deleted` what it has deleted.
    [[nodiscard]] bool poll(std::string& refusal, std::string& deleted);
    void cancel() {
        assessor_.reset();
        round_.reset();
    }
    [[nodiscard]] bool is_reading() const { return assessor_.has_value(); }
    [[nodiscard]] RetentionState state() const;
    [[nodiscard]] std::int64_t deleted_up_to() const noexcept { return deleted_up_to_; }

  private:
    [[nodiscard]] std::optional<std::int64_t> next_keep_from(std::int64_t verified_position) const;
    void read_ages();
    void begin_deleting(std::int64_t verified_position);

    std::size_t count_;
    platform::Storage& storage_;
    MemberDirectories directories_;
    archive::AsyncArchiveClient* archive_ = nullptr;
    RecordingLog* log_ = nullptr;
    std::int64_t log_recording_id_ = -1;
    std::int32_t service_count_ = 0;
    Expiry expiry_;
    std::vector<SnapshotAge> ages_;  // only if something can expire
    std::int64_t bucket_position_ = INT64_MAX;
    std::optional<Assessor> assessor_;  // looks for the newest snapshot that a restore could use
    std::string objection_;
    std::optional<DeletionRound> round_;
    std::int64_t deleted_up_to_ = kNullPosition;
    bool is_refused_ = false;
};

}  // namespace tern::cluster
