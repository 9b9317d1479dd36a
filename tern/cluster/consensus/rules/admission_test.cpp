// The cases of admission that the model checker does not reach: five members, and more than one
// recovering member.

#include "tern/cluster/consensus/rules/admission.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace tern::cluster::rules {
namespace {

constexpr LogEnd kNoLog{Term(-1), Position(0)};

Testimony serving(Office office, int term, bool is_after_wait) {
    return {.is_given = true,
            .is_after_wait = is_after_wait,
            .has_data = true,
            .office = office,
            .log = {Term(term), Position(640)}};
}

Testimony idle(Standing standing, int term, int position) {
    return {.is_given = true,
            .has_data = true,
            .standing = standing,
            .candidate_term = Term(term + 1),
            .log = {Term(term), Position(position)}};
}

TEST(AdmissionTest, WaitsForOldBallotsToEndUnlessEveryMemberConfirms) {
    std::vector others{serving(Office::leader, 4, false), serving(Office::follower, 4, false),
                       serving(Office::follower, 4, false), Testimony{}};
    EXPECT_FALSE(admit_by_leader(others));
    others[3] = serving(Office::follower, 4, false);
    EXPECT_TRUE(admit_by_leader(others));
    others[3] = {};
    for (auto& other : others) other.is_after_wait = true;
    const auto admission = admit_by_leader(others);
    ASSERT_TRUE(admission);
    EXPECT_EQ(admission->term, Term(4));
    EXPECT_FALSE(admission->may_vote_for({Term(9), Position(9999)}));
    EXPECT_FALSE(admission->is_caught_up({Term(4), Position(640)}, {{Term(4), Position(608)}}));
    EXPECT_TRUE(admission->is_caught_up({Term(4), Position(640)}, {{Term(4), Position(640)}}));
}

TEST(AdmissionTest, CountsNeitherAnotherTermNorAnotherRecoveringMember) {
    std::vector others{serving(Office::leader, 4, true), serving(Office::follower, 5, true)};
    EXPECT_FALSE(admit_by_leader(others));
    others[1] = serving(Office::follower, 4, true);
    others[1].standing = Standing::incomplete;
    EXPECT_FALSE(admit_by_leader(others));
}

TEST(AdmissionTest, WithTooFewVotersAllowsVotesOnlyForTheBestLog) {
    std::vector others{idle(Standing::incomplete, 4, 960), idle(Standing::voter, 5, 320)};
    const auto admission = admit_by_all(Standing::incomplete, others, kNoLog);
    ASSERT_TRUE(admission);
    EXPECT_EQ(admission->term, Term(6));
    EXPECT_FALSE(admission->may_vote_for(others[0].log));
    EXPECT_TRUE(admission->may_vote_for(others[1].log));
    others[0] = {};
    EXPECT_FALSE(admit_by_all(Standing::incomplete, others, kNoLog));
}

TEST(AdmissionTest, NeedsAnOperatorWhenAQuorumHasLostItsLog) {
    std::vector others{idle(Standing::lost, -1, 0), idle(Standing::voter, 5, 320)};
    EXPECT_FALSE(admit_by_all(Standing::lost, others, kNoLog));
    others[1].accepts_loss = true;
    EXPECT_TRUE(admit_by_all(Standing::lost, others, kNoLog));
}

}  // namespace
}  // namespace tern::cluster::rules
