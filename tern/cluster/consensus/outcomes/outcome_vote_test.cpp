#include "tern/cluster/consensus/outcomes/outcome_vote.hpp"

#include <gtest/gtest.h>

#include <array>

#include <string>

namespace tern::cluster {
namespace {

Witness witness(std::uint64_t decisions, std::uint64_t details = 0, std::int64_t confirmed = 0) {
    return {{{decisions, details}}, confirmed};
}

constexpr Hearing kThree{.sound_voters = 3, .quorum = 2, .have_marks_arrived = true};

/// The first witness leads. Returns the index of the one that the log follows, and why.
std::string verdict_on(std::vector<Witness> witnesses, Hearing hearing = kThree) {
    witnesses.front().is_leader = true;
    const auto verdict = reach_verdict(witnesses, hearing);
    if (!verdict) return "wait";
    constexpr std::array kNames{" none", " decisions", " all", " chosen"};
    return std::to_string(verdict->witness - witnesses.data()) +
           kNames.at(static_cast<std::size_t>(verdict->agreement));
}

TEST(OutcomeVerdicts, FollowAQuorumWhetherOrNotItHasTheLeader) {
    EXPECT_EQ(verdict_on({witness(1)}), "wait");
    EXPECT_EQ(verdict_on({witness(1), witness(1)}), "0 all");
    EXPECT_EQ(verdict_on({witness(2), witness(1), witness(1)}), "1 all");
    EXPECT_EQ(verdict_on({witness(1, 9), witness(1), witness(1)}), "1 all");
}

TEST(OutcomeVerdicts, IgnoreDetailsOnlyIfTheServiceSaysSo) {
    EXPECT_EQ(verdict_on({witness(1, 8), witness(1, 9)}), "wait");
    EXPECT_EQ(verdict_on({witness(1, 8), witness(1, 9)}, {3, 2, false}), "0 decisions");
}

TEST(OutcomeVerdicts, ChooseTheLatestConfirmationWhenAllDiffer) {
    EXPECT_EQ(verdict_on({witness(1), witness(2), witness(3)}), "0 chosen");
    EXPECT_EQ(verdict_on({witness(1), witness(2, 0, 96), witness(3, 0, 64)}), "1 chosen");
    EXPECT_EQ(verdict_on({witness(1), witness(2), witness(3)}, {3, 2}), "wait");
}

TEST(OutcomeVerdicts, ConfirmNothingWithoutAQuorumOfSoundVoters) {
    EXPECT_EQ(verdict_on({witness(1)}, {.sound_voters = 1, .quorum = 2}), "0 chosen");
}

}  // namespace
}  // namespace tern::cluster
