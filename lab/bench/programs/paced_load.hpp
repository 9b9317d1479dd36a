#pragma once
// The load of `./dev bench paced`, which is the same for Tern and for the bare quorum.

#include <sys/prctl.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string>
#include <vector>

namespace paced {

/// Makes `rate` calls a second, or one at a time if it is 0, and prints their latencies as JSON.
/// A latency counts from when the call was due, so a stall shows in all the calls that it delays.
///
/// `client.begin()` returns whether it began a call. `client.poll(timeout)` returns how many have
/// finished since it was last called. Calls finish in their order.
inline void measure(auto& client, double rate, double seconds) {
    using Clock = std::chrono::steady_clock;
    using Seconds = std::chrono::duration<double>;
    constexpr Seconds kLongestWait(0.01);
    prctl(PR_SET_TIMERSLACK, 1);
    std::vector<double> times;  // when each call was due, and then its latency
    times.reserve(static_cast<std::size_t>(std::max(rate, 100'000.0) * seconds));
    std::size_t done = 0;
    const auto now = [start = Clock::now()] { return Seconds(Clock::now() - start).count(); };
    for (;;) {
        const double due = rate > 0 ? static_cast<double>(times.size()) / rate : now();
        const bool is_idle = done == times.size();
        if (due >= seconds && is_idle) break;
        const bool may_begin = due < seconds && (rate > 0 || is_idle);
        if (may_begin && due <= now() && client.begin()) {
            times.push_back(due);
            continue;
        }
        const auto wait = may_begin ? Seconds(std::max(due - now(), 0.0)) : kLongestWait;
        const auto timeout = std::chrono::duration_cast<std::chrono::nanoseconds>(wait);
        for (auto count = client.poll(timeout); count > 0; --count, ++done)
            times.at(done) = now() - times.at(done);
    }
    std::ranges::sort(times);
    std::printf("{\"p50_us\": %.0f, \"p99_us\": %.0f, \"max_us\": %.0f}\n",
                times.at(done / 2) * 1e6, times.at(done * 99 / 100) * 1e6, times.back() * 1e6);
}

}  // namespace paced
