#include "tern/platform/crowding.hpp"

#include <gtest/gtest.h>

namespace tern::platform {
namespace {

/// Of 1,000 waits for work, how many were sleeps. Each nth piece of work comes by shared memory.
int sleeps_among_waits(std::int64_t yield_ns, int nth) {
    Crowding crowding;
    std::int64_t now_ns = 0;
    int sleeps = 0;
    for (int i = 1; i <= 1'000; ++i) {
        if (crowding.is_crowded(now_ns)) {
            crowding.on_sleep(now_ns, Crowding::kFirstSleepNs, i % nth != 0);
            now_ns += Crowding::kFirstSleepNs;
            ++sleeps;
        } else {
            crowding.on_yield(now_ns, now_ns + yield_ns);
            now_ns += yield_ns;
        }
        crowding.on_work();
    }
    return sleeps;
}

TEST(Crowding, AThreadWithACpuOfItsOwnNeverSleeps) {
    EXPECT_EQ(sleeps_among_waits(kNanosPerMicro, 100), 0);
}

TEST(Crowding, OneThatDatagramsWakeSleeps) {
    EXPECT_GT(sleeps_among_waits(20 * kNanosPerMicro, 100), 900);
}

TEST(Crowding, OneThatSendsWhatOthersPublishStaysAwake) {
    EXPECT_LT(sleeps_among_waits(20 * kNanosPerMicro, 1), 30);
    EXPECT_LT(sleeps_among_waits(20 * kNanosPerMicro, 2), 30);
}

TEST(Crowding, NobodyYieldsToWhoKeepsTheCpu) {
    EXPECT_GT(sleeps_among_waits(3 * kNanosPerMilli, 1), 990);
}

}  // namespace
}  // namespace tern::platform
