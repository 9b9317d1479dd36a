#pragma once
// Computes and checks the checksum of one recorded frame (ARF-9.5 and ARF-9.8 of chapter 40).
//
// A payload is always passed with its alignment bytes. Thread safety: pure functions.

#include <cstdint>
#include <optional>
#include <string_view>

#include "tern/archive/catalog.hpp"
#include "tern/archive/checksum_ranges.hpp"
#include "tern/base/bytes.hpp"
#include "tern/wire/data_header.hpp"

namespace tern::archive {

/// Copies a block of frames, or the header of one padding frame, and stores each checksum in the
/// copy. The first frame's whole-frame checksum is complemented, which marks the start of a write.
/// Returns false if a frame length does not fit the block.
[[nodiscard]] bool copy_with_checksums(FrameChecksum kind, ConstBytes frames, Bytes copy) noexcept;

[[nodiscard]] std::int32_t frame_checksum(FrameChecksum kind, const wire::DataHeader& header,
                                          ConstBytes payload) noexcept;
/// Whether the frame carries a checksum of exactly this kind, and it matches.
[[nodiscard]] bool has_checksum(FrameChecksum kind, const wire::DataHeader& header,
                                ConstBytes payload) noexcept;
/// Whether the frame is intact and marked as the first one of a write.
[[nodiscard]] bool begins_write(const wire::DataHeader& header, ConstBytes payload) noexcept;

/// Whether the length, type, term offset, term id and stream id are possible at this position.
[[nodiscard]] bool header_fits(const wire::DataHeader& header, const RecordingSummary& recording,
                               std::int64_t position) noexcept;
/// How many bytes after a header that fits are passed as the payload. Padding has none, unless it
/// is short enough to be a data frame whose type was changed and only payloads have checksums.
[[nodiscard]] std::int64_t checked_payload_length(FrameChecksum kind,
                                                  const wire::DataHeader& header,
                                                  const RecordingSummary& recording) noexcept;

enum class FrameFault : std::uint8_t { header, flags, checksum };

/// Completes the sentence "the frame ...".
[[nodiscard]] std::string_view to_string(FrameFault fault) noexcept;

/// Checks a frame whose header fits. A checksum of another kind is accepted if it matches, because
/// the `checksum` command of any archive tool may have replaced the recorded one.
[[nodiscard]] std::optional<FrameFault> check_contents(const RecordingMode& mode,
                                                       const wire::DataHeader& header,
                                                       ConstBytes payload,
                                                       const RecordingSummary& recording) noexcept;

}  // namespace tern::archive
