#pragma once
// Writes recording.log anew, for tools. The consensus module must not run: nothing locks the file.
//
// Errors: tern::Error when there is no recording.log, or it cannot be understood.
// Thread safety: none.

#include <span>
#include <string>

#include "tern/cluster/recording_log.hpp"
#include "tern/platform/storage.hpp"

namespace tern::cluster {

/// Puts the rows into the order in which they are read; false when they are in it.
bool sort_recording_log(platform::Storage& storage, const std::string& directory);

/// Leaves only the newest snapshot, as one of position 0, from which a new log can begin; without a
/// snapshot there is no recording.log any more. What was there is in recording.log.bak.
void seed_recording_log_from_snapshot(platform::Storage& storage, const std::string& directory);

/// Makes these terms and snapshots, which are written last to first, the only ones, durably and in
/// one step. The previous file is kept as recording.log.replaced. Its owner has to open it again.
void replace_recording_log(platform::Storage& storage, const std::string& directory,
                           std::span<const RecordingLogEntry> entries);

}  // namespace tern::cluster
