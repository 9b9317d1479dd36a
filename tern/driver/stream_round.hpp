#pragma once
// Looks after all streams of a kind once in each timer interval, after few of them in each duty
// cycle: with ten thousand at once the thread would do nothing else for many milliseconds.

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace tern::driver {

/// How often the sender and the receiver look at the timers of many idle streams. Each look costs a
/// cache miss per stream, and the interval is short compared with that of heartbeats.
[[nodiscard]] constexpr std::int64_t idle_scan_interval_ns(std::size_t streams) noexcept {
    return std::clamp<std::int64_t>(static_cast<std::int64_t>(streams) * 20'000, 2'000'000,
                                    20'000'000);
}

class StreamRound {
  public:
    static constexpr std::size_t kStreamsPerCycle = 64;
    /// What is left then comes at once: cycles may be few and far between.
    static constexpr std::int64_t kMaxDurationNs = 500'000'000;
    static constexpr std::int64_t kPausePerCycleNs = 30'000'000;

    /// The next round, unless the last one is still on its way.
    void begin(std::size_t size, std::int64_t now_ns) noexcept {
        if (left_ > 0 || now_ns < next_ns_) return;
        // A short timer interval must not make many idle streams expensive.
        const auto cycles = static_cast<std::int64_t>(size / kStreamsPerCycle);
        next_ns_ = now_ns + std::min(cycles * kPausePerCycleNs, kMaxDurationNs);
        left_ = size;
        deadline_ns_ = now_ns + kMaxDurationNs;
    }
    /// Calls `look(index)` for the next few of a list that has `size` entries now. Entries may have
    /// left it since the last cycle: then the round comes to some a second time, and leaves out
    /// none.
    template <typename Look>
    void go_on(std::size_t size, std::int64_t now_ns, Look&& look) {
        const std::size_t end = std::min(left_, size);
        left_ = now_ns < deadline_ns_ ? end - std::min(end, kStreamsPerCycle) : 0;
        for (std::size_t i = left_; i < end; ++i) look(i);
    }

  private:
    std::size_t left_ = 0;  // from the list's beginning
    std::int64_t deadline_ns_ = 0;
    std::int64_t next_ns_ = INT64_MIN;
};

}  // namespace tern::driver
