#pragma once
// The checksum in the padding of a term or snapshot entry of recording.log (CLF-22.3). Pure.
//
// Aeron and earlier releases of Tern change two fields in place without knowing of it: the end of a
// term, and whether a snapshot is valid. The checksum leaves both out, except for a snapshot at
// position 0, without which a member would start from an empty state. Aeron also copies stale
// padding into new entries, so the tag that marks a checksum depends on the entry's offset.

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>

#include "tern/archive/checksum.hpp"
#include "tern/base/bytes.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

namespace entry_layout {
inline constexpr std::size_t kLogPosition = 24;
inline constexpr std::size_t kType = 44;
inline constexpr std::size_t kFieldsEnd = 48;
inline constexpr std::size_t kTag = 52;
inline constexpr std::size_t kChecksum = 56;
inline constexpr std::uint32_t kLength = 64;
/// A tag that is wrong in so few bits is taken for a damaged one.
inline constexpr int kMaxFlippedTagBits = 3;

[[nodiscard]] inline std::uint32_t tag(std::int64_t offset) {
    return 0x4E52'4554U ^ static_cast<std::uint32_t>(offset);  // "TERN"
}

[[nodiscard]] inline std::int32_t checksum(ConstBytes slot) {
    std::array<std::byte, kFieldsEnd> fields{};
    std::ranges::copy(slot.first(kFieldsEnd), fields.begin());
    const auto type = load<std::uint32_t>(&fields[kType]) & 0x7FFF'FFFFU;
    if (type == 0) {
        store(&fields[kLogPosition], std::int64_t{0});
    } else if (load<std::int64_t>(&fields[kLogPosition]) != 0) {
        store(&fields[kType], type);
    }
    return archive::compute_checksum(archive::Checksum::crc32c, fields);
}
}  // namespace entry_layout

enum class EntryCheck : std::uint8_t { absent, right, wrong };

inline void seal_entry(Bytes slot, std::int64_t offset) {
    store(&slot[entry_layout::kTag], entry_layout::tag(offset));
    store(&slot[entry_layout::kChecksum], entry_layout::checksum(slot));
}

[[nodiscard]] inline bool has_tag(ConstBytes slot, std::int64_t offset) {
    return load<std::uint32_t>(&slot[entry_layout::kTag]) == entry_layout::tag(offset);
}

/// Damage to the tag does not hide damage to the fields, unless it makes the tag that of another
/// entry in the file. If only the tag is damaged, the checksum counts as absent, and is renewed.
[[nodiscard]] inline EntryCheck check_entry(ConstBytes slot, std::int64_t offset,
                                            std::int64_t file_size) {
    using namespace entry_layout;
    const bool is_right = load<std::int32_t>(&slot[kChecksum]) == checksum(slot);
    if (has_tag(slot, offset)) return is_right ? EntryCheck::right : EntryCheck::wrong;
    const auto found = load<std::uint32_t>(&slot[kTag]);
    const auto named_offset = found ^ tag(0);
    const bool is_stale = named_offset % kLength == 0 && named_offset < file_size;
    const bool is_damaged = std::popcount(found ^ tag(offset)) <= kMaxFlippedTagBits &&
                            !planted(Fault::damaged_tag_hides_damage);
    return is_damaged && !is_stale && !is_right ? EntryCheck::wrong : EntryCheck::absent;
}

}  // namespace tern::cluster
