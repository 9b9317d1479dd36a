#pragma once
// Ends a query that takes too long (STO-1). A limit on steps is not enough, because one step can
// read a whole table, as count(*) does. Thread safety: none.

#include <cstdint>
#include <optional>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/platform/clock.hpp"

namespace tern::cluster {

class QueryTimer {
  public:
    static constexpr std::int64_t kMaxSeconds = 5;
    static constexpr int kStepsPerPageRead = 16;

    /// It never expires without a clock.
    explicit QueryTimer(const platform::Clock* clock = nullptr) noexcept : clock_(clock) {}

    /// The time counts from the first reading of the clock, which a short query never needs.
    void add_steps(std::int64_t count) noexcept {
        if (clock_ == nullptr) return;
        steps_ += count;
        if (steps_ < kStepsPerReading) return;
        steps_ = 0;
        const std::int64_t now_ns = clock_->nano_time();
        if (!deadline_ns_) deadline_ns_ = now_ns + (kMaxSeconds * kNanosPerSecond);
        has_expired_ = now_ns > *deadline_ns_ && !planted(Fault::query_never_expires);
    }
    [[nodiscard]] bool has_expired() const noexcept { return has_expired_; }

  private:
    static constexpr int kStepsPerReading = 1000;

    const platform::Clock* clock_;
    std::int64_t steps_ = 0;
    std::optional<std::int64_t> deadline_ns_;
    bool has_expired_ = false;
};

}  // namespace tern::cluster
