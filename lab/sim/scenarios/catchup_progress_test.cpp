// A member that is behind reports how much of the leader's log it still lacks, and not just the
// rest of its current step.

#include <gtest/gtest.h>

#include <cstdint>
#include <string_view>
#include <utility>

#include "lab/sim/scenarios/members_story.hpp"

namespace tern::sim {
namespace {

cluster::ElectionState election_state_of(const NodeActor& actor) {
    auto* node = actor.node();
    if (node == nullptr || node->module() == nullptr) return cluster::ElectionState::init;
    return node->module()->status().election_state;
}

/// Progress is reported once a second, so the module is slowed down until a report is due.
cluster::LogProgress next_progress(Run& run, NodeActor& node, cluster::ElectionState state) {
    constexpr int kMaxStalls = 10;
    run.await("the next step of the catchup", kStoryPatienceNs,
              [&] { return election_state_of(node) == state; });
    node.progress = {};
    for (int i = 0; i < kMaxStalls && node.progress.activity.empty(); ++i) {
        node.stall_module(kNanosPerSecond / 2);
        run.pass(kNanosPerSecond / 2);
    }
    return node.progress;
}

TEST(CatchupProgress, EndsAtTheLeadersPositionInEveryStep) {
    expect_to_work([](sim::Run& run) {
        using cluster::ElectionState;
        ServingCluster stage(run, {.heartbeat_timeout_ns = 3 * kNanosPerSecond});
        // The member returns without its files, so it fetches and replays the first term before it
        // catches up with the second.
        auto& away = stage.await_leader();
        stage.pass(kNanosPerSecond);
        stage.lose(away, true);
        stage.serve_again("in the second term");
        stage.pass(kNanosPerSecond);
        away.host->disk().bring_back("/tern", {});
        const NodeActor& leader = *stage.await_leader().node;
        const std::int64_t committed_at_return = leader.commit_position();
        stage.bring_back();

        for (const auto& [state, activity] :
             {std::pair(ElectionState::follower_log_replication, "fetching the leader's log"),
              std::pair(ElectionState::follower_replay, "replaying the log"),
              std::pair(ElectionState::follower_catchup, "catching up with the leader")}) {
            SCOPED_TRACE(activity);
            const cluster::LogProgress progress = next_progress(run, *away.node, state);
            EXPECT_EQ(progress.activity, activity);
            EXPECT_LE(progress.position, progress.end_position);
            EXPECT_GE(progress.end_position, committed_at_return);
            EXPECT_LE(progress.end_position, leader.commit_position());
        }
    });
}

}  // namespace
}  // namespace tern::sim
