#pragma once
// Deletes the snapshots before a position, and the log that precedes it (CON-22.2), for a member or
// a backup.
//
// Entries of recording.log are invalidated first, and removed when their recordings are gone. Every
// round starts from what the file and the archive hold, so a round may be cut short at any point.
//
// A state machine. Thread safety: none.

#include <cstdint>
#include <string>
#include <vector>

#include "tern/archive/client/async_archive_client.hpp"
#include "tern/cluster/consensus/retention/retention_plan.hpp"

namespace tern::cluster {

class DeletionRound {
  public:
    struct Spec {
        std::int64_t log_recording_id;
        std::int64_t keep_from;  ///< the position of the oldest snapshot to keep
        std::int64_t keep_log_from;
        decltype(&obsolete_recordings) find_obsolete;
        /// After a refusal, the replays of that recording are stopped, so that the next round
        /// succeeds.
        bool stops_replays = false;
    };
    /// `archive` and `log` outlive this object.
    DeletionRound(archive::AsyncArchiveClient& archive, RecordingLog& log, Spec spec);
    ~DeletionRound();
    DeletionRound(const DeletionRound&) = delete;
    DeletionRound& operator=(const DeletionRound&) = delete;

    /// Returns the work done.
    int poll();
    [[nodiscard]] bool is_over() const { return step_ == Step::over; }
    /// Why the archive has refused, perhaps because a replay reads the data. Empty if it has not.
    [[nodiscard]] const std::string& refusal() const { return refusal_; }
    /// What a completed round has deleted, for the log. Empty if it found nothing.
    [[nodiscard]] std::string summary() const;
    [[nodiscard]] std::int64_t keep_from() const { return spec_.keep_from; }

  private:
    enum class Step : std::uint8_t { list, delete_snapshots, delete_detached, purge_log, over };
    /// Recordings beyond this many are not considered.
    static constexpr std::int32_t kMaxRecordings = 1 << 16;

    void plan();
    void request_next();

    archive::AsyncArchiveClient& archive_;
    RecordingLog& log_;
    Spec spec_;
    Step step_ = Step::list;
    std::int64_t request_id_ = -1;
    std::vector<archive::RecordingDescriptor> recordings_;
    std::vector<std::int64_t> obsolete_;
    std::size_t deleted_recordings_ = 0;
    std::int64_t new_log_start_ = kNullPosition;  // -1 if no segment of the log can go
    std::string refusal_;
};

}  // namespace tern::cluster
