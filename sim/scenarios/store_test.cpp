#include <gtest/gtest.h>

#include <string>

#include "sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kStoreRuns{"store", 10'000'000'000};

TEST(Stores, MatchTheirModelThroughFailuresSnapshotsAndDamage) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) kStoreRuns.expect_good(seed);
}

/// The first has an I/O error after an accident, and the second a timer that is a year ahead.
TEST(StoreRegressions, ExpectedFailuresAndDistantTimersAreNoViolations) {
    for (const std::uint64_t seed : {17U, 38U}) TestRuns{"store", 60'000'000'000}.expect_good(seed);
}

#ifdef TERN_PLANTED_FAULTS
class PlantedInStores : public ::testing::TestWithParam<Fault> {};

TEST_P(PlantedInStores, IsFound) {
    const PlantedFault planted(GetParam());
    EXPECT_TRUE(kStoreRuns.find_a_fault(20));
}

INSTANTIATE_TEST_SUITE_P(
    Quickly, PlantedInStores,
    ::testing::Values(Fault::failed_entry_keeps_rows, Fault::failed_entry_keeps_effects,
                      Fault::store_pages_unchecked, Fault::checkpoint_listed_early,
                      Fault::checkpoint_not_synced, Fault::checkpoint_pages_unchecked,
                      Fault::merge_not_synced, Fault::stored_keys_forgotten,
                      Fault::stored_events_deleted),
    [](const auto& each) { return std::string(to_string(each.param)); });
#endif

}  // namespace
}  // namespace tern::sim
