#pragma once
// Decides when a thread that sleeps between events runs all of its agents' duties.
//
// Such a round is a tick. It serves the timeouts that need no exact deadline, and the housekeeping
// that no message waits for. Ticks are frequent after activity, and rare while only heartbeats
// flow. A tick begins when the thread has run out of work, and lasts until it sleeps.
//
// It does no I/O, so the simulator follows the same rules. Thread safety: one thread at a time.

#include <algorithm>
#include <cstdint>
#include <utility>

#include "tern/base/duration.hpp"

namespace tern::platform {

class Ticks {
  public:
    static constexpr std::int64_t kActiveIntervalNs = 5 * kNanosPerMilli;
    static constexpr std::int64_t kQuietIntervalNs = 100 * kNanosPerMilli;
    /// Ticks stay frequent for this long after activity.
    static constexpr std::int64_t kActivePeriodNs = 200 * kNanosPerMilli;
    /// An agent whose output is blocked tries again after this time, if no event will tell it.
    static constexpr std::int64_t kRetryNs = 50 * kNanosPerMicro;
    /// A thread that needs more passes than this without a sleep is busy, and postpones nothing.
    static constexpr int kShortRun = 8;

    // Agents call these three through their Clock, which describes them.
    void wake_by(std::int64_t deadline_ns) noexcept {
        deadline_ns_ = std::min(deadline_ns_, deadline_ns);
    }
    void note_activity() noexcept { has_activity_ = true; }
    [[nodiscard]] bool is_between() const noexcept { return is_between_; }

    [[nodiscard]] std::int64_t deadline_ns() const noexcept { return deadline_ns_; }
    [[nodiscard]] bool is_active(std::int64_t now_ns) const noexcept {
        return has_activity_ || is_between_ || now_ns < active_end_ns_;
    }

    /// Precedes each pass over the agents. Returns true if a tick begins, in which all must run.
    bool begin_pass(std::int64_t now_ns, bool may_postpone) noexcept {
        if (std::exchange(has_activity_, false)) active_end_ns_ = now_ns + kActivePeriodNs;
        const bool is_busy = passes_ == kShortRun;
        const bool is_tick =
            now_ns >= deadline_ns_ || (is_busy && now_ns >= ticked_ns_ + kActiveIntervalNs);
        if (is_tick) {
            ticked_ns_ = now_ns;
            deadline_ns_ = INT64_MAX;
        }
        is_between_ = may_postpone && !is_tick && !is_busy && now_ns < active_end_ns_;
        passes_ = is_tick || is_busy ? kShortRun : passes_ + 1;
        return is_tick;
    }

    /// Follows a pass without work. Returns when the next pass is due, which may be at once.
    std::int64_t begin_sleep(std::int64_t now_ns) noexcept {
        const bool is_active = this->is_active(now_ns);
        const std::int64_t interval_ns = is_active ? kActiveIntervalNs : kQuietIntervalNs;
        // A quiet thread that a heartbeat has woken ticks early, which saves a wake-up.
        if (now_ns >= ticked_ns_ + (is_active ? interval_ns : interval_ns / 2)) wake_by(now_ns);
        if (now_ns < deadline_ns_) passes_ = 0;
        return std::min(deadline_ns_, ticked_ns_ + interval_ns);
    }

  private:
    std::int64_t deadline_ns_ = INT64_MIN;
    std::int64_t ticked_ns_ = INT64_MIN;
    std::int64_t active_end_ns_ = INT64_MIN;
    int passes_ = 0;  // since the last sleep
    bool has_activity_ = false;
    bool is_between_ = false;
};

}  // namespace tern::platform
