// The leader or a follower stops just when that follower is joining the leader's log.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/trio.hpp"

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

/// Kills `first` later and later in its fetch of the log, until it finishes.
void interrupt_fetches(Trio& trio, bool must_be_voter) {
    auto& run = trio.run;
    auto& node = *trio.first->node;
    const auto is_fetching = [&] {
        return node.node() != nullptr && node.node()->module() != nullptr &&
               node.node()->module()->status().election_state ==
                   cluster::ElectionState::follower_log_replication;
    };
    const auto has_copied = [&] { return has_line(node.notices, "copying the snapshot"); };
    run.await("it to copy the snapshot", kStoryPatienceNs, [&] {
        trio.start_all();
        return has_copied();
    });
    node.notices.clear();
    int kills = 0;
    for (auto delay_ns = kNanosPerMilli;; delay_ns += delay_ns / 2, ++kills) {
        run.await("it to fetch the log", kStoryPatienceNs, [&] {
            trio.start_all();
            return is_fetching() || trio.are_all_active();
        });
        if (must_be_voter && !node.is_voter) return run.violation("the member gave up its vote");
        if (has_copied()) return run.violation("the member gave up its data");
        run.pass(delay_ns);
        if (!is_fetching()) break;
        node.kill();
    }
    EXPECT_GT(kills, 0);
    trio.end();
}

TEST(AnInstalledSnapshot, SurvivesKillsWhileTheRestOfItsTermIsFetched) {
    expect_to_depend_on(Fault::replica_begun_anew, [](sim::Run& run) {
        Trio trio(run);
        trio.pass(kNanosPerSecond);
        trio.snapshot(run);
        trio.serve_again("after the snapshot");
        trio.hand_over_to(*trio.second);
        trio.wipe(*trio.first);
        interrupt_fetches(trio, false);
    });
}

TEST(AnInstalledSnapshot, LeavesAnInterruptedVoterItsVote) {
    expect_to_depend_on(Fault::replica_begun_anew, [](sim::Run& run) {
        Trio trio(run, {.settings = {{"tern.cluster.retention.snapshots", "2"},
                                     {"aeron.archive.segment.file.length", "64k"}}});
        trio.await_voters();
        trio.lose(*trio.first, true);
        const auto next_segment =
            fmt::format("0-{}.rec", ((trio.checks().history().end_position() >> 16) + 1) << 16);
        const auto holds_it = [&](StagedMember& member) {
            return std::ranges::count(segment_files(member), next_segment) > 0;
        };
        run.await("a longer log", kStoryPatienceNs, [&] { return holds_it(*trio.leader); });
        run.await("the purge", kStoryPatienceNs, [&] {
            trio.snapshot(run);
            return !holds_it(*trio.leader) && !holds_it(*trio.second);
        });
        trio.stop(*trio.leader);
        trio.serve_again("in a new term");
        trio.bring_back();
        interrupt_fetches(trio, true);
    });
}

}  // namespace
}  // namespace tern::sim::interrupted_join
