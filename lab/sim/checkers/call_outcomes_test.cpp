#include "lab/sim/checkers/call_outcomes.hpp"

#include <gtest/gtest.h>

namespace tern::sim {
namespace {

/// One member has applied a command, and another has computed something else for it.
struct SplitCluster {
    static constexpr CommandId kCommand{1, 1};

    SplitCluster() {
        checker.sent(kCommand);
        EXPECT_FALSE(checker.advance(applied, 0, 32, kCommand));
        EXPECT_FALSE(checker.advance(wrong, 1, 32, kCommand, true));
    }

    CallOutcomeChecker checker;
    CallOutcomeChecker::State applied = 0;
    CallOutcomeChecker::State wrong = 0;
};

TEST(CallOutcomeChecker, FindsAReplyThatDoesNotStayTrue) {
    SplitCluster split;
    EXPECT_FALSE(split.checker.told_applied(SplitCluster::kCommand, split.applied));
    EXPECT_FALSE(split.checker.finish(split.applied));
    EXPECT_TRUE(split.checker.finish(0));
    EXPECT_TRUE(split.checker.finish(split.wrong));
    EXPECT_FALSE(split.checker.told_applied(SplitCluster::kCommand, split.wrong));
    EXPECT_TRUE(split.checker.finish(split.applied));
}

TEST(CallOutcomeChecker, FindsAFailedOrRefusedCallThatIsApplied) {
    SplitCluster split;
    split.checker.told_failed(SplitCluster::kCommand);
    EXPECT_FALSE(split.checker.finish(0));
    EXPECT_TRUE(split.checker.finish(split.applied));
    SplitCluster refused;
    refused.checker.told_not_applied(SplitCluster::kCommand);
    EXPECT_TRUE(refused.checker.finish(refused.applied));
}

TEST(CallOutcomeChecker, FindsASkippedOrRepeatedCommand) {
    SplitCluster split;
    CallOutcomeChecker::State other = 0;
    EXPECT_TRUE(split.checker.advance(other, 2, 64, {1, 2}));
    split.checker.failed_somewhere(SplitCluster::kCommand);
    EXPECT_FALSE(split.checker.advance(other, 2, 64, {1, 2}));
    EXPECT_FALSE(split.checker.advance(split.applied, 0, 64, SplitCluster::kCommand));
    EXPECT_TRUE(split.checker.finish(split.applied));
}

}  // namespace
}  // namespace tern::sim
