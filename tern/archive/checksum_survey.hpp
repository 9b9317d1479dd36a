#pragma once
// Finds out from the frames themselves which checksums a recording carries (ARF-9.8 of chapter 40).
// This reads the whole recording, so it is done only when the stored ranges are lost or outdated.
//
// A frame that matches no checksum is taken to have been recorded without one, unless it is shown
// to be damaged: its header does not fit, it is one bit away from matching, or it lies between
// frames with whole-frame checksums within one of the `outdated` ranges. Other software can only
// have replaced the beginning or the end of such a range.
//
// If the catalog record matches its checksum and no frame has a new kind of checksum, no other
// software was at work. A crash outdated the ranges, so all frames in them must have checksums.
//
// Errors: platform::StorageError. Thread safety: none.

#include <string>

#include "tern/archive/catalog.hpp"
#include "tern/archive/checksum_ranges.hpp"
#include "tern/platform/storage.hpp"

namespace tern::archive {

[[nodiscard]] ChecksumRanges survey_checksums(platform::Storage& storage,
                                              const std::string& archive_directory,
                                              const RecordingSummary& recording,
                                              const ChecksumRanges& outdated,
                                              bool record_matches_checksum);

}  // namespace tern::archive
