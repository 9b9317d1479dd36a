#include "tern/cluster/consensus/timer_service.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>

#include "tern/base/error.hpp"
#include "tern/platform/testing/cpu_time.hpp"

namespace tern::cluster {
namespace {

constexpr std::string_view kWheel = "io.aeron.cluster.WheelTimerServiceSupplier";
constexpr std::string_view kHeap = "io.aeron.cluster.PriorityHeapTimerServiceSupplier";

class TimerServiceTest : public ::testing::TestWithParam<std::string_view> {
  protected:
    std::vector<std::int64_t> poll(std::int64_t now) {
        std::vector<std::int64_t> fired;
        timers_->poll(now, [&](std::int64_t id, std::int64_t) {
            fired.push_back(id);
            return true;
        });
        return fired;
    }
    std::unique_ptr<TimerService> timers_ = make_timer_service(GetParam(), 8, 128);
};

TEST_P(TimerServiceTest, FiresAtItsDeadlineAndOnce) {
    timers_->schedule(7, 100);
    EXPECT_TRUE(poll(99).empty());
    EXPECT_EQ(poll(100), std::vector<std::int64_t>{7});
    EXPECT_TRUE(poll(5000).empty());
    EXPECT_EQ(timers_->size(), 0U);
}

TEST_P(TimerServiceTest, NamesItsEarliestDeadlineBeforeALimit) {
    EXPECT_EQ(timers_->next_deadline(50), 50);
    timers_->schedule(1, 8 * 128 + 3);  // It shares the wheel's first spoke.
    timers_->schedule(2, 41);
    timers_->schedule(3, 44);
    EXPECT_EQ(timers_->next_deadline(40), 40);
    EXPECT_EQ(timers_->next_deadline(50), 41);
    EXPECT_EQ(poll(45).size(), 2U);
    EXPECT_EQ(timers_->next_deadline(1'000'000), 8 * 128 + 3);
}

TEST_P(TimerServiceTest, SchedulingAgainReplacesTheDeadline) {
    timers_->schedule(7, 100);
    timers_->schedule(7, 200);
    EXPECT_EQ(timers_->size(), 1U);
    EXPECT_TRUE(poll(199).empty());
    EXPECT_EQ(poll(200), std::vector<std::int64_t>{7});
}

TEST_P(TimerServiceTest, KeepsTheLogPositionOfTheLatestRequestUntilTheTimerExpires) {
    timers_->schedule(7, 100, 64);
    timers_->schedule(7, 100, 128);
    timers_->set_current_time(5000);
    const auto expire = [&](std::int64_t id, std::int64_t) {
        EXPECT_EQ(timers_->requested_by(id), 128);
        return true;
    };
    EXPECT_EQ(timers_->poll(5000, expire), 1);
}

TEST_P(TimerServiceTest, ACancelledTimerDoesNotFire) {
    timers_->schedule(7, 100);
    EXPECT_TRUE(timers_->cancel(7));
    EXPECT_FALSE(timers_->cancel(7));
    EXPECT_TRUE(poll(1000).empty());
}

TEST_P(TimerServiceTest, ARefusedExpiryIsOfferedAgain) {
    timers_->schedule(7, 100);
    int asked = 0;
    EXPECT_EQ(timers_->poll(100, [&](std::int64_t, std::int64_t) { return ++asked > 100; }), 0);
    EXPECT_EQ(asked, 1);
    EXPECT_EQ(timers_->size(), 1U);
    EXPECT_EQ(poll(100), std::vector<std::int64_t>{7});
}

TEST_P(TimerServiceTest, ATimerThatHasExpiredCanExpireAgainAtOnce) {
    for (int round = 0; round < 3; ++round) {
        timers_->schedule(1, 100);
        EXPECT_EQ(poll(100), std::vector<std::int64_t>{1});
    }
}

// pain_633: timers whose deadline is long past when the clock is first set all fire, each once.
TEST_P(TimerServiceTest, pain_633_TimersFromBeforeTheClockWasSetFireOnce) {
    constexpr std::int64_t kNow = 1'700'000'000'000;
    for (std::int64_t id = 0; id < 300; ++id) timers_->schedule(id, kNow - 1000 + id * 7);
    timers_->set_current_time(kNow);
    timers_->schedule(1000, kNow - 5);
    std::map<std::int64_t, int> fired;
    for (std::int64_t now = kNow; now < kNow + 3000; ++now) {
        for (const auto id : poll(now)) {
            ++fired[id];
            EXPECT_LE(id == 1000 ? kNow - 5 : kNow - 1000 + id * 7, now);
        }
    }
    EXPECT_EQ(fired.size(), 301U);
    EXPECT_TRUE(std::ranges::all_of(fired, [](const auto& f) { return f.second == 1; }));
    EXPECT_EQ(timers_->size(), 0U);
}

TEST_P(TimerServiceTest, BehavesAsAMapOfDeadlines) {
    std::mt19937_64 random(42);
    std::map<std::int64_t, std::int64_t> model;
    std::int64_t now = 1000;
    timers_->set_current_time(now);
    for (int step = 0; step < 20'000; ++step) {
        const auto id = static_cast<std::int64_t>(random() % 200);
        switch (random() % 4) {
            case 0:
            case 1: {
                const auto deadline = now + static_cast<std::int64_t>(random() % 3000) - 100;
                timers_->schedule(id, deadline);
                model[id] = deadline;
                break;
            }
            case 2:
                EXPECT_EQ(timers_->cancel(id), model.erase(id) == 1);
                break;
            default: {
                now += static_cast<std::int64_t>(random() % 40);
                for (std::vector<std::int64_t> fired; !(fired = poll(now)).empty();) {
                    for (const auto due : fired) {
                        ASSERT_TRUE(model.contains(due));
                        EXPECT_LE(model[due], now);
                        model.erase(due);
                    }
                }
                for (const auto& [left, deadline] : model) EXPECT_GT(deadline, now) << left;
            }
        }
        ASSERT_EQ(timers_->size(), model.size());
    }
    std::map<std::int64_t, std::int64_t> all;
    timers_->for_each([&](std::int64_t id, std::int64_t deadline) { all[id] = deadline; });
    EXPECT_EQ(all, model);
}

// Orders that end at the close: ten times as many cost about ten times as much.
TEST_P(TimerServiceTest, TimersOfOneDeadlineCostNoMoreThanOthers) {
    constexpr std::int64_t kFew = 5'000;
    constexpr std::int64_t kClose = 100'000;
    const auto cost_of = [&](std::int64_t count) {
        return platform::cpu_time_ns([&] {
            timers_ = make_timer_service(GetParam(), 8, 128);
            for (std::int64_t id = 0; id < count; ++id) timers_->schedule(id, kClose);
            for (std::int64_t id = 0; id < count; id += 2) timers_->schedule(id, kClose);
            // The log takes some, and refuses the next.
            for (std::int64_t left = count; left > 0;) {
                int taken = 0;
                timers_->poll(kClose, [&](std::int64_t, std::int64_t) { return ++taken <= 100; });
                left = static_cast<std::int64_t>(timers_->size());
            }
        });
    };
    const std::int64_t few = std::min({cost_of(kFew), cost_of(kFew), cost_of(kFew)});
    EXPECT_LT(cost_of(10 * kFew), 40 * few);
}

// The order is a part of what members agree on: the first unused place is the next to be taken.
TEST(WheelTimerServiceTest, ExpiresInTheOrderOfPlaces) {
    WheelTimerService timers(8, 128);
    for (std::int64_t id = 0; id < 6; ++id) timers.schedule(id, 100);
    timers.cancel(4);
    timers.cancel(1);
    timers.schedule(10, 100);
    timers.schedule(0, 101);  // leaves its place, and takes it again
    timers.schedule(11, 100);
    timers.schedule(12, 100);
    const std::vector<std::int64_t> expected{0, 10, 2, 3, 11, 5, 12};
    std::vector<std::int64_t> order;
    timers.for_each([&](std::int64_t id, std::int64_t) { order.push_back(id); });
    EXPECT_EQ(order, expected);
    order.clear();
    timers.poll(101, [&](std::int64_t id, std::int64_t) {
        order.push_back(id);
        return true;
    });
    EXPECT_EQ(order, expected);
}

INSTANTIATE_TEST_SUITE_P(Both, TimerServiceTest, ::testing::Values(kWheel, kHeap),
                         [](const auto& suite) {
                             return suite.param == kWheel ? "wheel" : "heap";
                         });

TEST(PriorityHeapTimerServiceTest, ExpiresInTheOrderOfDeadlines) {
    PriorityHeapTimerService timers;
    std::mt19937_64 random(1);
    for (std::int64_t id = 0; id < 500; ++id) {
        timers.schedule(id, static_cast<std::int64_t>(random() % 100));
    }
    std::map<std::int64_t, std::int64_t> deadlines;
    timers.for_each([&](std::int64_t id, std::int64_t deadline) { deadlines[id] = deadline; });
    std::vector<std::int64_t> order;
    while (timers.poll(100, [&](std::int64_t id, std::int64_t) {
        order.push_back(deadlines[id]);
        return true;
    }) > 0) {
    }
    EXPECT_EQ(order.size(), 500U);
    EXPECT_TRUE(std::ranges::is_sorted(order));
}

TEST(TimerServiceConfigurationTest, RefusesWhatCannotBeUsed) {
    EXPECT_THROW((void)make_timer_service("x", 8, 128), ConfigurationError);
    EXPECT_THROW((void)make_timer_service(kWheel, 0, 128), ConfigurationError);
    EXPECT_THROW((void)make_timer_service(kWheel, 8, 100), ConfigurationError);
}

}  // namespace
}  // namespace tern::cluster
