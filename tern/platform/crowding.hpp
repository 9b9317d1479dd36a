#pragma once
// Whether an idle thread with sockets had better sleep than yield, where threads share CPUs.
//
// A yield that takes long has let somebody else run, and who yields again may wait for a whole time
// slice; who sleeps is woken by a datagram, and runs at once. But what comes by shared memory wakes
// nobody: a thread that often finds work after sleeping in vain puts up with longer yields.
//
// Thread safety: none.

#include <algorithm>
#include <cstdint>

#include "tern/base/duration.hpp"

namespace tern::platform {

class Crowding {
  public:
    static constexpr std::int64_t kFirstSleepNs = 50 * kNanosPerMicro;

    [[nodiscard]] bool is_crowded(std::int64_t now_ns) const noexcept {
        return now_ns < crowded_until_ns_;
    }
    void on_yield(std::int64_t begin_ns, std::int64_t end_ns) noexcept {
        const std::int64_t yield_ns = end_ns - begin_ns;
        if (yield_ns <= (end_ns < patient_until_ns_ ? kPatientYieldNs : kLongYieldNs)) return;
        crowded_until_ns_ = end_ns + kSleepsForYield * yield_ns;
        is_hogged_ = yield_ns > kPatientYieldNs;
    }
    /// `is_woken`: by a datagram.
    void on_sleep(std::int64_t begin_ns, std::int64_t sleep_ns, bool is_woken) noexcept {
        if (is_woken) misses_ = std::max(misses_ - 1, 0);
        // What is found after longer ones is rare, and mostly a timer's.
        unwoken_ns_ = !is_woken && sleep_ns <= 2 * kFirstSleepNs ? begin_ns : kNone;
    }
    void on_work() noexcept {
        if (unwoken_ns_ == kNone) return;
        misses_ = std::min(misses_ + kWakesForMiss, kManyMisses);
        if (misses_ == kManyMisses) {
            patient_until_ns_ = unwoken_ns_ + kNanosPerSecond;
            if (!is_hogged_) crowded_until_ns_ = kNone;
        }
        unwoken_ns_ = kNone;
    }

  private:
    static constexpr std::int64_t kNone = INT64_MIN;
    static constexpr std::int64_t kLongYieldNs = 5 * kNanosPerMicro;
    static constexpr std::int64_t kPatientYieldNs = 500 * kNanosPerMicro;
    /// It sleeps instead for so many times as long as that yield took.
    static constexpr std::int64_t kSleepsForYield = 50;
    static constexpr int kWakesForMiss = 3;
    static constexpr int kManyMisses = 8 * kWakesForMiss;

    std::int64_t crowded_until_ns_ = kNone;
    std::int64_t patient_until_ns_ = kNone;
    std::int64_t unwoken_ns_ = kNone;  // of the last sleep, if its time ended it
    int misses_ = 0;                   // work after such sleeps, less what datagrams made up for
    bool is_hogged_ = false;           // by somebody who does not yield in turn
};

}  // namespace tern::platform
