// The archive scenario: fixed seeds and fresh ones, in short, and planted faults that it finds.

#include "lab/sim/scenarios/archive.hpp"

#include <gtest/gtest.h>

#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kArchiveRuns{"archive", 3'000'000'000};

class ArchiveSeeds : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(ArchiveSeeds, AreGood) { kArchiveRuns.expect_good(GetParam()); }

INSTANTIATE_TEST_SUITE_P(Some, ArchiveSeeds, ::testing::Values(1, 2, 4));

TEST(ArchiveOfFreshSeeds, IsGood) {
    for (int i = 0; i < 2; ++i) kArchiveRuns.expect_good(further_seed(i));
}

#ifdef TERN_PLANTED_FAULTS
class PlantedInTheArchive : public ::testing::TestWithParam<Fault> {};

TEST_P(PlantedInTheArchive, IsFound) {
    const PlantedFault planted(GetParam());
    EXPECT_TRUE(kArchiveRuns.find_a_fault(10)) << to_string(GetParam());
}

INSTANTIATE_TEST_SUITE_P(Some, PlantedInTheArchive,
                         ::testing::Values(Fault::auto_stop_ignored, Fault::replay_bound_ignored,
                                           Fault::stop_position_not_written,
                                           Fault::purge_takes_one_segment_more),
                         [](const auto& test) { return std::string(to_string(test.param)); });
#endif

}  // namespace
}  // namespace tern::sim
