#pragma once
// Keeps pages that were read from a checkpoint, so that they need not be read and verified again.
// Each page has one place, which it takes from the page before. Thread safety: none.

#include <cstdint>
#include <memory>
#include <vector>

#include "tern/cluster/store/checkpoint/page_hash.hpp"

namespace tern::cluster {

class RecentPages {
  public:
    /// Without a capacity, it keeps nothing.
    explicit RecentPages(std::size_t capacity = 0) : places_(capacity) {}

    /// Returns null unless it has the page.
    [[nodiscard]] const StorePage* find(std::uint32_t number) const noexcept {
        if (places_.empty()) return nullptr;
        const Place& place = places_[number % places_.size()];
        return place.number == number ? place.bytes.get() : nullptr;
    }

    void add(std::uint32_t number, const StorePage& page) {
        if (places_.empty()) return;
        Place& place = places_[number % places_.size()];
        if (!place.bytes) place.bytes = std::make_unique_for_overwrite<StorePage>();
        *place.bytes = page;
        place.number = number;
    }

    void clear() noexcept {
        for (Place& place : places_) place.number = kNone;
    }

  private:
    static constexpr std::uint32_t kNone = UINT32_MAX;

    struct Place {
        std::uint32_t number = kNone;
        std::unique_ptr<StorePage> bytes;
    };

    std::vector<Place> places_;
};

}  // namespace tern::cluster
