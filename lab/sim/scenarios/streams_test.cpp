#include "lab/sim/scenarios/streams.hpp"

#include <gtest/gtest.h>

#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kShortStreams{"streams", 20'000'000'000};
constexpr TestRuns kLongStreams{"streams", 60'000'000'000};

TEST(Streams, flow_in_runs_that_nobody_has_seen) {
    for (int i = 0; i < 3; ++i) kShortStreams.expect_good(further_seed(i));
}

TEST(Streams, drain_once_a_subscriber_that_was_just_killed_has_timed_out) {
    TestRuns("streams", 15'000'000'000).expect_good(512);
}

TEST(Streams, are_the_same_for_the_same_seed) {
    EXPECT_EQ(kShortStreams.play(7).hash, kShortStreams.play(7).hash);
}

#ifdef TERN_PLANTED_FAULTS
class PlantedInStreams : public ::testing::TestWithParam<Fault> {};

TEST_P(PlantedInStreams, is_found) {
    const PlantedFault planted(GetParam());
    EXPECT_TRUE(kLongStreams.find_a_fault(15));
}

INSTANTIATE_TEST_SUITE_P(
    Quickly, PlantedInStreams,
    ::testing::Values(Fault::reliable_gap_padded, Fault::tail_loss_unnoticed,
                      Fault::unread_bytes_acknowledged, Fault::heartbeat_keeps_nothing_alive,
                      Fault::image_ends_while_read, Fault::image_term_not_cleaned,
                      Fault::truncated_datagram_taken, Fault::ipc_ignores_slowest_subscriber,
                      Fault::ipc_ends_before_drained, Fault::subscriber_position_left,
                      Fault::aborted_fragment_lost),
    [](const auto& each) { return std::string(to_string(each.param)); });
#endif

}  // namespace
}  // namespace tern::sim
