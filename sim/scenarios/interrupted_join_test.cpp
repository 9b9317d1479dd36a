// The leader or a follower stops just when that follower is joining the leader's log.

#include <gtest/gtest.h>

#include "sim/scenarios/trio.hpp"

namespace tern::sim::interrupted_join {
namespace {

constexpr std::int64_t kStallNs = 400 * kNanosPerMilli;

/// Causes an election, and returns when `follower` is about to join the next leader's log.
StagedMember& await_join(Trio& trio, StagedMember& follower) {
    trio.await_voters();
    auto& leader = trio.await_leader();
    auto& successor = &leader == trio.leader ? *trio.first : *trio.leader;
    trio.run.await("the transfer", kStoryPatienceNs,
                   [&] { return trio.request_transfer(leader, successor.id); });
    const auto deadline_ns = trio.run.now_ns() + kStoryPatienceNs;
    while (follower.node->node()->module()->status().election_state !=
               cluster::ElectionState::follower_log_await &&
           trio.run.now_ns() < deadline_ns) {
        trio.run.world().scheduler().run_round();
    }
    return successor;
}

void fall_silent(Trio& trio) {
    for (auto& client : trio.clients()) client->ask_to_end();
    trio.pass(kNanosPerSecond);
}

TEST(AServiceThatMissesItsLog, IsRestarted) {
    expect_to_depend_on(Fault::ended_log_awaited, [](sim::Run& run) {
        Trio trio(run);
        fall_silent(trio);
        // No follower can join, so the successor's log ends without a single entry.
        for (auto* follower : {trio.leader, trio.second})
            follower->node->stall_container(10 * kStallNs);
        auto& leader = await_join(trio, *trio.second);
        trio.pass(kStallNs / 2);
        trio.stop(leader);
        trio.end();
    });
}

TEST(ARecordingThatTheArchiveHasNotConfirmed, IsStoppedWhenTheElectionStartsOver) {
    expect_to_depend_on(Fault::unanswered_recording_left, [](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = 2 * kNanosPerSecond,
                        .settings = {{"aeron.archive.max.concurrent.recordings", "2"}}});
        fall_silent(trio);
        for (int round = 0; round < 3; ++round) {
            auto& leader = await_join(trio, *trio.second);
            trio.second->node->stall_archive(2 * kStallNs);
            trio.pass(kStallNs / 2);
            trio.stop(leader);
        }
        trio.end();
    });
}

TEST(AnInstalledSnapshot, SurvivesKillsWhileTheRestOfItsTermIsFetched) {
    expect_to_depend_on(Fault::replica_begun_anew, [](sim::Run& run) {
        Trio trio(run);
        trio.pass(kNanosPerSecond);
        trio.snapshot(run);
        trio.serve_again("after the snapshot");
        trio.hand_over_to(*trio.second);
        trio.wipe(*trio.first);
        auto& node = *trio.first->node;
        const auto is_fetching = [&] {
            return node.node() != nullptr && node.node()->module() != nullptr &&
                   node.node()->module()->status().election_state ==
                       cluster::ElectionState::follower_log_replication;
        };
        int kills = 0;
        for (auto delay_ns = kNanosPerMilli;; delay_ns += delay_ns / 2, ++kills) {
            run.await("it to fetch the log", kStoryPatienceNs, [&] {
                trio.start_all();
                return is_fetching() || trio.are_all_active();
            });
            if (kills > 0 && has_line(node.notices, "copying the snapshot"))
                return run.violation("the member gave up its data");
            run.pass(delay_ns);
            if (!is_fetching()) break;
            node.kill();
            node.notices.clear();
        }
        EXPECT_GT(kills, 0);
        trio.end();
    });
}

}  // namespace
}  // namespace tern::sim::interrupted_join
