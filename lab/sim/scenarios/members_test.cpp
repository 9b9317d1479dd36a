// The scenario of several members: fixed seeds, and fresh ones, in short, and planted faults that
// it finds.

#include "lab/sim/scenarios/members.hpp"

#include <gtest/gtest.h>

#include <array>

#include "lab/sim/scenarios/members_story.hpp"
#include "lab/sim/scenarios/scenario.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kMembersRuns{"members", 8'000'000'000};

class MembersSeeds : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(MembersSeeds, AreGood) { kMembersRuns.expect_good(GetParam()); }

INSTANTIATE_TEST_SUITE_P(Some, MembersSeeds, ::testing::Range<std::uint64_t>(1, 7));

// A terminating leader waited for a member that could not follow it. A leader that was cut off
// after a snapshot closed the sessions that its successor served.
TEST(MembersRegressions, OfShortRunsAreGood) {
    constexpr TestRuns kRuns{"members", 12'000'000'000};
    kRuns.expect_good(2'000'759);
    kRuns.expect_good(2'000'878);
}

TEST(MembersOfFreshSeeds, AreGood) {
    for (int i = 0; i < 3; ++i) kMembersRuns.expect_good(further_seed(i));
}

TEST(AccidentsOfOneMember, AreRepaired) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        TestRuns("accidents", kMembersRuns.duration_ns).expect_good(seed);
    }
}

TEST(SevenMembers, LiveThroughAllFaults) {
    const Scenario seven{"seven members", "", "", play_seven_members};
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        const Report report = play(seven, {.seed = seed, .duration_ns = kMembersRuns.duration_ns});
        EXPECT_TRUE(report.is_good()) << describe(seven, report);
    }
}

TEST(SevenMembers, GoOnWithoutThreeAndNotWithoutFour) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = 7});
        const auto& client = *cluster.clients().front();
        for (int lost = 1; lost <= 3; ++lost) {
            cluster.await_leader().node->kill();
            cluster.await_leader();
            const auto before = client.answered();
            run.await("answers", kStoryPatienceNs, [&] { return client.answered() > before + 10; });
        }
        cluster.await_leader().node->kill();
        cluster.pass(3 * kNanosPerSecond);
        EXPECT_EQ(cluster.leader(), nullptr);
        cluster.serve_again("with all");
        cluster.finish();
    });
}

TEST(AnAppointedLeader, IsTheOnlyOneThatLeads) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.settings = {{"aeron.cluster.appointed.leader.id", "2"}}});
        auto& appointed = cluster.await_leader();
        EXPECT_EQ(appointed.id, 2);
        cluster.lose(appointed, false);
        cluster.pass(3 * kNanosPerSecond);
        EXPECT_EQ(cluster.leader(), nullptr);
        cluster.bring_back();
        cluster.serve_again("with it");
        EXPECT_EQ(cluster.await_leader().id, 2);
        cluster.finish();
    });
}

#ifdef TERN_PLANTED_FAULTS
class MembersPlantedFaults : public ::testing::TestWithParam<Fault> {};

/// Each change of the code gives a seed another history: which one finds a fault differs.
TEST_P(MembersPlantedFaults, AreFoundSoon) {
    constexpr std::uint64_t kSeeds = 40;
    const PlantedFault planted(GetParam());
    std::uint64_t seed = 1;
    while (TestRuns("members", 30'000'000'000).play(seed).is_good()) ASSERT_LE(++seed, kSeeds);
}

INSTANTIATE_TEST_SUITE_P(Each, MembersPlantedFaults,
                         ::testing::ValuesIn(std::to_array<Fault>({
                             Fault::ballot_needs_nobody,
                             Fault::catchup_without_row,
                             Fault::commit_without_quorum,
                             Fault::first_entry_unproved,
                             Fault::follower_applies_uncommitted,
                             Fault::follower_skips_replay,
                             Fault::followers_answer,
                             Fault::lagging_follower_never_exits,
                             Fault::leader_skips_replay,
                             Fault::new_leader_untold,
                             Fault::redirect_to_former_leader,
                             Fault::row_before_anybody_joined,
                             Fault::session_ids_begin_anew,
                             Fault::sessions_lost_at_failover,
                             Fault::stalled_leader_stays,
                             Fault::vote_for_shorter_log,
                             Fault::vote_not_durable,
                         })),
                         [](const auto& test) { return std::string(to_string(test.param)); });
#endif

}  // namespace
}  // namespace tern::sim
