// The scenario of a cluster with a running copy: fixed seeds, and fresh ones, in short.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/test_runs.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kBackupRuns{"backup", 8'000'000'000};

class BackupSeeds : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(BackupSeeds, AreGood) { kBackupRuns.expect_good(GetParam()); }

INSTANTIATE_TEST_SUITE_P(Some, BackupSeeds, ::testing::Range<std::uint64_t>(1, 7));

TEST(BackupOfFreshSeeds, IsGood) {
    for (int i = 0; i < 2; ++i) kBackupRuns.expect_good(further_seed(i));
}

}  // namespace
}  // namespace tern::sim
