#pragma once
// Settings of a cluster backup, with upstream's names, defaults and checks (CLF-15.5, CST-10.1).
//
// Plain data: fill it, or take it from properties, and hand it to ClusterBackup, which validates.
// Durations in ns, lengths in bytes. Thread safety: none.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/archive/client/archive_client_context.hpp"
#include "tern/base/error.hpp"
#include "tern/base/properties.hpp"
#include "tern/cluster/backup/backup_listener.hpp"
#include "tern/cluster/cluster_types.hpp"

namespace tern::cluster {

struct BucketOrders;
struct BucketReport;

/// From whom the copy may come.
enum class BackupSource : std::uint8_t { any, leader, follower };
/// Where the copy of the log begins when there is none yet.
enum class BackupStart : std::uint8_t { beginning, latest_snapshot };

struct BackupContext {
    std::int32_t cluster_id = 0;
    std::string aeron_directory{};  ///< of the driver; empty: the client's default
    std::int64_t driver_timeout_ns = 10'000'000'000;
    std::string cluster_directory = "aeron-cluster";
    std::string mark_file_directory{};  ///< empty: the cluster directory
    std::int32_t error_buffer_length = 1024 * 1024;
    std::int32_t file_sync_level = 1;  ///< `aeron.archive.file.sync.level`

    /// Required: the members' consensus endpoints, "host:port,host:port".
    std::string consensus_endpoints{};
    /// Required: with the endpoint where members answer; port 0 is any.
    std::string consensus_channel{kConsensusChannel};
    std::int32_t consensus_stream_id = kConsensusStreamId;
    /// Required: where log and snapshots come in; port 0 is any.
    std::string catchup_endpoint{};
    std::string catchup_channel =
        "aeron:udp?alias=backup|cc=cubic|so-sndbuf=512k|so-rcvbuf=512k|rcv-wnd=512k";
    std::int32_t log_stream_id = kLogStreamId;

    BackupSource source = BackupSource::any;
    BackupStart start = BackupStart::beginning;
    std::int64_t interval_ns = 3'600'000'000'000;  ///< between looks for new snapshots and terms
    std::int64_t response_timeout_ns = 5'000'000'000;
    std::int64_t progress_timeout_ns = 10'000'000'000;
    /// After a failure, before the next attempt.
    std::int64_t cool_down_ns = 30'000'000'000;
    std::int64_t replication_progress_timeout_ns = 10'000'000'000;
    std::string idle_strategy = "backoff";  ///< for whoever runs the agent
    /// How long on_close() may wait for acknowledgements before it goes on without them.
    std::int64_t close_timeout_ns = 10'000'000'000;

    /// The local archive's control session. Channels must be IPC.
    archive::ArchiveClientContext archive{};
    /// With the archives of members: the request channel gets the endpoint of the one that is
    /// copied from.
    archive::ArchiveClientContext cluster_archive{};
    archive::CredentialsSupplier credentials{};  ///< for the members; empty: none are sent

    BackupListener listener{};
    ErrorHandler error_handler{};              ///< besides the error log in the mark file
    std::function<void()> termination_hook{};  ///< run once when the backup ends itself
    /// Called while on_close() waits: must give driver and archive a turn if they have no thread of
    /// their own. Empty: the thread pauses.
    std::function<void()> close_idle{};
    /// Older snapshots, and the log before the oldest that is kept, are deleted. 0 keeps
    /// everything.
    std::int32_t retained_snapshots = 0;
    /// The local archive's directory, from which a snapshot is read back before it replaces older
    /// data. BackupNode sets it. If it is empty, snapshots are trusted.
    std::string archive_directory{};
    std::int32_t segment_length = 0;  ///< of that archive
    /// The maximum age of the log and of snapshots. 0 is none.
    std::int64_t max_age_ns = 0;
    /// It is set if this process uploads to a bucket.
    std::function<BucketReport(const BucketOrders&)> bucket{};

    /// Everything that upstream's ClusterBackup reads. Throws ConfigurationError.
    [[nodiscard]] static BackupContext from_properties(const Properties& properties);
    /// Throws ConfigurationError.
    void validate() const;
    /// consensus_endpoints, each.
    [[nodiscard]] std::vector<std::string> member_endpoints() const;
};

/// Settings (`aeron.cluster.backup.*`) that nobody has asked for: slips of the pen.
[[nodiscard]] std::vector<std::string> unknown_backup_settings(const Properties& properties);

}  // namespace tern::cluster
