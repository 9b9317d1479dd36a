#include "tern/cluster/store/canonical_pages.hpp"

#include <algorithm>
#include <array>
#include <bit>

namespace tern::cluster {
namespace {

/// SQLite leaves copies of the cells that it has moved between a page's cell pointers and its
/// cells, even with secure_delete. Other kinds of page begin with the high byte of a page number,
/// which could look like the type of a B-tree page only in a very long file.
void clear_unallocated_space(Bytes page, bool is_first, std::size_t page_count) {
    const std::size_t header = is_first ? 100 : 0;
    const auto type = std::to_integer<std::size_t>(page[header]);
    const bool is_interior = type == 2 || type == 5;
    if ((!is_interior && type != 10 && type != 13) || type << 24 <= page_count) return;
    const auto field = [&](std::size_t offset) -> std::size_t {
        return std::byteswap(load<std::uint16_t>(&page[header + offset]));
    };
    const std::size_t begin = header + (is_interior ? 12 : 8) + (2 * field(3));
    const std::size_t end = std::min(field(5), page.size());
    if (begin < end) std::ranges::fill(page.subspan(begin, end - begin), std::byte{});
}

}  // namespace

void clear_own_counters(Bytes first_page) {
    for (const int offset : {24, 92, 96}) store(first_page.data() + offset, std::uint32_t{0});
}

/// The free list is a chain of trunk pages. Each has the number of the next, a count, and the
/// numbers of that many free pages. They are big-endian, and the first page has the number 1.
CanonicalPages::CanonicalPages(WorkingFile& file)
    : file_(file), is_free_(static_cast<std::size_t>(file.size()) / kStorePageLength) {
    constexpr std::size_t kWordOfFirstTrunk = 8;
    std::array<std::uint32_t, kStorePageLength / 4> words{};
    const auto read = [&](std::int64_t number) {
        file.read((number - 1) * WorkingFile::kPageLength,
                  std::as_writable_bytes(std::span(words)));
        for (std::uint32_t& word : words) word = std::byteswap(word);
    };
    const auto exists = [&](std::size_t number) { return number > 1 && number <= is_free_.size(); };
    read(1);
    std::uint32_t trunk = words[kWordOfFirstTrunk];
    for (std::size_t left = is_free_.size(); left > 0 && exists(trunk); --left, trunk = words[0]) {
        read(trunk);
        const std::size_t count = std::min<std::size_t>(words[1], words.size() - 2);
        for (const std::uint32_t number : std::span(words).subspan(2, count)) {
            if (exists(number)) is_free_[number - 1] = true;
        }
    }
}

ConstBytes CanonicalPages::next() {
    constexpr std::size_t kPagesPerPart = 16;
    part_.resize(std::min(is_free_.size() - next_page_, kPagesPerPart) * kStorePageLength);
    for (Bytes rest = part_; !rest.empty(); rest = rest.subspan(kStorePageLength), ++next_page_) {
        const Bytes page = rest.first(kStorePageLength);
        if (is_free_[next_page_]) {
            std::ranges::fill(page, std::byte{});
        } else {
            file_.read(static_cast<std::int64_t>(next_page_ * kStorePageLength), page);
        }
        if (next_page_ == 0) clear_own_counters(page);
    }
    return part_;
}

bool CanonicalPages::clear_unused_bytes(std::int64_t first_page, std::int64_t end_page) {
    bool has_changed = false;
    StorePage before;
    for (std::int64_t number = first_page; number < end_page; ++number) {
        file_.read(number * WorkingFile::kPageLength, before);
        StorePage page = is_free_[static_cast<std::size_t>(number)] ? StorePage{} : before;
        clear_unallocated_space(page, number == 0, is_free_.size());
        if (page == before) continue;
        file_.write(number * WorkingFile::kPageLength, page);
        has_changed = true;
    }
    return has_changed;
}

}  // namespace tern::cluster
