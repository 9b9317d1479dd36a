#pragma once
// Reads the frames of a recording from its segment files, for replays (ARC-6.2 of chapter 41).
//
// The caller says how far it may read (`stop`: what is known to be written) and how far it wants
// to (`limit`); a frame that begins before the limit is delivered whole. Nothing in a file is
// trusted: whatever does not continue the recording is an error that names the place, never a
// stall and never stale bytes.
//
// Thread safety: none; the storage is only read.

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/archive/catalog.hpp"
#include "tern/archive/checksum.hpp"
#include "tern/archive/frame_checksum.hpp"
#include "tern/base/bytes.hpp"
#include "tern/platform/storage.hpp"
#include "tern/wire/data_header.hpp"

namespace tern::archive {

class RecordingReader {
  public:
    /// Frames within `ranges` are verified as they were recorded. `checksum` applies to the others.
    RecordingReader(platform::Storage& storage, std::string archive_directory,
                    const RecordingSummary& recording, std::int64_t position, Checksum checksum,
                    ChecksumRanges ranges = {});

    /// Whether the segment of the position is there (a fresh recording's may come later).
    [[nodiscard]] bool segment_exists() const;
    /// Opens the segment of the position. False when it is not there.
    [[nodiscard]] bool open();
    /// Whether a frame of the recording, intact or damaged, begins at the position. Open first.
    [[nodiscard]] bool is_at_frame();

    /// A block's first bytes are not written, but told: in a log they are what readers wait for.
    static constexpr std::size_t kHeadLength = 8;
    /// What one read brought: a run of data frames, then perhaps a padding frame behind it. Both
    /// empty: the next frame reaches beyond `stop`.
    struct Block {
        Bytes frames;                     ///< in the caller's buffer, but for the head
        std::int64_t head = 0;            ///< the first kHeadLength bytes of the first frame
        std::int32_t padding_length = 0;  ///< frame length of the padding behind, 0 for none
        [[nodiscard]] bool empty() const noexcept { return frames.empty() && padding_length == 0; }
    };
    /// Fills `buffer`, which are zeros, with whole frames of the current term, rewritten to the
    /// given session and stream; what is not of them is zeros again. Does not move; the error text
    /// is upstream's. Throws StorageError.
    [[nodiscard]] std::expected<Block, std::string> read(Bytes buffer, std::int64_t stop,
                                                         std::int64_t limit,
                                                         std::int32_t session_id,
                                                         std::int32_t stream_id);
    /// Moves behind what was delivered. The next read opens the next segment when need be.
    void advance(std::int64_t length) noexcept { position_ += length; }

    void close() noexcept { file_.reset(); }
    [[nodiscard]] std::int64_t position() const noexcept { return position_; }
    [[nodiscard]] std::int64_t segment_base() const noexcept;
    [[nodiscard]] std::string segment_name() const;
    /// "<n> (segmentFilePosition=.., segmentOffset=.., termOffset=.., frameOffset=..)".
    [[nodiscard]] std::string describe_position(std::int64_t frame_offset = 0) const;
    /// Whether a checksum was recorded for the frames at the position.
    [[nodiscard]] bool is_checksummed() const noexcept {
        return ranges_.find(position_) != nullptr;
    }

  private:
    [[nodiscard]] std::string unexpected_end(std::int64_t frame_offset) const;
    [[nodiscard]] std::string check_frame(ConstBytes frame, std::int64_t frame_offset) const;
    /// What a frame of a replay has instead of the recording's.
    struct Identity {
        std::int32_t session_id;
        std::int32_t stream_id;
    };
    /// What the file had at the position: `length` bytes, of which the head is not in `bytes`.
    struct Found {
        Bytes bytes;
        std::int64_t head;
        std::int64_t length;
    };
    [[nodiscard]] std::expected<Block, std::string> take_frames(const Found& found,
                                                                std::int64_t stop,
                                                                std::int64_t limit,
                                                                const Identity& identity);
    /// Checks the frame at `offset`, and returns the error text if it is damaged.
    [[nodiscard]] std::optional<std::string> verify(const Found& found, std::int64_t offset,
                                                    const RecordingMode& mode);
    [[nodiscard]] std::string describe_fault(FrameFault fault, std::int64_t frame_offset) const;
    [[nodiscard]] std::string describe_mismatch(std::int64_t frame_offset, std::int32_t recorded,
                                                std::int32_t computed) const;
    /// Data frames of that length in a row, within `room` bytes. Returns how many bytes they are.
    static std::int64_t take_like(std::int32_t frame_length, std::byte* frames, std::int64_t room,
                                  Identity identity) noexcept;

    platform::Storage& storage_;
    std::string archive_directory_;
    RecordingSummary recording_;
    SegmentGeometry geometry_;
    std::unique_ptr<platform::File> file_;
    std::int64_t open_base_ = -1;
    std::int64_t position_;
    Checksum checksum_;
    ChecksumRanges ranges_;
    std::vector<std::byte> payload_;  // collects a frame that spans two reads
    std::int64_t message_end_ = -1;   // after the last verified fragment that ended a message
};

}  // namespace tern::archive
