#pragma once
// Finds how far a stored recording was written, whatever its catalog says and whatever is missing
// in between. Errors: tern::Error. Thread safety: none.

#include "tern/cluster/log/stored_recording.hpp"

namespace tern::cluster {

/// Moves the recording's end past the last frame that is intact, or that is damaged and not merely
/// torn by a crash. A reader then reports a hole, instead of taking it for the end.
void extend_to_last_frame(platform::Storage& storage, StoredRecording& recording);

}  // namespace tern::cluster
