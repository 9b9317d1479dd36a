#pragma once
// Chooses and verifies the snapshot and the part of a stored log that a restore keeps (CON-29). It
// never writes. Errors: tern::Error. Thread safety: none.

#include <functional>
#include <set>

#include "tern/cluster/log/stored_log.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"

namespace tern::cluster {

/// A restore omits the first entry that reaches either limit, and all that follow it.
struct RestorePoint {
    std::int64_t before_position = INT64_MAX;
    std::int64_t before_epoch_ms = INT64_MAX;
};

/// Called often, with what is being done and how many of its bytes are done.
using RestoreProgress =
    std::function<void(std::string_view step, std::int64_t done, std::int64_t total)>;

struct RestorePlan {
    /// A range of a recording, and the digest of its messages.
    struct Part {
        StoredRecording recording;
        std::int64_t from = 0;
        std::int64_t to = 0;
        std::uint64_t digest = 0;

        void add(const StoredMessage& message);
    };

    struct Store {
        StoreDirectory directory;
        Checkpoint checkpoint;
    };

    std::vector<Part> parts;  ///< the log, and then one for each of `snapshots`
    /// If the restore point lies within a batch, the log ends with this shorter copy of it.
    std::optional<CopiedMessage> shortened_batch;
    std::vector<RecordingLogEntry> snapshots;
    std::vector<Store> stores;  ///< of those snapshots
    bool moves_stores = false;  ///< The source is a download, which nobody needs afterwards.
    std::vector<RecordingLogEntry> terms;
    std::set<std::int64_t> open_sessions;
    bool is_suspended = false;   ///< at the last entry that is kept
    std::int64_t timestamp = 0;  ///< of the last entry that is kept
    std::vector<std::string> warnings;
    /// What the source is known to have lost before the restore point.
    std::vector<std::string> losses;
};

/// A damaged or outvoted snapshot is passed over for an older one, or for the start of the log.
/// Throws for any known loss, unless `accepts_loss` is set.
[[nodiscard]] RestorePlan plan_restore(const StoredLog& source, RestorePoint point,
                                       const RestoreProgress& progress, bool accepts_loss = false);

}  // namespace tern::cluster
