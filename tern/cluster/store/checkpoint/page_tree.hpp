#pragma once
// The tree of hashes over a store's pages (STO-5). Its nodes are pages too. Every page has an
// address, which is its number in a pre-order traversal of the complete tree. Pure.

#include <cstdint>

#include "tern/cluster/store/checkpoint/page_hash.hpp"

namespace tern::cluster {

using PageAddress = std::uint32_t;

/// The default value is the root.
struct TreePlace {
    static constexpr int kRootLevel = 4;
    static constexpr std::uint32_t kFanOut = kStorePageLength / sizeof(PageHash);
    /// The other half of the root holds the number of pages.
    static constexpr std::uint32_t kRootFanOut = kFanOut / 2;
    static constexpr std::int64_t kMaxPages = std::int64_t{1} << 31;

    PageAddress address = 0;
    int level = kRootLevel;  ///< The database's own pages have level 0.

    /// The number of addresses in a subtree.
    [[nodiscard]] static constexpr std::uint32_t span(int of_level) {
        constexpr std::array<std::uint32_t, 5> kSpans{1, 257, 65'793, 16'843'009, 2'155'905'153};
        return kSpans[static_cast<std::size_t>(of_level)];
    }
    [[nodiscard]] static constexpr PageAddress address_of_page(std::uint32_t page) {
        PageAddress found = 0;
        for (int each = 0; each < kRootLevel; ++each, page /= kFanOut)
            found += 1 + (page % kFanOut * span(each));
        return found;
    }

    /// The root is its own parent.
    [[nodiscard]] static constexpr PageAddress parent_of(PageAddress other) {
        PageAddress parent = 0;
        for (TreePlace place; place.address != other;
             place = place.child(place.index_towards(other)))
            parent = place.address;
        return parent;
    }

    [[nodiscard]] constexpr PageAddress end() const { return address + span(level); }
    [[nodiscard]] constexpr bool covers(PageAddress other) const {
        return other >= address && other < end();
    }
    [[nodiscard]] constexpr std::uint32_t child_count() const {
        return level == kRootLevel ? kRootFanOut : kFanOut;
    }
    [[nodiscard]] constexpr TreePlace child(std::uint32_t index) const {
        return {address + 1 + (index * span(level - 1)), level - 1};
    }
    /// The index of the child that covers this address.
    [[nodiscard]] constexpr std::uint32_t index_towards(PageAddress other) const {
        return (other - address - 1) / span(level - 1);
    }
};

[[nodiscard]] inline PageHash child_hash(const StorePage& node, std::uint32_t index) {
    return load<PageHash>(node.data() + (index * sizeof(PageHash)));
}

inline constexpr std::size_t kPageCountOffset = TreePlace::kRootFanOut * sizeof(PageHash);

/// A page with a certain content. Messages contain it as it is.
struct PageReference {
    PageAddress address = 0;
    PageHash hash{};
};

}  // namespace tern::cluster
