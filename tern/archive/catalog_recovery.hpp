#pragma once
// Where a recording ends whose archive was killed (ARF-8.5 of chapter 40, ARC-12 of chapter 41).
//
// If its last frames are known to carry checksums, checksummed_tail.hpp decides. Otherwise:
//
// The last segment is walked frame by frame. A frame belongs to the recording when its type, term
// id, term offset and stream id fit its position and it ends within its term; the first that does
// not ends the recording.
//
// Then the last frames, which may not have been synced, are examined: a frame that was written in
// part ends the recording before it, and the file is cut there. That is known when
//   - a page of it, behind its first page boundary, is all zeros, and the recorder has not written
//     down that these zeros are a message (known_zeros.hpp); or
//   - it was recorded with a checksum, that does not match, and a sector of it is all zeros.
// What the file system says of holes counts for nothing: it may call zeros that were written a
// hole, and a hole zeros that were written (lseek(2)).
//
// In a directory of another archive, or of a Tern that did not write its zeros down, nothing tells
// whether the last frame's zeros were sent. It may have been acknowledged, so it is kept, and the
// operator told. Upstream refuses to start in this case and asks for its tool to be run.
//
// A crash of the process leaves whole pages, so this is exact. A crash of the machine may leave
// sectors: only a record checksum makes that exact.
//
// A padding frame is its header alone (the rest is a hole), so it is always whole.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tern/archive/catalog.hpp"
#include "tern/archive/checksum.hpp"
#include "tern/base/bytes.hpp"
#include "tern/platform/storage.hpp"

namespace tern::archive {

/// Why a frame is taken to have been written in part.
enum class TornBy : std::uint8_t {
    checksum,  ///< it does not match, and a sector is all zeros
    zeros,     ///< a page of it is all zeros, which its recorder knows nothing of
    unknown,   ///< nothing tells: the last frame has a page of zeros
};

struct SuspectFrame {
    std::int64_t position = 0;
    std::int64_t aligned_length = 0;
    TornBy torn_by = TornBy::unknown;
};

/// What the last segment of a recording says about its end.
struct RecordingTail {
    std::int64_t end = 0;  ///< position behind the last frame of the recording
    std::int64_t base = 0;
    std::unique_ptr<platform::File> file = {};  ///< the last segment; none when there is none
    bool is_empty = true;                       ///< no frame in it
    bool file_ends = false;                     ///< within the frame that follows
    std::string note = {};  ///< why the bytes that follow are no frame; empty when there are none
    std::optional<SuspectFrame> suspect = {};  ///< before `end`
    std::string damage = {};  ///< describes the first damaged frame before `end`, if there is one
};

/// `segments`: base positions of the recording's files, ascending. `unsynced_length`: the most that
/// its recorder wrote between two syncs; frames that end so far before the end are examined.
/// `buffer`: scratch for reading, at least 4096 bytes. Changes nothing, but needs write access.
/// Throws StorageError.
[[nodiscard]] RecordingTail inspect_tail(platform::Storage& storage,
                                         const std::string& archive_directory,
                                         const RecordingSummary& recording,
                                         std::span<const std::int64_t> segments,
                                         Checksum record_checksum, std::int64_t unsynced_length,
                                         Bytes buffer, const ChecksumRanges& ranges = {});

/// Cuts the last segment at `tail.end`, gives it its full length again, and syncs it.
void cut_tail(const RecordingSummary& recording, RecordingTail& tail);

struct RecoveredStop {
    std::int64_t position = 0;
    /// What had to be decided, for the operator; empty for a plain end.
    std::string note;
};

/// inspect_tail, and what the archive decides at its start: cuts the last file when its last frame
/// is torn, gives it its full length, and syncs it: what is found may be in the system's memory
/// only. Behind a segment that is full, the next is made, if the kill came before that. `buffer`:
/// as long as the most that the archive writes at once.
[[nodiscard]] RecoveredStop recover_stop_position(platform::Storage& storage,
                                                  const std::string& archive_directory,
                                                  const RecordingSummary& recording,
                                                  std::span<const std::int64_t> segments,
                                                  Checksum record_checksum, Bytes buffer,
                                                  const ChecksumRanges& ranges = {});

}  // namespace tern::archive
