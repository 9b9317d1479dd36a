#pragma once
// The copies of a cluster's history that a backup had before each gap (CON-22.3). Each is a
// directory with only a recording.log, whose recordings and pages stay among the current ones.
//
// Errors: tern::Error. Thread safety: none.

#include <string>
#include <vector>

#include "tern/cluster/log/stored_log.hpp"

namespace tern::cluster {

/// Returns their directories, the newest first.
[[nodiscard]] std::vector<std::string> earlier_copies(platform::Storage& storage,
                                                      const std::string& cluster_directory);
/// Makes the present recording.log an earlier copy too, durably. It lists this recording as its
/// log.
void keep_as_earlier_copy(platform::Storage& storage, const std::string& cluster_directory,
                          std::int64_t log_recording_id);
void forget_earlier_copies(platform::Storage& storage, const std::string& cluster_directory);

/// Returns the newest copy whose history begins before this position and time, or else `log`.
[[nodiscard]] StoredLog copy_that_begins_before(StoredLog log, std::int64_t position,
                                                std::int64_t epoch_ms = INT64_MAX);

}  // namespace tern::cluster
