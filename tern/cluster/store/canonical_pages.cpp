#include "tern/cluster/store/canonical_pages.hpp"

#include <algorithm>
#include <array>
#include <bit>

namespace tern::cluster {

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

}  // namespace tern::cluster
