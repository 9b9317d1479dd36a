// Followers learn from ICMP that their leader's process has died.

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <vector>

#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim::fast_failover {
namespace {

using virtual_world::Unreachable;

constexpr std::int64_t kTimeoutNs = 4 * kNanosPerSecond;

std::int64_t term_of(const StagedMember& member) {
    return member.node->node()->module()->status().leadership_term_id;
}

/// Returns the time until another member serves.
std::int64_t kill_leader(sim::Run& run, MembersStage& stage) {
    const auto begin_ns = run.now_ns();
    stage.lose(stage.await_leader(), true);
    stage.await_leader();
    return run.now_ns() - begin_ns;
}

TEST(FastFailover, ReplacesAKilledLeaderWithoutWaitingForTheTimeout) {
    expect_to_depend_on(Fault::closed_leader_port_ignored, [](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = kTimeoutNs});
        run.world().network().options().unreachable = Unreachable::closed_ports;
        if (kill_leader(run, trio) > kTimeoutNs / 2) run.violation("the failover was slow");
        trio.serve_again("by the new leader");
        for (auto& client : trio.clients()) EXPECT_EQ(client->lost_sessions(), 0);
        trio.end();
    });
}

TEST(FastFailover, AFollowerProbesTheLeaderWhenAnotherHasLostIt) {
    expect_to_depend_on(Fault::leader_not_probed, [](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = kTimeoutNs});
        run.world().network().options().unreachable = Unreachable::closed_ports;
        run.world().network().options().link.delay_ns = {20'000, 200'000};
        for (auto& client : trio.clients()) client->set_quiet(true);
        trio.pass(kNanosPerSecond);
        const auto noticed = [&] {
            return std::ranges::count_if(std::array{trio.first, trio.second}, [](auto* member) {
                return has_line(member->node->notices, "is closed");
            });
        };
        // Otherwise both would find the closed port at once, because they report at the same times.
        run.world().network().block(trio.second->host->index(), trio.leader->host->index());
        trio.lose(*trio.leader, true);
        run.await("the first follower to notice", kTimeoutNs, [&] { return noticed() > 0; });
        run.world().network().heal();
        run.world().scheduler().options().preempt_ppm = 0;  // The pauses would count as its delay.
        run.await("the second to notice too", 40 * kNanosPerMilli, [&] { return noticed() == 2; });
        for (auto& client : trio.clients()) client->set_quiet(false);
        trio.serve_again("by the new leader");
        trio.end();
    });
}

TEST(FastFailover, DoesNotWaitForAnotherMemberThatIsDown) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = 5, .heartbeat_timeout_ns = kTimeoutNs});
        run.world().network().options().unreachable = Unreachable::closed_ports;
        cluster.await_all_active();
        cluster.lose(*cluster.follower(), false);
        EXPECT_LT(kill_leader(run, cluster), kTimeoutNs * 7 / 8);
        cluster.bring_back();
        cluster.serve_again("by the new leader");
        cluster.finish();
    });
}

TEST(FastFailover, ReleasesTheVotersOfACandidateThatHasLost) {
    expect_to_depend_on(Fault::voter_awaits_lost_ballot, [](sim::Run& run) {
        using cluster::ElectionState;
        ServingCluster cluster(run,
                               {.members = 5, .clients = 1, .heartbeat_timeout_ns = kTimeoutNs});
        auto& network = run.world().network();
        network.options().unreachable = Unreachable::closed_ports;
        cluster.await_all_active();
        cluster.clients().front()->set_quiet(true);
        cluster.pass(kNanosPerSecond);
        const std::array down{&cluster.await_leader(), cluster.follower()};
        std::vector<StagedMember*> rest;
        for (auto& member : cluster.members()) {
            if (std::ranges::count(down, &member) == 0) rest.push_back(&member);
        }
        cluster.lose(*down[1], false);
        cluster.lose(*down[0], true);
        const auto is_waiting = [&] {
            return rest[2]->node->node()->module()->status().election_state ==
                   ElectionState::follower_ballot;
        };

        // The second member misses the first one's request, and so stands in the same term.
        run.pass(kTimeoutNs / 8);
        network.block(rest[0]->host->index(), rest[1]->host->index());
        run.await("the third member's vote", kTimeoutNs, is_waiting);
        run.pass(kTimeoutNs * 3 / 10);
        network.unblock(rest[0]->host->index(), rest[1]->host->index());
        run.await("the voter to canvass again", kTimeoutNs * 3 / 20, [&] { return !is_waiting(); });
        cluster.clients().front()->set_quiet(false);
        cluster.serve_again("after the split vote");
    });
}

/// Restarts a follower, as a rolling restart does. The leader's live log does not reach it.
void begin_to_join(Trio& trio, StagedMember& member) {
    trio.stop(member);
    trio.pass(kNanosPerSecond);
    auto& network = trio.run.world().network();
    network.block_port(trio.leader->host->index(), member.host->index(), kLogPort);
    member.node->start();
    trio.run.await("the member to wait for the log", kStoryPatienceNs, [&] {
        auto* node = member.node->node();
        return node != nullptr && node->module() != nullptr &&
               node->module()->status().election_state >=
                   cluster::ElectionState::follower_catchup_await;
    });
}

void expect_prompt_successor(Trio& trio) {
    trio.run.await("a new leader, long before the heartbeat timeout", 4 * kNanosPerSecond, [&] {
        return trio.first->node->is_serving() || trio.second->node->is_serving();
    });
    trio.serve_again("by the new leader");
    trio.end();
}

TEST(AJoiningFollower, HelpsToReplaceAStoppedLeader) {
    expect_to_depend_on(Fault::dead_leader_awaited, [](sim::Run& run) {
        Trio trio(run, with_aeron_timeouts());
        begin_to_join(trio, *trio.first);
        run.world().network().block(trio.leader->host->index(), trio.first->host->index());
        trio.stop(*trio.leader);
        expect_prompt_successor(trio);
    });
}

TEST(AJoiningFollower, NoticesAKilledLeaderByItself) {
    expect_to_depend_on(Fault::dead_leader_awaited, [](sim::Run& run) {
        Trio trio(run, with_aeron_timeouts());
        run.world().network().options().unreachable = Unreachable::closed_ports;
        for (auto& client : trio.clients()) client->set_quiet(true);
        trio.pass(kNanosPerSecond);
        begin_to_join(trio, *trio.first);
        begin_to_join(trio, *trio.second);
        trio.lose(*trio.leader, true);
        for (auto& client : trio.clients()) client->set_quiet(false);
        expect_prompt_successor(trio);
    });
}

TEST(AJoiningFollower, ConfirmsThatALeaderIsSilent) {
    expect_to_depend_on(Fault::dead_leader_awaited, [](sim::Run& run) {
        Trio trio(run, with_aeron_timeouts({{"tern.cluster.suspicion.timeout", "500ms"}}));
        begin_to_join(trio, *trio.first);
        trio.lose(*trio.leader, true);
        expect_prompt_successor(trio);
    });
}

TEST(FastFailover, CanBeTurnedOff) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = kTimeoutNs,
                        .settings = {{"tern.cluster.fast.failover", "false"}}});
        run.world().network().options().unreachable = Unreachable::closed_ports;
        EXPECT_GT(kill_leader(run, trio), kTimeoutNs / 2);
        trio.end();
    });
}

TEST(FastFailover, KeepsALeaderThatOneFollowerWronglyTakesForDead) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = kTimeoutNs});
        auto& network = run.world().network();
        network.options().unreachable = Unreachable::blocked_links;
        const auto term = term_of(*trio.leader);
        network.block(trio.first->host->index(), trio.leader->host->index());
        trio.pass(kTimeoutNs / 2);
        EXPECT_TRUE(has_line(trio.first->node->notices, "is closed"));
        trio.serve_again("while one follower is rejected");
        trio.end();
        EXPECT_EQ(term_of(*trio.first), term);
    });
}

}  // namespace
}  // namespace tern::sim::fast_failover
