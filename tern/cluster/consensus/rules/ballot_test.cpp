#include "tern/cluster/consensus/rules/ballot.hpp"

#include <gtest/gtest.h>

namespace tern::cluster {
namespace {

TEST(BallotTest, IsWonByAQuorumUnlessAMemberRefuses) {
    Ballot ballot(rules::Term(1), 5, 0, true);
    ballot.on_vote(1, true);
    EXPECT_FALSE(ballot.is_won());
    ballot.on_vote(2, true);
    EXPECT_TRUE(ballot.is_won());
    ballot.on_vote(3, false);
    EXPECT_TRUE(ballot.is_refused());
    EXPECT_FALSE(ballot.is_won());
}

TEST(BallotTest, DoesNotCountARecoveringCandidatesOwnVote) {
    Ballot ballot(rules::Term(1), 3, 0, false);
    ballot.on_vote(1, true);
    EXPECT_FALSE(ballot.is_won());
    ballot.on_vote(2, true);
    EXPECT_TRUE(ballot.is_won());
}

}  // namespace
}  // namespace tern::cluster
