#include "tern/platform/lingering.hpp"

#include <gtest/gtest.h>

namespace tern::platform {
namespace {

class LingeringTest : public ::testing::Test {
  protected:
    /// Returns how much of these waits the thread spends yielding, in µs.
    std::int64_t yielded_us(std::initializer_list<std::int64_t> waits_us, int repetitions) {
        std::int64_t total = 0;
        for (int i = 0; i < repetitions; ++i) {
            for (const std::int64_t wait_us : waits_us) {
                const std::int64_t end_ns = now_ns_ + (wait_us * kNanosPerMicro);
                for (; now_ns_ < end_ns && lingering_.should_yield(now_ns_); ++total)
                    now_ns_ += kNanosPerMicro;
                lingering_.on_work(now_ns_ = end_ns);
            }
        }
        return total;
    }

    void lose_cpu_ms(std::int64_t milliseconds) {
        now_ns_ += milliseconds * kNanosPerMilli;
        lingering_.on_yield(now_ns_ - (milliseconds * kNanosPerMilli), now_ns_);
    }

    Lingering lingering_;
    std::int64_t now_ns_ = 0;
};

TEST_F(LingeringTest, NeverYieldsAtAThousandCallsASecond) {
    EXPECT_EQ(yielded_us({20, 150, 30, 600}, 100), 0);
}

TEST_F(LingeringTest, YieldsBetweenCloseRequestsAndBrieflyAfterThem) {
    yielded_us({100}, 16);
    EXPECT_EQ(yielded_us({100}, 10), 1000);
    EXPECT_EQ(yielded_us({50'000}, 10), 2 * 400);
}

TEST_F(LingeringTest, GoesOnWhenAnotherThreadRarelyTakesTheCpu) {
    yielded_us({100}, 16);
    for (int i = 0; i < 10; ++i) {
        lose_cpu_ms(2);
        EXPECT_EQ(yielded_us({100}, 1000), 100'000);
    }
}

TEST_F(LingeringTest, LosesLittleTimeToAThreadThatAlwaysWantsTheCpu) {
    yielded_us({100}, 16);
    std::int64_t lost_ms = 0;
    while (now_ns_ < 10 * kNanosPerSecond) {
        if (yielded_us({100}, 1) == 0) continue;
        lose_cpu_ms(3);
        lost_ms += 3;
    }
    EXPECT_GE(lost_ms, 190);
    EXPECT_LE(lost_ms, 210);
}

}  // namespace
}  // namespace tern::platform
