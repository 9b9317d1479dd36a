#include "tern/archive/checksum_ranges.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <span>

namespace tern::archive {
namespace {

constexpr std::array<char, 8> kTableMagic{'T', 'E', 'R', 'N', 'C', 'S', 'U', 'M'};
constexpr std::uint32_t kTableVersion = 1;
constexpr std::uint32_t kRangeIsSynced = 1;
constexpr std::uint32_t kRangeHasOrdinaryFlags = 2;

struct StoredTableHeader {
    std::array<char, 8> magic;
    std::uint32_t version;
    std::uint32_t entry_count;
};
struct StoredEntry {
    std::int64_t recording_id;
    std::int32_t stamp;
    std::uint32_t range_count;
};
struct StoredRange {
    std::int64_t begin;
    std::int64_t end;
    std::uint32_t checksum;
    std::uint32_t flags;
};
static_assert(sizeof(StoredTableHeader) == 16 && sizeof(StoredEntry) == 16 &&
              sizeof(StoredRange) == 24);

template <typename Stored>
void append_stored(std::vector<std::byte>& bytes, const Stored& value) {
    bytes.resize(bytes.size() + sizeof(Stored));
    store(bytes.data() + bytes.size() - sizeof(Stored), value);
}

template <typename Stored>
std::optional<Stored> take_stored(ConstBytes& bytes) {
    if (bytes.size() < sizeof(Stored)) return std::nullopt;
    const auto value = load<Stored>(bytes.data());
    bytes = bytes.subspan(sizeof(Stored));
    return value;
}

std::optional<ChecksumRanges> take_ranges(ConstBytes& bytes, std::uint32_t count) {
    ChecksumRanges ranges;
    std::int64_t previous_end = 0;
    for (std::uint32_t i = 0; i < count; ++i) {
        const auto stored = take_stored<StoredRange>(bytes);
        if (!stored || stored->begin < previous_end || stored->end <= stored->begin ||
            stored->checksum == 0 ||
            stored->checksum > static_cast<std::uint32_t>(FrameChecksum::whole_frame) ||
            stored->flags > (kRangeIsSynced | kRangeHasOrdinaryFlags)) {
            return std::nullopt;
        }
        ranges.assign({stored->begin,
                       stored->end,
                       {.checksum = static_cast<FrameChecksum>(stored->checksum),
                        .is_synced = (stored->flags & kRangeIsSynced) != 0,
                        .has_ordinary_flags = (stored->flags & kRangeHasOrdinaryFlags) != 0}});
        previous_end = stored->end;
    }
    return ranges;
}

}  // namespace

FrameChecksum payload_checksum(Checksum algorithm) noexcept {
    if (algorithm == Checksum::none) return FrameChecksum::none;
    return algorithm == Checksum::crc32 ? FrameChecksum::payload_crc32
                                        : FrameChecksum::payload_crc32c;
}

void ChecksumRanges::assign(const ChecksumRange& range) {
    if (range.begin >= range.end) return;
    const auto append = [this](const ChecksumRange& next) {
        if (next.begin >= next.end || next.mode.checksum == FrameChecksum::none) return;
        if (!ranges_.empty() && ranges_.back().end == next.begin &&
            ranges_.back().mode == next.mode) {
            ranges_.back().end = next.end;
        } else {
            ranges_.push_back(next);
        }
    };
    const auto first = std::ranges::upper_bound(ranges_, range.begin, {}, &ChecksumRange::end);
    const std::vector<ChecksumRange> later(first, ranges_.end());
    ranges_.erase(first, ranges_.end());
    if (!later.empty()) append({later.front().begin, range.begin, later.front().mode});
    append(range);
    for (const auto& old : later) append({std::max(old.begin, range.end), old.end, old.mode});
}

void ChecksumRanges::copy_from(const ChecksumRanges& source, std::int64_t begin, std::int64_t end) {
    assign({begin, end, {}});
    for (const auto& range : source.ranges_) {
        assign({std::max(range.begin, begin), std::min(range.end, end), range.mode});
    }
}

const ChecksumRange* ChecksumRanges::find(std::int64_t position) const noexcept {
    const auto found = std::ranges::upper_bound(ranges_, position, {}, &ChecksumRange::end);
    return found != ranges_.end() && found->begin <= position ? &*found : nullptr;
}

std::int64_t ChecksumRanges::next_boundary(std::int64_t position) const noexcept {
    const auto found = std::ranges::upper_bound(ranges_, position, {}, &ChecksumRange::end);
    if (found == ranges_.end()) return ChecksumRange::kOpen;
    return found->begin > position ? found->begin : found->end;
}

std::vector<std::byte> encode_checksum_table(const ChecksumTable& table) {
    std::vector<std::byte> bytes;
    append_stored(bytes, StoredTableHeader{kTableMagic, kTableVersion,
                                           static_cast<std::uint32_t>(table.size())});
    for (const auto& [id, entry] : table) {
        const auto& ranges = entry.ranges.all();
        append_stored(bytes,
                      StoredEntry{id, entry.stamp, static_cast<std::uint32_t>(ranges.size())});
        for (const auto& [begin, end, mode] : ranges) {
            const std::uint32_t flags = (mode.is_synced ? kRangeIsSynced : 0) |
                                        (mode.has_ordinary_flags ? kRangeHasOrdinaryFlags : 0);
            append_stored(
                bytes, StoredRange{begin, end, static_cast<std::uint32_t>(mode.checksum), flags});
        }
    }
    append_stored(bytes, compute_checksum(Checksum::crc32c, bytes));
    return bytes;
}

std::expected<ChecksumTable, std::string> decode_checksum_table(ConstBytes bytes) {
    if (bytes.size() < sizeof(StoredTableHeader) + sizeof(std::int32_t)) {
        return std::unexpected("it is shorter than its header");
    }
    ConstBytes rest = bytes.first(bytes.size() - sizeof(std::int32_t));
    if (compute_checksum(Checksum::crc32c, rest) !=
        load<std::int32_t>(bytes.data() + rest.size())) {
        return std::unexpected("its own checksum does not match");
    }
    const StoredTableHeader header = *take_stored<StoredTableHeader>(rest);
    if (header.magic != kTableMagic) return std::unexpected("it is another kind of file");
    if (header.version != kTableVersion) {
        return std::unexpected(fmt::format("it has version {}, and this release reads version {}",
                                           header.version, kTableVersion));
    }
    ChecksumTable table;
    std::int64_t previous_id = -1;
    for (std::uint32_t i = 0; i < header.entry_count; ++i) {
        const auto entry = take_stored<StoredEntry>(rest);
        auto ranges = entry ? take_ranges(rest, entry->range_count) : std::nullopt;
        if (!ranges || entry->recording_id <= previous_id) {
            return std::unexpected(fmt::format("its entry {} is malformed", i));
        }
        previous_id = entry->recording_id;
        table[previous_id] = {entry->stamp, std::move(*ranges)};
    }
    if (!rest.empty()) return std::unexpected("bytes follow its last entry");
    return table;
}

}  // namespace tern::archive
