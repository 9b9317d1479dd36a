#pragma once
// What whoever runs a backup may want to know of it; upstream's ClusterBackupEventsListener. All of
// it is called on the backup's thread, and any of it may be empty.

#include <cstdint>
#include <exception>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/recording_log.hpp"

namespace tern::cluster {

/// What a member has said of the cluster's log (CLF-6.2).
struct BackupAnswer {
    std::int64_t log_recording_id = -1;
    std::int64_t last_term_id = -1;
    std::int64_t last_term_base_position = 0;
    std::int32_t commit_position_counter_id = -1;
    std::int32_t leader_member_id = -1;
    std::int32_t member_id = -1;               ///< who answers, and whose archive is copied
    std::vector<RecordingLogEntry> snapshots;  ///< the newest set, with that archive's ids
    std::string members;                       ///< as aeron.cluster.members has them
};

struct BackupListener {
    std::function<void()> on_query{};  ///< members are being asked
    std::function<void(const BackupAnswer&)> on_response{};
    /// Snapshots and terms that the copy has from now on.
    std::function<void(std::span<const RecordingLogEntry>)> on_recording_log_updated{};
    std::function<void(std::int64_t recording_id, std::int64_t position)> on_live_log_progress{};
    /// The copy has all that the member had when it was asked; once after each connect.
    std::function<void(std::int64_t position)> on_up_to_date{};
    /// Something went wrong; the backup tries again by itself.
    std::function<void(const std::exception&)> on_possible_failure{};
    /// Retention has deleted what the text names.
    std::function<void(std::string_view)> on_deleted{};
    /// The text says how far the copy of a store has come.
    std::function<void(std::string_view)> on_store_progress{};
};

}  // namespace tern::cluster
