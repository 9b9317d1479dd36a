#pragma once
// Decides whether a thread that has run out of work yields for a moment before it sleeps.
//
// That saves a wake-up when requests follow each other without a pause, as those of a client that
// waits for each reply. Nearly all recent waits must have been short, so a member at an ordinary
// rate always sleeps. A long yield means that another thread needs the CPU. Lingering stops while
// such yields take more than 2 % of the time.
//
// It does no I/O. Thread safety: one thread.

#include <algorithm>
#include <cstdint>
#include <utility>

#include "tern/base/duration.hpp"

namespace tern::platform {

class Lingering {
  public:
    static constexpr std::int64_t kShortWaitNs = 400 * kNanosPerMicro;
    /// A short wait adds 1 to the score, and a long one subtracts more than a request has waits.
    static constexpr int kScoreNeeded = 16;
    static constexpr int kMaxScore = 64;
    static constexpr int kLongWaitPenalty = 8;
    static constexpr std::int64_t kLongYieldNs = kNanosPerMilli;
    /// Each long yield must be offset by this many times its duration without another one.
    static constexpr std::int64_t kSleepsForYield = 50;
    /// Up to this much earlier time counts towards that, so a rare long yield causes no pause.
    static constexpr std::int64_t kMaxCreditNs = 250 * kNanosPerMilli;

    /// Call it after each pass without work.
    [[nodiscard]] bool should_yield(std::int64_t now_ns) noexcept {
        if (wait_begin_ns_ == kNotWaiting) wait_begin_ns_ = now_ns;
        return score_ >= kScoreNeeded && now_ns - wait_begin_ns_ < kShortWaitNs &&
               !is_crowded(now_ns);
    }
    [[nodiscard]] bool is_crowded(std::int64_t now_ns) const noexcept {
        return now_ns < crowded_until_ns_;
    }
    void on_yield(std::int64_t begin_ns, std::int64_t end_ns) noexcept {
        if (end_ns - begin_ns <= kLongYieldNs) return;
        crowded_until_ns_ = std::max(crowded_until_ns_, end_ns - kMaxCreditNs) +
                            (kSleepsForYield * (end_ns - begin_ns));
    }
    /// A pass that began at this time has found work.
    void on_work(std::int64_t now_ns) noexcept {
        if (wait_begin_ns_ == kNotWaiting) return;
        const bool is_short = now_ns - std::exchange(wait_begin_ns_, kNotWaiting) < kShortWaitNs;
        score_ = std::clamp(score_ + (is_short ? 1 : -kLongWaitPenalty), 0, kMaxScore);
    }

  private:
    static constexpr std::int64_t kNotWaiting = INT64_MIN;

    std::int64_t wait_begin_ns_ = kNotWaiting;
    std::int64_t crowded_until_ns_ = INT64_MIN;
    int score_ = 0;
};

}  // namespace tern::platform
