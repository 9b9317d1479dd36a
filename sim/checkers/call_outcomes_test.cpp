#include "sim/checkers/call_outcomes.hpp"

#include <gtest/gtest.h>

namespace tern::sim {
namespace {

using Ending = CallOutcomeChecker::Ending;

/// The leader has applied one command, and so many followers have failed on it.
struct SplitCluster {
    static constexpr CommandId kCommand{1, 1};

    SplitCluster(bool are_replies_confirmed, int failing) : checker(are_replies_confirmed) {
        checker.sent(kCommand);
        EXPECT_FALSE(checker.advance(applied, 0, 32, kCommand, Ending::applied));
        for (int member = 1; member <= failing; ++member) {
            failed = 0;
            EXPECT_FALSE(checker.advance(failed, member, 32, kCommand, Ending::program_failed));
        }
    }

    CallOutcomeChecker checker;
    CallOutcomeChecker::State applied = 0;
    CallOutcomeChecker::State failed = 0;
};

TEST(CallOutcomeChecker, LetsOnlyAQuorumUndoACallAndOnlyWithoutConfirmedReplies) {
    for (const bool is_confirmed : {false, true}) {
        for (const int failing : {1, 2}) {
            SplitCluster split(is_confirmed, failing);
            EXPECT_FALSE(split.checker.told_applied(SplitCluster::kCommand, split.applied));
            EXPECT_FALSE(split.checker.finish(split.applied));
            EXPECT_TRUE(split.checker.finish(0));
            EXPECT_EQ(split.checker.finish(split.failed).has_value(), is_confirmed || failing == 1);
        }
    }
}

TEST(CallOutcomeChecker, FindsAFailedOrRefusedCallThatIsApplied) {
    SplitCluster split(false, 2);
    split.checker.told_failed(SplitCluster::kCommand);
    EXPECT_FALSE(split.checker.finish(split.failed));
    EXPECT_TRUE(split.checker.finish(split.applied));
    SplitCluster refused(false, 0);
    refused.checker.told_not_applied(SplitCluster::kCommand);
    EXPECT_TRUE(refused.checker.finish(refused.applied));
}

TEST(CallOutcomeChecker, FindsASkippedOrRepeatedCommand) {
    SplitCluster split(false, 0);
    CallOutcomeChecker::State other = 0;
    EXPECT_TRUE(split.checker.advance(other, 1, 64, {1, 2}, Ending::applied));
    EXPECT_FALSE(
        split.checker.advance(split.applied, 0, 64, SplitCluster::kCommand, Ending::applied));
    EXPECT_TRUE(split.checker.finish(split.applied));
}

}  // namespace
}  // namespace tern::sim
