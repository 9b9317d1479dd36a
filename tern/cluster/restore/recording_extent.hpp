#pragma once
// Finds how far a stored recording was written, whatever its catalog says and whatever is missing
// in between. Errors: tern::Error. Thread safety: none.

#include <optional>
#include <string>

#include "tern/cluster/log/stored_log.hpp"

namespace tern::cluster {

/// Moves the recording's end past the last frame that is intact, or that is damaged and not merely
/// torn by a crash. A reader then reports a hole, instead of taking it for the end.
void extend_to_last_frame(platform::Storage& storage, StoredRecording& recording);

/// After a crash, a hole in the log looks like its end. Returns a clause for people if there is
/// one.
[[nodiscard]] std::optional<std::string> find_hole(const StoredLog& log);

}  // namespace tern::cluster
