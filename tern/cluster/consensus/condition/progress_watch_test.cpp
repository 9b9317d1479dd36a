#include "tern/cluster/consensus/condition/progress_watch.hpp"

#include <gtest/gtest.h>

namespace tern::cluster {
namespace {

TEST(ProgressWatch, DoesNotCountIdleTimeAsAStall) {
    ProgressWatch watch(0);
    watch.observe(10, 10, 1);
    watch.observe(10, 20, 1000);
    EXPECT_EQ(watch.stall_ns(), 0);
    watch.observe(10, 20, 1007);
    EXPECT_EQ(watch.stall_ns(), 7);
    watch.observe(20, 20, 1008);
    EXPECT_EQ(watch.stall_ns(), 0);
    EXPECT_EQ(watch.lag_ns(), 0);
}

TEST(ProgressWatch, TellsALagFromAStall) {
    ProgressWatch watch(0);
    for (int now = 0; now < 200; ++now) watch.observe(now, now + 30, now);
    EXPECT_EQ(watch.stall_ns(), 0);
    EXPECT_NEAR(static_cast<double>(watch.lag_ns()), 30, 1);
}

}  // namespace
}  // namespace tern::cluster
