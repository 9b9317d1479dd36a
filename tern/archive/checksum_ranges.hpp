#pragma once
// Which checksum the frames in each part of a recording carry, and the encoding of that knowledge
// in `archive.catalog.checksums` (ARF-9.8 of chapter 40).
//
// Thread safety: none. This file does no I/O.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <vector>

#include "tern/archive/checksum.hpp"
#include "tern/base/bytes.hpp"

namespace tern::archive {

/// What a recorded frame holds in place of its session id. The values are stored.
enum class FrameChecksum : std::uint8_t {
    none = 0,
    payload_crc32 = 1,   ///< Aeron's CRC-32 of the payload
    payload_crc32c = 2,  ///< Aeron's CRC-32C of the payload
    whole_frame = 3,     ///< Tern's CRC-32C of the header and the payload
};

[[nodiscard]] FrameChecksum payload_checksum(Checksum algorithm) noexcept;

/// How an archive recorded frames.
struct RecordingMode {
    FrameChecksum checksum = FrameChecksum::none;
    /// Each write was synced before the next one began.
    bool is_synced = false;
    /// The version and flags are known to be those of ordinary messages. That holds for the streams
    /// of a cluster, but not for an application that sets flags of its own.
    bool has_ordinary_flags = false;

    bool operator==(const RecordingMode&) const = default;
};

struct ChecksumRange {
    /// The end of the range that an active recording appends to.
    static constexpr std::int64_t kOpen = INT64_MAX;

    std::int64_t begin = 0;
    std::int64_t end = 0;  ///< exclusive
    RecordingMode mode;

    bool operator==(const ChecksumRange&) const = default;
};

/// Ascending ranges of positions that do not overlap. No checksum is known between them.
class ChecksumRanges {
  public:
    /// Replaces what is known about these positions. A mode without a checksum only erases.
    void assign(const ChecksumRange& range);
    /// Replaces what is known about [begin, end) with what `source` knows.
    void copy_from(const ChecksumRanges& source, std::int64_t begin, std::int64_t end);

    /// The range that contains the position, or null.
    [[nodiscard]] const ChecksumRange* find(std::int64_t position) const noexcept;
    /// The first position after this one at which a range begins or ends, or kOpen.
    [[nodiscard]] std::int64_t next_boundary(std::int64_t position) const noexcept;
    [[nodiscard]] const std::vector<ChecksumRange>& all() const noexcept { return ranges_; }

    bool operator==(const ChecksumRanges&) const = default;

  private:
    std::vector<ChecksumRange> ranges_;
};

struct ChecksumEntry {
    /// Identifies the state of the catalog record for which the ranges are valid.
    std::int32_t stamp = 0;
    ChecksumRanges ranges;

    bool operator==(const ChecksumEntry&) const = default;
};

/// The entries by recording id.
using ChecksumTable = std::map<std::int64_t, ChecksumEntry>;

[[nodiscard]] std::vector<std::byte> encode_checksum_table(const ChecksumTable& table);
/// Accepts any bytes. The error says why they are not a table.
[[nodiscard]] std::expected<ChecksumTable, std::string> decode_checksum_table(ConstBytes bytes);

}  // namespace tern::archive
