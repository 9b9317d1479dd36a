#pragma once
// Examines the frames of one segment file, which may be damaged anywhere. All positions are
// positions of the recording, and bytes beyond the end of the file count as zeros.
//
// Errors: platform::StorageError. Thread safety: none.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "tern/archive/catalog.hpp"
#include "tern/archive/file_window.hpp"
#include "tern/archive/frame_checksum.hpp"
#include "tern/platform/storage.hpp"

namespace tern::archive {

class SegmentFrames {
  public:
    /// `base` is the position of the file's first byte.
    SegmentFrames(platform::File& file, const RecordingSummary& recording, std::int64_t base);
    SegmentFrames(const SegmentFrames&) = delete;
    SegmentFrames& operator=(const SegmentFrames&) = delete;

    /// The positions that this segment can hold for the recording.
    [[nodiscard]] std::int64_t begin() const noexcept;
    [[nodiscard]] std::int64_t end() const noexcept;

    [[nodiscard]] wire::DataHeader header(std::int64_t position);
    /// The payload for a header that fits, valid until the next call. Returns nothing if the file
    /// ends within it, or if it is far longer than any MTU.
    [[nodiscard]] std::optional<ConstBytes> payload(std::int64_t position,
                                                    const wire::DataHeader& header,
                                                    FrameChecksum kind);

    /// Whether the frame's header fits and it carries a matching checksum of exactly this kind.
    [[nodiscard]] bool has_checksum_at(std::int64_t position, FrameChecksum kind);
    [[nodiscard]] std::optional<FrameFault> check(std::int64_t position, const RecordingMode& mode);
    /// If changing a single bit makes the frame's checksum match, returns its true aligned length.
    /// A torn write or a frame without a checksum passes this test only by chance, with a
    /// probability of about one in 2^28 for each byte of the frame.
    [[nodiscard]] std::optional<std::int64_t> length_without_flipped_bit(std::int64_t position,
                                                                         FrameChecksum kind);

    /// The first position from `from` on at which a header fits, or end().
    [[nodiscard]] std::int64_t next_header(std::int64_t from);
    /// The aligned position after the last byte in [from, to) that is not zero, or `from`.
    [[nodiscard]] std::int64_t end_of_bytes(std::int64_t from, std::int64_t to);
    /// Whether the frames before `position` lead exactly to it, whatever its own header holds.
    [[nodiscard]] bool is_frame_boundary(std::int64_t position);

  private:
    [[nodiscard]] bool verifies(std::int64_t position, const wire::DataHeader& header,
                                FrameChecksum kind);
    [[nodiscard]] std::int64_t skip_zeros(std::int64_t from, std::int64_t to);

    RecordingSummary recording_;
    std::int64_t base_;
    std::vector<std::byte> buffer_;
    FileWindow window_;
};

}  // namespace tern::archive
