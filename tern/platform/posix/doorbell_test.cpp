#include "tern/platform/posix/doorbell.hpp"

#include <gtest/gtest.h>

#include <thread>

#include "tern/base/duration.hpp"

namespace tern::platform::posix {
namespace {

TEST(Doorbell, LetsItsThreadSleepAgainOnceTheRingIsTaken) {
    std::jthread([] {
        Doorbell bell;
        // A ring can come before its park, so this takes several attempts.
        for (int attempt = 0; attempt < 20; ++attempt) {
            std::jthread ringer([&] { bell.ring(); });
            bell.park(60 * kNanosPerSecond);
            ringer.join();
            ASSERT_TRUE(bell.take());
            ASSERT_FALSE(WakeSet::of_this_thread().park(1));
        }
    }).join();
}

TEST(Doorbell, EndsAParkThatAnIdleStrategyMakes) {
    std::jthread([] {
        Doorbell bell;
        bool was_woken = false;
        bell.wait([&] {
            bell.ring();
            was_woken = WakeSet::of_this_thread().park(1);
        });
        EXPECT_TRUE(was_woken);
        EXPECT_TRUE(bell.take());
    }).join();
}

}  // namespace
}  // namespace tern::platform::posix
