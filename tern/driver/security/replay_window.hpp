#pragma once
// The counters that a link has accepted recently (SEC-4). Thread safety: none.

#include <algorithm>
#include <bitset>
#include <cstdint>

namespace tern::driver {

class ReplayWindow {
  public:
    static constexpr std::uint64_t kLength = 8192;

    /// False if the counter has been accepted before, or is too old to tell.
    [[nodiscard]] bool is_new(std::uint64_t counter) const noexcept {
        return counter > highest_ || (highest_ - counter < kLength && !seen_[counter % kLength]);
    }

    /// Requires is_new(counter).
    void accept(std::uint64_t counter) noexcept {
        const std::uint64_t step = counter > highest_ ? counter - highest_ : 0;
        if (step >= kLength) seen_.reset();
        for (std::uint64_t i = 1; step < kLength && i < step; ++i)
            seen_[(highest_ + i) % kLength] = false;
        highest_ = std::max(highest_, counter);
        seen_[counter % kLength] = true;
    }

  private:
    std::uint64_t highest_ = 0;
    std::bitset<kLength> seen_;
};

}  // namespace tern::driver
