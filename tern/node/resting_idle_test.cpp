#include "tern/node/resting_idle.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace tern::node {
namespace {

using testing::ElementsAre;

class RestingIdleTest : public testing::Test, private platform::Clock {
  protected:
    static constexpr auto kShort = RestingIdle::kShortParkNs;
    static constexpr auto kLong = RestingIdle::kLongParkNs;

    static constexpr std::int64_t kYield = RestingIdle::kYieldNs / 2;  // as long as a yield takes

    /// Lets the time pass, does some work, and returns the yields and parks of three idle cycles.
    std::vector<std::int64_t> parks_after(std::int64_t duration_ns) {
        now_ns_ += duration_ns;
        idle_.idle(1);
        for (int i = 0; i < 3; ++i) idle_.idle(0);
        return std::exchange(parks_, {});
    }

    std::int64_t position_ = 0;
    bool must_poll_ = false;

  private:
    [[nodiscard]] std::int64_t nano_time() const noexcept override { return now_ns_; }
    [[nodiscard]] std::int64_t epoch_ns() const noexcept override { return now_ns_; }

    std::int64_t now_ns_ = 0;
    std::vector<std::int64_t> parks_;
    RestingIdle idle_{platform::make_idle_strategy("noop"),
                      *this,
                      {.activity = [this] { return position_; },
                       .depends_on_polling = [this] { return must_poll_; },
                       .yield = [this] { now_ns_ += parks_.emplace_back(kYield); },
                       .park = [this](std::int64_t ns) { now_ns_ += parks_.emplace_back(ns); }}};
};

TEST_F(RestingIdleTest, AMemberSleepsLongOnlyWhileItsLogDoesNotGrow) {
    EXPECT_THAT(parks_after(0), ElementsAre(kYield, kYield, kShort));
    EXPECT_THAT(parks_after(0), ElementsAre(kShort, kShort, kShort));
    EXPECT_THAT(parks_after(RestingIdle::kQuietNs), ElementsAre(kShort, kLong, kLong));
    position_ += 96;
    EXPECT_THAT(parks_after(0), ElementsAre(kYield, kYield, kShort));
}

TEST_F(RestingIdleTest, AMemberPollsWhileWorkCanArriveWithoutWakingIt) {
    EXPECT_THAT(parks_after(0), testing::SizeIs(3));
    must_poll_ = true;
    EXPECT_THAT(parks_after(0), testing::IsEmpty());
    must_poll_ = false;
    EXPECT_THAT(parks_after(kShort), testing::SizeIs(3));
}

}  // namespace
}  // namespace tern::node
