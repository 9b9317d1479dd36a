#pragma once
// Whether a stopped member could still start without its latest snapshot.

#include <string>

#include "tern/cluster/recording_log.hpp"

namespace tern::cluster {

/// Returns why the state cannot be rebuilt from an older snapshot or from the start of the log, or
/// an empty string if it can. An empty `archive` is looked for beside the cluster directory.
[[nodiscard]] std::string why_latest_snapshot_is_needed(const RecordingLog& log,
                                                        platform::Storage& storage,
                                                        const std::string& directory,
                                                        const std::string& archive);

}  // namespace tern::cluster
