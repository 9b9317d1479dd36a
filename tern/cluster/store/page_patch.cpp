#include "tern/cluster/store/page_patch.hpp"

#include <algorithm>
#include <cstring>

#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {
namespace {

/// In the length of a patch, it replaces the page. In the length of an edit, it moves bytes.
constexpr std::uint16_t kPatchFlag = 0x8000;
constexpr std::size_t kPatchWord = sizeof(std::uint64_t);
/// SQLite shifts an array of 2-byte offsets when it inserts or deletes a cell.
constexpr std::size_t kCellOffsetLength = 2;
constexpr std::size_t kShortestMove = 16;
constexpr StorePage kPageOfZeros{};

std::uint32_t patch_checksum(std::uint32_t number, const StorePage& page) {
    return static_cast<std::uint32_t>(mix_bytes(mix_word(0, number), page));
}

/// Returns the number of equal bytes from offset `from` of the old page and `at` of the new one.
std::size_t count_equal_bytes(const StorePage& before, std::size_t from, const StorePage& after,
                              std::size_t at) {
    constexpr std::size_t kBlock = 256;
    const std::byte* const left = before.data() + from;
    const std::byte* const right = after.data() + at;
    const std::size_t most = kStorePageLength - std::max(from, at);
    std::size_t count = 0;
    while (count + kBlock <= most && std::memcmp(left + count, right + count, kBlock) == 0)
        count += kBlock;
    while (count + kPatchWord <= most &&
           load<std::uint64_t>(left + count) == load<std::uint64_t>(right + count))
        count += kPatchWord;
    while (count < most && left[count] == right[count]) ++count;
    return count;
}

/// Returns the offset of the first byte from `at` on that differs, or the page's length.
std::size_t skip_equal_bytes(const StorePage& before, const StorePage& after, std::size_t at) {
    return at + count_equal_bytes(before, at, after, at);
}

/// Returns the offset from which the page has moved bytes to `at`, or `at` if it has not.
std::size_t find_move(const StorePage& before, const StorePage& after, std::size_t at) {
    if (at < kCellOffsetLength || at + kCellOffsetLength + kShortestMove > kStorePageLength)
        return at;
    for (const std::size_t from : {at - kCellOffsetLength, at + kCellOffsetLength}) {
        if (std::memcmp(&before[from], &after[at], kShortestMove) == 0) return from;
    }
    return at;
}

/// Appends one edit that begins at `at`, and returns its end. Each edit is followed by enough equal
/// or moved bytes to pay for its header, which is why a patch is hardly longer than a page.
std::size_t append_edit(std::string& edits, const StorePage& before, const StorePage& after,
                        std::size_t at) {
    append_packed(edits, static_cast<std::uint16_t>(at));
    if (const std::size_t from = find_move(before, after, at); from != at) {
        const std::size_t length = count_equal_bytes(before, from, after, at);
        append_packed(edits, static_cast<std::uint16_t>(length | kPatchFlag));
        append_packed(edits, static_cast<std::uint16_t>(from));
        return at + length;
    }
    std::size_t end = at + 1;
    for (; end + kPatchWord <= kStorePageLength; end += kPatchWord) {
        if (load<std::uint64_t>(&before[end]) == load<std::uint64_t>(&after[end]) ||
            find_move(before, after, end) != end)
            break;
    }
    if (end + kPatchWord > kStorePageLength) end = kStorePageLength;
    while (before[end - 1] == after[end - 1]) --end;
    append_packed(edits, static_cast<std::uint16_t>(end - at));
    edits += as_text(ConstBytes(after).subspan(at, end - at));
    return end;
}

}  // namespace

void PagePatch::append(std::string& patches, std::uint32_t number, const StorePage* before,
                       const StorePage& after) {
    const StorePage& base = before != nullptr ? *before : kPageOfZeros;
    std::size_t at = skip_equal_bytes(base, after, 0);
    if (at == kStorePageLength && before != nullptr) return;
    append_packed(patches, number);
    append_packed(patches, patch_checksum(number, after));
    append_packed(patches, std::uint16_t{0});
    const std::size_t begin = patches.size();
    while (at < kStorePageLength)
        at = skip_equal_bytes(base, after, append_edit(patches, base, after, at));
    const auto length = (patches.size() - begin) | (before == nullptr ? kPatchFlag : 0U);
    store(std::as_writable_bytes(std::span(patches)).data() + begin - sizeof(std::uint16_t),
          static_cast<std::uint16_t>(length));
}

PagePatch PagePatch::read(PackedReader& patches) {
    PagePatch patch{.number = patches.value<std::uint32_t>(),
                    .checksum = patches.value<std::uint32_t>()};
    const auto length = patches.value<std::uint16_t>();
    patch.replaces_page = (length & kPatchFlag) != 0;
    patch.edits = patches.bytes(length % kPatchFlag);
    return patch;
}

bool PagePatch::apply(StorePage& page) const {
    if (replaces_page) page = kPageOfZeros;
    const StorePage before = page;
    for (PackedReader reader(edits, "the patch of a page"); !reader.rest().empty();) {
        const std::size_t at = reader.value<std::uint16_t>();
        const auto word = reader.value<std::uint16_t>();
        const std::size_t length = word % kPatchFlag;
        const std::size_t from = word >= kPatchFlag ? reader.value<std::uint16_t>() : at;
        reader.require(std::max(at, from) + length <= kStorePageLength, "an edit leaves the page");
        std::ranges::copy(
            word >= kPatchFlag ? ConstBytes(before).subspan(from, length) : reader.bytes(length),
            page.begin() + at);
    }
    return patch_checksum(number, page) == checksum;
}

}  // namespace tern::cluster
