#include "lab/sim/checkers/verdict.hpp"

#include <gtest/gtest.h>

namespace tern::sim {
namespace {

/// Returns the tenth of a second in which a finding comes, or -1.
int first_finding(cluster::Outage verdict, int tenths_between_replies) {
    VerdictChecker checker;
    for (int tenth = 0; tenth < 100; ++tenth) {
        if (checker.observe(tenth * 100'000'000LL, verdict, tenth / tenths_between_replies))
            return tenth;
    }
    return -1;
}

TEST(VerdictChecker, FindsBothKindsOfWrongVerdictAfterTwoSeconds) {
    constexpr auto kOutage = cluster::find_outage({.has_quorum = false});
    EXPECT_EQ(first_finding(cluster::kServing, 1), -1);
    EXPECT_EQ(first_finding(cluster::kServing, 1000), 21);
    EXPECT_EQ(first_finding(kOutage, 1000), -1);
    EXPECT_EQ(first_finding(kOutage, 10), -1);
    EXPECT_EQ(first_finding(kOutage, 1), 21);
}

}  // namespace
}  // namespace tern::sim
