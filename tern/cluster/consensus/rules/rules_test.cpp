#include <gtest/gtest.h>

#include <array>
#include <stdexcept>

#include "tern/cluster/consensus/rules/announcement.hpp"
#include "tern/cluster/consensus/rules/progress.hpp"
#include "tern/cluster/consensus/rules/term_state.hpp"

namespace tern::cluster::rules {
namespace {

LogEnd log_at(int term, int position) { return {Term(term), Position(position)}; }

class AVoter : public ::testing::Test {
  protected:
    Verdict ask(int term, LogEnd candidate, bool is_free = true) {
        return state.on_vote_request(Term(term), candidate, log_at(2, 100), is_free,
                                     [&](Term promised) { persisted = promised; });
    }

    Term persisted{2};
    TermState state{persisted, Term(2)};
};

TEST_F(AVoter, VotesOnceInATermAlsoAcrossARestart) {
    EXPECT_EQ(ask(3, log_at(2, 100)), Verdict::grant);
    EXPECT_EQ(ask(3, log_at(2, 200)), Verdict::stale);
    state = TermState(persisted, Term(2));
    EXPECT_EQ(ask(3, log_at(2, 200)), Verdict::stale);
}

TEST_F(AVoter, ComparesTheTermsOfLogsBeforeTheirLengths) {
    EXPECT_EQ(ask(3, log_at(1, 900)), Verdict::refuse);
    EXPECT_EQ(ask(4, log_at(2, 99)), Verdict::refuse);
    EXPECT_EQ(ask(5, log_at(3, 10)), Verdict::grant);
}

TEST_F(AVoter, FollowsAnOlderLeaderAfterARefusalButNotAfterAVote) {
    ask(3, log_at(1, 0));
    EXPECT_TRUE(state.may_follow(Term(2)));
    ask(4, log_at(2, 100));
    EXPECT_FALSE(state.may_follow(Term(3)));
}

TEST_F(AVoter, PromisesNothingWhileItIsNotFreeOrItsDiskFails) {
    EXPECT_EQ(ask(3, log_at(2, 100), false), Verdict::ignore);
    const auto fail = [](Term) { throw std::runtime_error("disk"); };
    EXPECT_THROW(state.on_vote_request(Term(3), log_at(2, 100), log_at(2, 100), true, fail),
                 std::runtime_error);
    EXPECT_EQ(ask(3, log_at(2, 100)), Verdict::grant);
}

TEST_F(AVoter, ForgetsTheCommitPositionOfAnEarlierLeader) {
    state.on_commit_position(Position(100));
    state.follow(Term(3), [](Term) {});
    EXPECT_EQ(state.notified_commit_position(), Position(0));
}

TEST(ALeader, CountsOnlyPositionsOfItsOwnTermOrFromItsOwnReplay) {
    Progress follower;
    follower.on_report({.position = Position(50), .is_from_catchup = true});
    EXPECT_EQ(follower.match(), Position(0));
    follower.on_catchup_request();
    follower.on_report({.position = Position(50), .is_from_catchup = true});
    EXPECT_EQ(follower.match(), Position(50));
    EXPECT_FALSE(follower.is_ready_at(Position(50)));
    follower.on_report(
        {.position = Position(50), .is_of_leaders_term = true, .has_term_entry = true});
    EXPECT_TRUE(follower.is_ready_at(Position(50)));
}

TEST(ALeader, CommitsWhatAMajorityHolds) {
    std::array four{Position(9), Position(1), Position(7), Position(3)};
    EXPECT_EQ(quorum_match(four), Position(3));
    EXPECT_EQ(quorum_match(std::span(four).first(1)), four[0]);
}

TEST(AFollower, TruncatesItsSurplusAndThenFetchesOneTermAtATime) {
    const auto leader = announce(Term(1), TermSpan{Term(2), Position(40), Position(70)}, Term(3),
                                 Position(70), Position(90), false);
    EXPECT_EQ(truncation(leader, log_at(1, 60)), Position(40));
    EXPECT_EQ(truncation(leader, log_at(1, 40)), std::nullopt);
    EXPECT_EQ(next_step(leader, log_at(1, 10)).stop, Position(40));
    EXPECT_EQ(next_step(leader, log_at(1, 40)).stop, Position(70));
}

}  // namespace
}  // namespace tern::cluster::rules
