#include "lab/sim/scenarios/loss.hpp"

#include <gtest/gtest.h>

#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kLossRuns{"loss", 20'000'000'000};

TEST(Loss, costs_nothing_but_what_was_lost_in_runs_that_nobody_has_seen) {
    for (int i = 0; i < 5; ++i) kLossRuns.expect_good(further_seed(i));
}

#ifdef TERN_PLANTED_FAULTS
class PlantedInLoss : public ::testing::TestWithParam<Fault> {};

TEST_P(PlantedInLoss, is_found) {
    const PlantedFault planted(GetParam());
    EXPECT_TRUE(kLossRuns.find_a_fault(20));
}

INSTANTIATE_TEST_SUITE_P(Quickly, PlantedInLoss,
                         ::testing::Values(Fault::all_sent_again, Fault::gap_never_filled,
                                           Fault::reliable_gap_padded),
                         [](const auto& each) { return std::string(to_string(each.param)); });
#endif

}  // namespace
}  // namespace tern::sim
