#pragma once
// Finds the end of a recording whose last frames carry checksums (ARF-9.9 of chapter 40).
//
// A frame that fails its check is either torn by a crash or damaged. A torn frame was never
// acknowledged, and the recording ends before it. A damaged frame may have been acknowledged, so it
// stays in the recording with everything after it, and replays stop there with an error.
//
// A frame counts as torn only if a whole sector of it is zeros, no single flipped bit explains the
// failure, and nothing shows that it had been synced.
//
// Errors: platform::StorageError. Thread safety: none.

#include <cstdint>
#include <optional>

#include "tern/archive/catalog.hpp"
#include "tern/archive/checksum_ranges.hpp"
#include "tern/archive/segment_frames.hpp"

namespace tern::archive {

struct DamagedFrame {
    std::int64_t position = 0;
    FrameFault fault = FrameFault::header;
};

struct ChecksummedTail {
    std::int64_t end = 0;
    /// The aligned length of the torn frame at `end`, or 0 if no part of a frame follows.
    std::int64_t torn_length = 0;
    std::optional<DamagedFrame> first_damage = {};
};

/// What is known about the writes, apart from the bytes.
struct WriteEvidence {
    /// Every write before this position had completed.
    std::int64_t completed_position = 0;
    /// No write was longer than this.
    std::int64_t max_write_length = 0;
};

/// Examines the part of the last segment from the beginning of the recording's last range.
[[nodiscard]] ChecksummedTail find_checksummed_tail(SegmentFrames& frames,
                                                    const RecordingSummary& recording,
                                                    const ChecksumRange& range,
                                                    const WriteEvidence& evidence);

}  // namespace tern::archive
