#pragma once
// Lets a fast stream with short terms reuse its pages instead of freeing them (DRV-12.6). Its whole
// log is no larger than the huge pages that a stream with long terms holds.
//
// Thread safety: the conductor's thread, except for is_reusing().

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/platform/clock.hpp"

namespace tern::driver {

class ReusedPages {
  public:
    static constexpr std::int64_t kMaxTermLength = std::int64_t{2} << 20;
    /// A stream is fast while it fills each term within this time.
    static constexpr std::int64_t kFastNs = kNanosPerSecond;

    ReusedPages(std::int32_t term_length, const platform::Clock& clock) noexcept
        : term_length_(term_length), clock_(clock) {}

    void follow(std::int64_t position) {
        const std::int64_t term_start = position & -term_length_;
        if (term_start <= term_start_) return;
        const bool is_first = std::exchange(term_start_, term_start) < 0;
        if (is_first) return;
        const std::int64_t now_ns = clock_.nano_time();
        if (now_ns > std::exchange(deadline_ns_, now_ns + kFastNs)) {
            second_round_ = INT64_MAX;
            return;
        }
        second_round_ =
            std::min(second_round_, position + logbuffer::kPartitionCount * term_length_);
        reusing_until_ns_.store(deadline_ns_, std::memory_order_relaxed);
    }

    [[nodiscard]] bool is_reusing() const {
        return clock_.nano_time() <= reusing_until_ns_.load(std::memory_order_relaxed);
    }
    /// True once the stream has gone round its whole log without freeing a page.
    [[nodiscard]] bool has_all_pages() const {
        return term_start_ >= second_round_ && is_reusing();
    }

  private:
    std::int64_t term_length_;
    const platform::Clock& clock_;
    std::int64_t term_start_ = -1;
    std::int64_t deadline_ns_ = INT64_MIN;
    std::int64_t second_round_ = INT64_MAX;
    std::atomic<std::int64_t> reusing_until_ns_{INT64_MIN};
};

}  // namespace tern::driver
