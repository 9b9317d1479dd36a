#pragma once
// The files of a backup: mark file (with the error log in it), link file, recording.log (CLF-12).
// A consensus module that is started on the directory takes over all of them: that is the restore.
//
// recording.log is made with its first row, so that a copy that was never complete is not taken for
// the empty log of a new cluster. Thread safety: the backup's thread, except record().

#include <exception>
#include <optional>
#include <string>

#include "tern/cluster/backup/backup_context.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/memory/cluster_mark_file.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

class BackupFiles {
  public:
    /// Throws OwnerActiveError when somebody seems to use the directory, Error, StorageError.
    BackupFiles(const BackupContext& context, platform::Platform platform);
    ~BackupFiles() { close(); }
    BackupFiles(const BackupFiles&) = delete;
    BackupFiles& operator=(const BackupFiles&) = delete;

    /// Null while there is none.
    [[nodiscard]] const RecordingLog* recording_log() const noexcept {
        return recording_log_ ? &*recording_log_ : nullptr;
    }
    [[nodiscard]] RecordingLog& make_recording_log();
    /// Makes these entries the only ones, durably and in one step. The others become an earlier
    /// copy.
    void replace_recording_log(std::span<const RecordingLogEntry> entries);

    void signal_ready();
    void update_activity();  ///< about once a second
    void record(const std::exception& error);
    void close() noexcept;  ///< harmless when repeated

  private:
    platform::Platform platform_;
    std::string cluster_directory_;
    std::int32_t file_sync_level_;
    std::optional<memory::ClusterMarkFile> mark_file_;
    std::optional<memory::DistinctErrorLog> error_log_;
    std::optional<RecordingLog> recording_log_;
};

}  // namespace tern::cluster
