#pragma once
// The states through which a running backup copies a cluster (CST-10): it queries the members,
// retrieves snapshots, follows the log and updates recording.log. ClusterBackup owns the driver's
// client and the local archive's client, and decides which errors are fatal.
//
// Errors: poll() and drive_member_archives() throw, and cool_down() then starts again.
// Thread safety: the backup's thread.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "tern/cluster/backup/backup_counters.hpp"
#include "tern/cluster/backup/backup_files.hpp"
#include "tern/cluster/backup/backup_reporter.hpp"
#include "tern/cluster/backup/backup_retention.hpp"
#include "tern/cluster/backup/backup_stores.hpp"
#include "tern/cluster/backup/cluster_backup.hpp"
#include "tern/cluster/backup/live_log_copy.hpp"
#include "tern/cluster/backup/member_query.hpp"
#include "tern/cluster/backup/snapshot_retrieval.hpp"
#include "tern/cluster/backup/source_check.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/module_errors.hpp"

namespace tern::cluster {

class BackupCycle {
  public:
    using ArchiveClient = std::unique_ptr<archive::AsyncArchiveClient>;

    BackupCycle(const BackupContext& context, platform::Platform platform, ModuleErrors& errors,
                BackupFiles& files, BackupCounters& counters)
        : ctx_(context), platform_(platform), errors_(errors), files_(files), counters_(counters) {}

    // Startup calls these in this order. Both clients must last until close().
    void connect(client::Aeron& aeron);
    void look_for_copy(archive::AsyncArchiveClient& local);
    [[nodiscard]] bool has_looked_for_copy();
    void start();

    int poll();
    int drive_member_archives();
    void on_signal(const archive::RecordingSignal& signal);
    /// Stops copying, and queries the members again after a pause.
    void cool_down();

    /// Stops copying, and begins to close the session with the member's archive.
    void release();
    /// Returns the sessions with members' archives that have not closed yet.
    [[nodiscard]] std::vector<ArchiveClient> take_leaving() { return std::exchange(leaving_, {}); }
    void publish_closed() { set_state(BackupState::closed); }
    /// Drops everything that belongs to the two clients, whether or not they still work.
    void close();

    [[nodiscard]] BackupStatus status() const;

  private:
    void set_state(BackupState next);
    int query();
    void adopt(BackupAnswer answer);
    int check_source();
    void begin_copying(const ClusterMember& member);
    void connect_member_archive(const ClusterMember& member);
    [[nodiscard]] std::vector<RecordingLogEntry> missing_snapshots() const;
    int retrieve_snapshots();
    int record_live_log();
    int replay_live_log();
    [[nodiscard]] bool can_continue_copy();
    [[nodiscard]] std::int64_t listed_copy_id() const;
    [[nodiscard]] bool is_copy_listed() const {
        return copy_id_ != -1 && copy_id_ == listed_copy_id();
    }
    [[nodiscard]] bool is_new_copy_usable();
    [[nodiscard]] std::int64_t first_position() const;
    int update_recording_log();
    void write_rows();
    int back_up();
    [[nodiscard]] std::int64_t query_interval_ms() const;
    void finish_erasure();
    int await_cool_down();
    void check_stalled() const;
    void follow_live_log();

    const BackupContext& ctx_;
    platform::Platform platform_;
    ModuleErrors& errors_;
    BackupFiles& files_;
    BackupCounters& counters_;
    BackupOriginFile origin_{platform_.storage, ctx_.cluster_directory};
    BackupReporter reporter_{ctx_, platform_};
    client::Aeron* aeron_ = nullptr;
    archive::AsyncArchiveClient* local_ = nullptr;
    ArchiveClient member_archive_;
    std::vector<ArchiveClient> leaving_;
    std::optional<MemberQuery> query_;

    BackupState state_ = BackupState::backup_query;
    std::optional<BackupAnswer> answer_;  // the source member's response
    std::optional<SourceCheck> check_;    // verifies the source until copying begins
    std::optional<SnapshotRetrieval> snapshots_;
    BackupStores stores_{platform_, ctx_.cluster_directory, ctx_.listener.on_store_progress};
    std::optional<LiveLogCopy> live_log_;
    BackupRetention retention_{std::max(0, ctx_.retained_snapshots),
                               platform_.storage,
                               {ctx_.cluster_directory, ctx_.archive_directory}};
    bool is_live_ = false;
    std::int64_t start_request_id_ = -1;  // to the member's archive: where its log starts
    bool is_start_checked_ = false;
    std::int64_t copy_id_ = -1;  // the local recording of the log
    std::int64_t live_position_ = -1;
    std::int64_t request_id_ = -1;         // to the local archive
    std::int64_t target_request_id_ = -1;  // to the member's: how far its log is
    std::int64_t target_position_ = -1;    // -1: not known yet, or reached and reported
    bool is_up_to_date_ = false;
    std::vector<std::int64_t> leftovers_;  // local recordings that are not listed
    std::int64_t snapshots_retrieved_ = 0;

    std::int64_t queried_ms_ = 0;
    std::int64_t progress_ns_ = 0;
    std::int64_t cool_down_end_ns_ = 0;
};

}  // namespace tern::cluster
