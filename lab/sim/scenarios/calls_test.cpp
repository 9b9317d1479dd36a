#include <gtest/gtest.h>

#include <string>

#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kCallsRuns{"calls", 10'000'000'000};

TEST(Calls, AreAppliedOnceThroughFailoversSnapshotsAndRestarts) {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) kCallsRuns.expect_good(seed);
}

constexpr TestRuns kLongCallsRuns{"calls", 60 * kNanosPerSecond};

/// Both followers threw before a snapshot, and outvoted the leader's, whose outcome then stood.
TEST(CallsRegressions, AnExceptionWithoutAVerdictOutvotesNoSnapshot) {
    kLongCallsRuns.expect_good(830'019);
}

/// A leader that had confirmed a failure restarted, and the next one chose its own outcomes.
TEST(CallsRegressions, ARestartedMemberStillHasTheLatestConfirmation) {
    TestRuns{"calls", 18 * kNanosPerSecond}.expect_good(9'300'030);
}

#ifdef TERN_PLANTED_FAULTS
class PlantedInCalls : public ::testing::TestWithParam<Fault> {};

TEST_P(PlantedInCalls, IsFound) {
    const PlantedFault planted(GetParam());
    EXPECT_TRUE(kCallsRuns.find_a_fault(80));
}

INSTANTIATE_TEST_SUITE_P(
    Quickly, PlantedInCalls,
    ::testing::Values(Fault::repeated_call_applied, Fault::replies_not_in_snapshot,
                      Fault::calls_not_resent, Fault::client_id_shared, Fault::program_limits_used,
                      Fault::wall_clock_expires_keys, Fault::other_outcomes_ignored,
                      Fault::reply_not_confirmed, Fault::marks_not_compared,
                      Fault::failed_command_kept, Fault::leader_outcomes_trusted),
    [](const auto& each) { return std::string(to_string(each.param)); });
#endif

}  // namespace
}  // namespace tern::sim
