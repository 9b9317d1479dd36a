// An operator hands the leadership to a member of their choice.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim::leadership_transfer {
namespace {

TEST(LeadershipTransfer, GoesToEachChosenMemberWithoutAnErrorOrALostSession) {
    expect_to_depend_on(Fault::successor_ignored, [](sim::Run& run) {
        ServingCluster cluster(run, {.members = 5, .heartbeat_timeout_ns = 4 * kNanosPerSecond});
        for (const std::int32_t id : {4, 2, 3, 0, 1}) {
            cluster.await_all_active();
            auto& leader = cluster.await_leader();
            if (leader.id == id) continue;
            ASSERT_TRUE(cluster.request_transfer(leader, id));
            run.await("another leader", 2 * kNanosPerSecond,
                      [&] { return cluster.leader() != nullptr && cluster.leader() != &leader; });
            if (cluster.leader()->id != id) return run.violation("another member has taken over");
            cluster.serve_again("by the successor");
        }
        for (auto& member : cluster.members()) {
            for (const auto& finding : member.node->findings()) run.violation(finding);
        }
        for (auto& client : cluster.clients()) EXPECT_EQ(client->lost_sessions(), 0);
        cluster.finish();
    });
}

TEST(LeadershipTransfer, ToAMemberThatIsDownLeavesTheLeaderServing) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.lose(*trio.second, true);
        ASSERT_TRUE(trio.request_transfer(*trio.leader, trio.second->id));
        await_error(run, *trio.leader, "the leadership was not transferred to member");
        trio.serve_again("by the same leader");
        EXPECT_EQ(&trio.await_leader(), trio.leader);
        trio.end();
    });
}

TEST(LeadershipTransfer, ToAMemberThatDiesMeanwhileEndsWithAnotherLeader) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        ASSERT_TRUE(trio.request_transfer(*trio.leader, trio.second->id));
        run.await("the leader to step down", kStoryPatienceNs,
                  [&] { return !trio.leader->node->is_serving(); });
        trio.lose(*trio.second, true);
        trio.serve_again("without the successor");
        trio.end();
    });
}

}  // namespace
}  // namespace tern::sim::leadership_transfer
