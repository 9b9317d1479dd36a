// Each story of the elections ends well, and each weaker rule of the consensus is found by its own.

#include "sim/scenarios/elections.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "sim/scenarios/test_runs.hpp"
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
    constexpr std::uint64_t kWeathers = 40;
    const auto stories = election_stories();
    const auto story = std::ranges::find(stories, GetParam().story);
    ASSERT_NE(story, stories.end());
    const auto first = static_cast<std::uint64_t>(story - stories.begin());
    const PlantedFault planted(GetParam().fault);
    std::uint64_t weather = 0;
    while (kElectionsRuns.play(first + weather * kStorySeedStep).is_good()) {
        ASSERT_LT(++weather, kWeathers);
    }
}

INSTANTIATE_TEST_SUITE_P(Each, ElectionsPlantedFaults,
                         ::testing::ValuesIn(std::to_array<StoryOfFault>({
                             {Fault::candidate_term_reused, "longest log loses a ballot"},
                             {Fault::catchup_ends_before_live, "live log comes late"},
                             {Fault::catchup_ends_early, "follower was away"},
                             {Fault::catchup_ends_unheard, "follower was away"},
                             {Fault::cut_close_forgotten, "leads again without its tail"},
                             {Fault::cut_service_message_lost, "leads again without its tail"},
                             {Fault::cut_session_kept, "leads again without its tail"},
                             {Fault::cut_timer_lost, "leads again without its tail"},
                             {Fault::dead_leader_awaited, "leader dies before its log is fetched"},
                             {Fault::dead_leader_awaited, "leader dies before its word"},
                             {Fault::followed_term_not_durable, "tail is heard"},
                             {Fault::former_word_kept, "word of a dead leader"},
                             {Fault::future_sign_of_life_awaited, "clock is set back"},
                             {Fault::late_ballot_won, "candidate stands still"},
                             {Fault::late_vote_counted, "vote comes late"},
                             {Fault::leaders_term_cut, "answer comes late"},
                             {Fault::logged_service_message_queued, "voter restarts"},
                             {Fault::lone_leader_stays, "longest log loses a ballot"},
                             {Fault::longer_log_wins, "tail is longer"},
                             {Fault::older_leader_followed, "older leader answers"},
                             {Fault::older_terms_counted, "tail is heard"},
                             {Fault::own_term_forgotten, "voter restarts"},
                             {Fault::replay_beyond_commit, "tail of two is cut"},
                             {Fault::snapshot_listed_at_once, "snapshot of a tail"},
                             {Fault::tail_told_as_committed, "tail of a leader is cut"},
                             {Fault::truncation_keeps_row, "fetched tail is cut"},
                             {Fault::truncation_skipped, "tail is heard"},
                             {Fault::vote_counts_whole, "tail votes"},
                             {Fault::vote_request_ignored, "voter stands against leader"},
                             {Fault::vote_twice_in_a_term, "word of a dead leader"},
                         })),
                         [](const auto& test) {
                             return std::string(to_string(test.param.fault)) + "_in_" +
                                    test_name(test.param.story);
                         });
#endif

}  // namespace
}  // namespace tern::sim
