// The persistent scenario: fixed seeds and fresh ones, in short, and planted faults that it finds.

#include "lab/sim/scenarios/persistent.hpp"

#include <gtest/gtest.h>

#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kPersistentRuns{"persistent", 5'000'000'000};

class PersistentSeeds : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(PersistentSeeds, AreGood) { kPersistentRuns.expect_good(GetParam()); }

INSTANTIATE_TEST_SUITE_P(Some, PersistentSeeds, ::testing::Values(1, 2));

TEST(PersistentOfFreshSeeds, IsGood) {
    for (int i = 0; i < 2; ++i) kPersistentRuns.expect_good(further_seed(i));
}

#ifdef TERN_PLANTED_FAULTS
class PlantedInPersistent : public ::testing::TestWithParam<Fault> {};

TEST_P(PlantedInPersistent, IsFound) {
    const PlantedFault planted(GetParam());
    EXPECT_TRUE(kPersistentRuns.find_a_fault(10)) << to_string(GetParam());
}

INSTANTIATE_TEST_SUITE_P(Some, PlantedInPersistent,
                         ::testing::Values(Fault::switch_without_meeting,
                                           Fault::last_message_delivered_twice),
                         [](const auto& test) { return std::string(to_string(test.param)); });
#endif

}  // namespace
}  // namespace tern::sim
