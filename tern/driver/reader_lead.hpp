#pragma once
// How far an image acknowledges beyond its slowest subscriber (DSR-9.5). Pure.

#include <algorithm>
#include <cstdint>
#include <utility>

#include "tern/driver/working_positions.hpp"

namespace tern::driver {

class ReaderLead {
  public:
    /// During a pause, the lead follows the fastest subscriber. Afterwards it shrinks by half of
    /// what the slowest one reads, so that the sender slows down and never stops.
    [[nodiscard]] std::int32_t update(const WorkingPositions& subscribers, bool is_paused,
                                      std::int32_t term_length) noexcept {
        if (!is_paused && lead_ == 0) return 0;
        const auto read =
            std::max<std::int64_t>(subscribers.min - std::exchange(slowest_, subscribers.min), 0);
        const auto wanted = is_paused ? term_length : lead_ - (read / 2 & -kAlignment);
        lead_ = std::max<std::int64_t>(std::min(wanted, subscribers.max - subscribers.min), 0);
        return static_cast<std::int32_t>(lead_);
    }

  private:
    static constexpr std::int64_t kAlignment = 32;

    std::int64_t lead_ = 0;
    std::int64_t slowest_ = 0;
};

}  // namespace tern::driver
