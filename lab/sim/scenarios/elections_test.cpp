// Each story of the elections ends well, and each weaker rule of the consensus is found by its own.

#include "lab/sim/scenarios/elections.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "lab/sim/command/worker_processes.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kElectionsRuns{"elections", 60'000'000'000};

std::string test_name(std::string_view story) {
    std::string name(story);
    std::ranges::replace(name, ' ', '_');
    return name;
}

class ElectionStories : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(ElectionStories, EndWell) { kElectionsRuns.expect_good(GetParam()); }

INSTANTIATE_TEST_SUITE_P(Each, ElectionStories,
                         ::testing::Range<std::uint64_t>(0, election_stories().size()),
                         [](const auto& test) {
                             return test_name(election_stories()[test.param]);
                         });

#ifdef TERN_PLANTED_FAULTS
struct StoryOfFault {
    Fault fault;
    std::string_view story;
};

class ElectionsPlantedFaults : public ::testing::TestWithParam<StoryOfFault> {};

/// In one weather or another.
TEST_P(ElectionsPlantedFaults, AreFoundSoon) {
    constexpr std::uint64_t kWeathers = 200;
    const auto stories = election_stories();
    const auto story = std::ranges::find(stories, GetParam().story);
    ASSERT_NE(story, stories.end());
    const auto first = static_cast<std::uint64_t>(story - stories.begin());
    const PlantedFault planted(GetParam().fault);
    // One of the product's assertions may find the fault first, and end the process.
    bool is_found = false;
    run_in_processes(
        kWeathers, 1,
        [&](std::uint64_t weather) -> std::string {
            return kElectionsRuns.play(first + weather * kStorySeedStep).is_good() ? "good" : "bad";
        },
        [&](const TaskResult& result) {
            is_found |= result.text != "good";
            return !is_found;
        });
    EXPECT_TRUE(is_found);
}

INSTANTIATE_TEST_SUITE_P(
    Each, ElectionsPlantedFaults,
    ::testing::ValuesIn(std::to_array<StoryOfFault>({
        {Fault::candidate_term_reused, "longest log loses a ballot"},
        {Fault::catchup_ends_before_live, "live log arrives late"},
        {Fault::catchup_ends_early, "follower was away"},
        {Fault::catchup_ends_unheard, "follower was away"},
        {Fault::cut_close_forgotten, "leader returns without its uncommitted tail"},
        {Fault::cut_service_message_lost, "leader returns without its uncommitted tail"},
        {Fault::cut_session_kept, "voter becomes a candidate against the leader"},
        {Fault::cut_timer_lost, "leader returns without its uncommitted tail"},
        {Fault::dead_leader_awaited, "leader dies before its log is replicated"},
        {Fault::dead_leader_awaited, "leader dies before it sends its commit position"},
        {Fault::followed_term_not_durable, "uncommitted tail is reported"},
        {Fault::future_sign_of_life_awaited, "clock is set back"},
        {Fault::late_ballot_won, "candidate stalls"},
        {Fault::late_vote_counted, "vote arrives late"},
        {Fault::leaders_term_cut, "response arrives late"},
        {Fault::logged_service_message_queued, "voter restarts"},
        {Fault::lone_leader_stays, "longest log loses a ballot"},
        {Fault::longer_log_wins, "uncommitted tail is longer"},
        {Fault::older_leader_followed, "older leader answers"},
        {Fault::older_terms_counted, "uncommitted tail is reported"},
        {Fault::own_term_forgotten, "voter restarts"},
        {Fault::replay_before_term_stored, "snapshot of an uncommitted tail"},
        {Fault::replay_beyond_commit, "uncommitted tail of two members is truncated"},
        {Fault::snapshot_listed_at_once, "snapshot of an uncommitted tail"},
        {Fault::tail_told_as_committed, "uncommitted tail of two members is truncated"},
        {Fault::truncation_keeps_row, "uncommitted tail of two members is truncated"},
        {Fault::truncation_skipped, "uncommitted tail is reported"},
        {Fault::vote_counts_whole, "member with an uncommitted tail votes"},
        {Fault::vote_request_ignored, "voter becomes a candidate against the leader"},
        {Fault::vote_twice_in_a_term, "voter restarts"},
    })),
    [](const auto& test) {
        return std::string(to_string(test.param.fault)) + "_in_" + test_name(test.param.story);
    });
#endif

}  // namespace
}  // namespace tern::sim
