#include "lab/sim/scenarios/channels.hpp"

#include <gtest/gtest.h>

#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kShortChannels{"channels", 20'000'000'000};
constexpr TestRuns kLongChannels{"channels", 60'000'000'000};

TEST(Channels, flow_in_runs_that_nobody_has_seen) {
    for (int i = 0; i < 3; ++i) kShortChannels.expect_good(further_seed(i));
}

TEST(Channels, are_the_same_for_the_same_seed) {
    EXPECT_EQ(kShortChannels.play(7).hash, kShortChannels.play(7).hash);
}

#ifdef TERN_PLANTED_FAULTS
class PlantedInChannels : public ::testing::TestWithParam<Fault> {};

TEST_P(PlantedInChannels, is_found) {
    const PlantedFault planted(GetParam());
    EXPECT_TRUE(kLongChannels.find_a_fault(40));
}

INSTANTIATE_TEST_SUITE_P(Quickly, PlantedInChannels,
                         ::testing::Values(Fault::manual_destination_unused,
                                           Fault::receive_destination_unread,
                                           Fault::removed_destination_keeps_socket,
                                           Fault::spies_not_waited_for, Fault::slow_untethered_kept,
                                           Fault::end_of_stream_too_early),
                         [](const auto& each) { return std::string(to_string(each.param)); });
#endif

}  // namespace
}  // namespace tern::sim
