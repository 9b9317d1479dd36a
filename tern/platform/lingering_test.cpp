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

TEST_F(LingeringTest, SleepsForAWhileAfterAnotherThreadHasTakenTheCpu) {
    yielded_us({100}, 16);
    lingering_.on_yield(now_ns_ - (3 * kNanosPerMilli), now_ns_);
    EXPECT_EQ(yielded_us({100}, 1500), 0);
    EXPECT_EQ(yielded_us({100}, 1), 100);
}

}  // namespace
}  // namespace tern::platform
