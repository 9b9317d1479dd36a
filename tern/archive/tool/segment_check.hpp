#pragma once
// Segment files frame by frame: checking them, and giving them checksums (ARC-11.3 and ARC-11.4 of
// chapter 41). Nothing in a file is trusted.
//
// A fault is told as upstream's tool tells it, without the recording and file that it is about.
// Errors: platform::StorageError. Thread safety: none.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "tern/archive/catalog.hpp"
#include "tern/archive/checksum.hpp"
#include "tern/base/bytes.hpp"
#include "tern/platform/storage.hpp"

namespace tern::archive {

/// Told how many more bytes of a file are done.
using OnBytes = std::function<void(std::int64_t bytes)>;

/// Where in a segment the recording's first frame may begin.
[[nodiscard]] std::int64_t first_frame_offset(const RecordingSummary& recording, std::int64_t base);

struct SegmentToCheck {
    std::string path;
    std::int64_t base = 0;
    /// Frames have to go on to the segment's end, for more of the recording follows.
    bool is_followed = false;
    Checksum checksum = Checksum::none;  ///< of each data frame outside the ranges, if any
    ChecksumRanges ranges = {};
};

/// Up to a frame length of zero or the end of the file: each header fits its position, each payload
/// can be read, each checksum matches. `buffer`: scratch, at least 64 KiB.
[[nodiscard]] std::optional<std::string> check_segment(platform::Storage& storage,
                                                       const RecordingSummary& recording,
                                                       const SegmentToCheck& segment, Bytes buffer,
                                                       const OnBytes& on_bytes);

/// Checks the frames of the segment that lie within the ranges, up to the recording's stop
/// position.
[[nodiscard]] std::optional<std::string> check_recorded_checksums(platform::Storage& storage,
                                                                  const RecordingSummary& recording,
                                                                  const std::string& path,
                                                                  std::int64_t base,
                                                                  const ChecksumRanges& ranges);

/// Stores the checksum of each data frame up to a frame length of zero or the end of the file, and
/// syncs the file.
[[nodiscard]] std::optional<std::string> store_checksums(platform::Storage& storage,
                                                         const RecordingSummary& recording,
                                                         const std::string& path, std::int64_t base,
                                                         Checksum checksum,
                                                         const OnBytes& on_bytes);

}  // namespace tern::archive
