#include "tern/cluster/consensus/outcomes/outcome_vote.hpp"

#include <gtest/gtest.h>

#include <string>

namespace tern::cluster {
namespace {

Witness witness(std::uint64_t decisions, std::uint64_t details = 0,
                std::int64_t first_failure = kNoFailure) {
    return {{{decisions, details}}, first_failure};
}

/// The first witness leads. Returns the index of the one that the log follows, and how far.
std::string verdict_on(std::vector<Witness> witnesses, Hearing hearing = {3, 2}) {
    witnesses.front().is_leader = hearing.is_leader_sound;
    const auto verdict = reach_verdict(witnesses, hearing);
    if (!verdict) return "wait";
    if (verdict->agreement == Agreement::none) return "none";
    return std::to_string(verdict->witness - witnesses.data()) +
           (verdict->agreement == Agreement::all ? " all" : " decisions");
}

constexpr Hearing kOverdue{
    .sound_voters = 3, .quorum = 2, .are_details_overdue = true, .are_votes_overdue = true};

TEST(OutcomeVerdicts, FollowAQuorumWhetherOrNotItHasTheLeader) {
    EXPECT_EQ(verdict_on({witness(1)}, kOverdue), "wait");
    EXPECT_EQ(verdict_on({witness(1), witness(1)}), "0 all");
    EXPECT_EQ(verdict_on({witness(2), witness(1), witness(1)}), "1 all");
    EXPECT_EQ(verdict_on({witness(1, 9), witness(1), witness(1)}), "1 all");
    EXPECT_EQ(verdict_on({witness(1, 0, 64), witness(1, 0, 64)}), "0 all");
}

TEST(OutcomeVerdicts, WaitOnlyBrieflyForDetails) {
    EXPECT_EQ(verdict_on({witness(1, 8), witness(1, 9)}), "wait");
    EXPECT_EQ(verdict_on({witness(1, 8), witness(1, 9)}, kOverdue), "0 decisions");
    EXPECT_EQ(verdict_on({witness(1, 7), witness(1, 8), witness(1, 9)}), "0 decisions");
}

TEST(OutcomeVerdicts, KeepWhatTheLeaderHasAcknowledged) {
    EXPECT_EQ(verdict_on({witness(1), witness(2, 0, 64), witness(2, 0, 64)}), "0 decisions");
    EXPECT_EQ(verdict_on({witness(1, 0, 96), witness(2, 0, 64), witness(2, 0, 64)}), "0 decisions");
    const std::vector followers{witness(2, 0, 64), witness(2, 0, 64)};
    EXPECT_FALSE(reach_verdict(followers, kOverdue));
    EXPECT_TRUE(
        reach_verdict(followers, {.sound_voters = 2, .quorum = 2, .is_leader_sound = false}));
}

TEST(OutcomeVerdicts, DoNotCountAnExceptionWithoutAQuorum) {
    EXPECT_EQ(verdict_on({witness(2, 0, 64), witness(1)}), "wait");
    EXPECT_EQ(verdict_on({witness(2, 0, 64), witness(1)}, kOverdue), "1 decisions");
    EXPECT_EQ(verdict_on({witness(2, 0, 64), witness(3, 0, 96)}, kOverdue), "wait");
    EXPECT_EQ(verdict_on({witness(2, 0, 64), witness(3, 0, 96), witness(1)}), "2 decisions");
}

TEST(OutcomeVerdicts, BlameNobodyWhenAllDiffer) {
    EXPECT_EQ(verdict_on({witness(1), witness(2)}, kOverdue), "wait");
    EXPECT_EQ(verdict_on({witness(1), witness(2), witness(3)}), "none");
}

TEST(OutcomeVerdicts, NeedNoVoteFromADivergedMember) {
    EXPECT_EQ(verdict_on({witness(1, 0, 64)}, {.sound_voters = 1, .quorum = 2}), "0 all");
}

}  // namespace
}  // namespace tern::cluster
