#pragma once
// The part of an erasure that members and backups do on their own files (ERA-4).
//
// Errors: tern::Error. Thread safety: none.

#include "tern/cluster/log/stored_log.hpp"

namespace tern::cluster {

/// Whether a log segment, a snapshot or a pack from before this position is still on the disk.
[[nodiscard]] bool holds_data_before(platform::Storage& storage,
                                     const MemberDirectories& directories, std::int64_t position);

/// Overwrites the texts of the logged errors, and deletes the reports of earlier runs.
void erase_error_logs(platform::Storage& storage, const std::string& cluster_directory);

}  // namespace tern::cluster
