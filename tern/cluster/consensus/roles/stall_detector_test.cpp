#include "tern/cluster/consensus/roles/stall_detector.hpp"

#include <gtest/gtest.h>

#include <functional>

namespace tern::cluster {
namespace {

/// Member 0 leads a log of 1000 bytes, of which a quorum has 100. All members report in every step.
/// Returns the time at which the leader should step down, or -1.
std::int64_t time_of_step_down(
    const std::function<void(StallDetector::Sample&, ClusterMembers&)>& change) {
    StallDetector detector(0, 10, 20);
    ClusterMembers members(3);
    for (std::int64_t now = 0; now < 100; ++now) {
        std::int32_t id = 0;
        for (auto& member : members) {
            member.id = id++;
            member.update_position(0, 100, now);
        }
        StallDetector::Sample sample{.now_ns = now, .quorum_position = 100, .log_position = 1000};
        change(sample, members);
        if (detector.is_stalled(sample, members)) return now;
    }
    return -1;
}

TEST(StallDetector, FiresOneTimeoutAfterTheLastProgress) {
    EXPECT_EQ(time_of_step_down([](auto&, auto&) {}), 21);
    EXPECT_EQ(time_of_step_down([](auto& s, auto&) { s.quorum_position += s.now_ns >= 15; }), 36);
}

TEST(StallDetector, IgnoresAnIdleLogAndSlowProgress) {
    EXPECT_EQ(time_of_step_down([](auto& s, auto&) { s.log_position = 100; }), -1);
    EXPECT_EQ(time_of_step_down([](auto& s, auto&) { s.quorum_position += s.now_ns / 19; }), -1);
}

TEST(StallDetector, WaitsLongerIfTheOthersNeedASilentMember) {
    EXPECT_EQ(time_of_step_down([](auto&, auto& m) { m[1].time_of_last_append_ns = 0; }), 61);
}

TEST(StallDetector, WaitsLongerIfTheOthersNeedAMemberThatLastAbstained) {
    EXPECT_EQ(time_of_step_down([](auto&, auto& m) { m[1].abstains = true; }), 61);
}

TEST(StallDetector, KeepsALeaderThatTheOthersCouldNotReplace) {
    EXPECT_EQ(time_of_step_down([](auto&, auto& m) { m.resize(2); }), -1);
    EXPECT_EQ(time_of_step_down([](auto& s, auto& m) { m[2].is_busy = s.now_ns < 50; }), 70);
}

}  // namespace
}  // namespace tern::cluster
