// The replication scenario: fixed seeds and fresh ones, in short, and planted faults that it finds.

#include "lab/sim/scenarios/replication.hpp"

#include <gtest/gtest.h>

#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kReplicationRuns{"replication", 5'000'000'000};

class ReplicationSeeds : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(ReplicationSeeds, AreGood) { kReplicationRuns.expect_good(GetParam()); }

INSTANTIATE_TEST_SUITE_P(Some, ReplicationSeeds, ::testing::Values(1, 2));

TEST(ReplicationOfFreshSeeds, IsGood) {
    for (int i = 0; i < 2; ++i) kReplicationRuns.expect_good(further_seed(i));
}

#ifdef TERN_PLANTED_FAULTS
class PlantedInReplication : public ::testing::TestWithParam<Fault> {};

TEST_P(PlantedInReplication, IsFound) {
    const PlantedFault planted(GetParam());
    EXPECT_TRUE(kReplicationRuns.find_a_fault(10)) << to_string(GetParam());
}

INSTANTIATE_TEST_SUITE_P(Some, PlantedInReplication,
                         ::testing::Values(Fault::sync_told_at_first_byte,
                                           Fault::replication_end_untold),
                         [](const auto& test) { return std::string(to_string(test.param)); });
#endif

}  // namespace
}  // namespace tern::sim
