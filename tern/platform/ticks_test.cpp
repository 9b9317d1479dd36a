#include "tern/platform/ticks.hpp"

#include <gtest/gtest.h>

namespace tern::platform {
namespace {

class TicksTest : public ::testing::Test {
  protected:
    /// Runs passes without work until the thread may sleep, and returns for how long.
    std::int64_t settle() {
        std::int64_t end_ns = now_ns_;
        for (; end_ns <= now_ns_; end_ns = ticks_.begin_sleep(now_ns_))
            count_ += ticks_.begin_pass(now_ns_, true) ? 1 : 0;
        return end_ns - now_ns_;
    }

    Ticks ticks_;
    std::int64_t now_ns_ = kNanosPerSecond;
    int count_ = 0;
};

TEST_F(TicksTest, AreFrequentOnlyAfterActivity) {
    EXPECT_EQ(settle(), Ticks::kQuietIntervalNs);
    ticks_.note_activity();
    const std::int64_t end_ns = now_ns_ + Ticks::kActivePeriodNs;
    for (; now_ns_ < end_ns; now_ns_ += Ticks::kActiveIntervalNs)
        ASSERT_EQ(settle(), Ticks::kActiveIntervalNs);
    now_ns_ += Ticks::kQuietIntervalNs;
    EXPECT_EQ(settle(), Ticks::kQuietIntervalNs);
}

TEST_F(TicksTest, FollowAMessageInsteadOfDelayingIt) {
    ticks_.note_activity();
    settle();
    now_ns_ += Ticks::kActiveIntervalNs;
    EXPECT_FALSE(ticks_.begin_pass(now_ns_, true));
    EXPECT_TRUE(ticks_.is_between());
    EXPECT_EQ(ticks_.begin_sleep(now_ns_), now_ns_);
    EXPECT_TRUE(ticks_.begin_pass(now_ns_, true));
    EXPECT_FALSE(ticks_.begin_pass(now_ns_, true));
    EXPECT_FALSE(ticks_.is_between()) << "a tick lasts until the thread sleeps";
}

TEST_F(TicksTest, GoOnInAThreadThatNeverSleeps) {
    settle();
    for (int i = 0; i < 100; ++i, now_ns_ += kNanosPerMilli) {
        ticks_.note_activity();
        count_ += ticks_.begin_pass(now_ns_, true) ? 1 : 0;
    }
    EXPECT_FALSE(ticks_.is_between());
    EXPECT_EQ(count_, 20);
}

TEST_F(TicksTest, PostponeNothingWhileTheyAreRare) {
    settle();
    ticks_.begin_pass(now_ns_, true);
    EXPECT_FALSE(ticks_.is_between());
}

}  // namespace
}  // namespace tern::platform
