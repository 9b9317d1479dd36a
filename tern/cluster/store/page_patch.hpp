#pragma once
// Encodes how one page of a store has changed, and applies that (CHG-4). Pure.

#include <cstdint>
#include <string>

#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/store/checkpoint/page_hash.hpp"

namespace tern::cluster {

struct PagePatch {
    /// No encoded patch is longer.
    static constexpr std::size_t kMaxLength = kStorePageLength + 16;

    /// Appends nothing if the pages are equal. Without `before`, the patch replaces any page.
    static void append(std::string& patches, std::uint32_t number, const StorePage* before,
                       const StorePage& after);
    /// Throws Error if the patch is incomplete.
    [[nodiscard]] static PagePatch read(PackedReader& patches);

    /// Returns false if the result is not the leader's page. Throws Error for a malformed patch.
    [[nodiscard]] bool apply(StorePage& page) const;

    std::uint32_t number = 0;
    std::uint32_t checksum = 0;
    bool replaces_page = false;  ///< It applies to a page of zeros.
    ConstBytes edits{};
};

}  // namespace tern::cluster
