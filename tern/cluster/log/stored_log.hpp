#pragma once
// Reads a member's log straight from its files, with no driver or archive process. It never writes,
// and the member may be running, stopped or crashed. A backup's directories work too.
//
//     const StoredLog log(storage, find_member_directories(storage, "data"));
//     StoredLogReader reader(log, 0);
//     while (const auto entry = reader.next()) use(entry->end, decode_log_entry(entry->bytes));
//
// The position of an entry is where it ends, as in Cluster::log_position() and in error logs.
//
// Errors: tern::Error. Thread safety: none.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/log/stored_batch.hpp"
#include "tern/cluster/log/stored_recording.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/recording_log.hpp"

namespace tern::cluster {

/// In a backup's cluster directory; see earlier_copies.hpp.
inline constexpr std::string_view kEarlierCopiesDirectory = "earlier";

struct MemberDirectories {
    std::string cluster;
    std::string archive;
    std::string parent = {};  ///< of the cluster directory
    /// The cluster is known to have no other member, so nobody can replace an entry.
    bool is_single_member = false;
    std::string earlier_copy = {};  ///< Its recording.log stands in for the cluster directory's.
    /// They are a temporary copy of a bucket, whose objects were authenticated as they arrived.
    bool is_download = false;
    std::string cut_short = {};  ///< why the log ends before its source's does, if it does

    [[nodiscard]] const std::string& of_recording_log() const noexcept {
        return earlier_copy.empty() ? cluster : earlier_copy;
    }
};

/// `directory` is a data directory, a cluster directory or an earlier copy in one. Unless `archive`
/// names the archive directory, it is expected beside the cluster directory.
[[nodiscard]] MemberDirectories find_member_directories(platform::Storage& storage,
                                                        const std::string& directory,
                                                        const std::string& archive = {});

/// What a member's files said about its log at one moment.
class StoredLog {
  public:
    StoredLog(platform::Storage& storage, MemberDirectories directories);
    /// Looks at the files again.
    [[nodiscard]] StoredLog reopened() const;

    [[nodiscard]] platform::Storage& storage() const noexcept { return *storage_; }
    [[nodiscard]] const MemberDirectories& directories() const noexcept { return directories_; }
    /// 0 if the directory does not say.
    [[nodiscard]] std::int32_t member_id() const noexcept { return std::max(member_id_, 0); }
    /// Empty if the member has not joined a leadership term yet.
    [[nodiscard]] const std::optional<StoredRecording>& recording() const { return recording_; }
    /// Above 0 if the log was purged, or the member installed a snapshot.
    [[nodiscard]] std::int64_t start() const { return recording_ ? recording_->start() : 0; }
    [[nodiscard]] std::int64_t end() const { return recording_ ? recording_->end : 0; }
    /// Entries up to here are known to be committed. Later ones may be committed too.
    [[nodiscard]] std::int64_t committed() const noexcept { return committed_; }
    /// Whether the member stores its commit position, which it does once a second. Aeron, backups,
    /// earlier releases and single-member clusters do not.
    [[nodiscard]] bool stores_commit_position() const noexcept { return member_id_ >= 0; }
    /// The service's entries of all complete and valid snapshots, the latest first.
    [[nodiscard]] std::vector<RecordingLogEntry> snapshots(std::int32_t service_id) const;
    /// Reads the first entry of a term, or a snapshot. Milliseconds if neither can be read.
    [[nodiscard]] TimeUnit time_unit() const;
    /// The time of the first entry or snapshot, or INT64_MAX if there is none.
    [[nodiscard]] std::int64_t first_time_ms() const;
    [[nodiscard]] const std::vector<std::string>& warnings() const noexcept { return warnings_; }

  private:
    StoredLog(platform::Storage& storage, MemberDirectories directories,
              const StoredRecording* earlier);
    void adopt(const CommittedLog& stored);
    [[nodiscard]] std::optional<TimeUnit> time_unit_at(const RecordingLogEntry& entry) const;

    platform::Storage* storage_;
    MemberDirectories directories_;
    std::vector<RecordingLogEntry> index_;  // the entries of recording.log
    std::optional<StoredRecording> recording_;
    std::int64_t committed_ = 0;
    std::int32_t member_id_ = -1;  // from tern-state.dat
    std::vector<std::string> warnings_;
};

/// The member has purged or truncated the part of its log that was being read.
class LogChanged : public Error {
    using Error::Error;
};

/// Returns each call of a batch as an entry of its own.
class StoredLogReader {
  public:
    /// Starts at the first entry whose position is at least `from`.
    StoredLogReader(StoredLog log, std::int64_t from);

    /// Returns nothing at the end of the log as last seen, and instead of an entry whose position
    /// is after `limit`. Throws DamagedRecording or LogChanged.
    [[nodiscard]] std::optional<StoredMessage> next(std::int64_t limit = INT64_MAX);
    /// Continues in a later state of the log. Throws LogChanged if that would leave a gap, or if
    /// the last entry that was returned is no longer in the log.
    void update(StoredLog log);
    [[nodiscard]] const StoredLog& log() const noexcept { return log_; }

  private:
    /// The leadership term and the timestamp, with which all entries begin, identify an entry.
    struct LastEntry {
        std::int64_t position = 0;
        std::optional<std::int64_t> term;
        std::optional<std::int64_t> timestamp;
        bool operator==(const LastEntry&) const = default;
    };
    [[nodiscard]] static LastEntry identify(const StoredMessage& entry);
    [[nodiscard]] std::optional<StoredMessage> read(std::int64_t limit);
    void check_continuity(const StoredLog& later) const;

    StoredLog log_;
    std::int64_t from_;
    std::optional<StoredMessageReader> messages_;
    std::optional<LastEntry> last_;
    std::deque<CopiedMessage> calls_;  // the rest of a batch
    CopiedMessage call_;               // the one that was returned last
};

}  // namespace tern::cluster
