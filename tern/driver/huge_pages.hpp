#pragma once
// Requests huge pages just ahead of a fast stream whose pages are freed behind it (DRV-12.7).
// Allocating and freeing small pages would take a third of the driver's time.
//
// Thread safety: the conductor's thread, except for end().

#include <atomic>
#include <cstdint>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/driver/page_worker.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/platform/clock.hpp"

namespace tern::driver {

class HugePages {
  public:
    static constexpr std::int64_t kLength = platform::Mapping::kHugePageLength;
    static constexpr std::int64_t kMinTermLength = 4 * kLength;
    /// A stream is fast if it fills a huge page within this time.
    static constexpr std::int64_t kFastNs = 400 * kNanosPerMilli;

    HugePages(platform::Mapping& mapping, std::int32_t term_length, PageWorker& worker,
              const platform::Clock& clock) noexcept
        : mapping_(mapping),
          log_length_(std::int64_t{logbuffer::kPartitionCount} * term_length),
          worker_(worker),
          clock_(clock) {}

    /// Requests the next page when the stream has passed the middle of the current one.
    void follow(std::int64_t position) {
        const std::int64_t next = (position + kLength / 2) & -kLength;
        if (next <= considered_) return;
        const bool is_first = std::exchange(considered_, next) < 0;
        if (is_first) return;
        const std::int64_t now_ns = clock_.nano_time();
        if (now_ns > std::exchange(deadline_ns_, now_ns + kFastNs) || next <= position) return;
        auto job = mapping_.huge_page_job(next % log_length_);
        if (job && worker_.add(std::move(job)))
            end_.store(next + kLength, std::memory_order_relaxed);
    }

    /// The position at which the latest huge page ends.
    [[nodiscard]] std::int64_t end() const noexcept { return end_.load(std::memory_order_relaxed); }

  private:
    platform::Mapping& mapping_;
    std::int64_t log_length_;
    PageWorker& worker_;
    const platform::Clock& clock_;
    std::int64_t considered_ = -1;
    std::int64_t deadline_ns_ = INT64_MIN;
    std::atomic<std::int64_t> end_{0};
};

}  // namespace tern::driver
