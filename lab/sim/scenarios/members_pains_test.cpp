// What upstream's users ran into with clusters of several members, each as a small story of the
// simulator, named after its report. Nothing goes wrong in them but what the story tells.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "lab/sim/scenarios/members_story.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/recording_log.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kPainSecond = kNanosPerSecond;

TEST(Pains, pain_1472_a_leader_that_closes_hands_over_at_once) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, with_aeron_timeouts());
        auto& leader = cluster.await_leader();
        leader.node->ask_to_end();
        run.await("the leader's end", kStoryPatienceNs, [&] { return !leader.node->is_running(); });
        run.await("another leader, long before the heartbeat time-out", 2 * kPainSecond,
                  [&] { return cluster.leader() != nullptr; });
        cluster.finish();
    });
}

TEST(Pains, pain_1433_a_member_that_cannot_open_its_log_lets_others_lead) {
    expect_to_work([](sim::Run& run) {
        // Only a leader binds this port. By default it would bind an ephemeral one.
        constexpr std::uint16_t kControlPort = 9100;
        ServingCluster cluster(
            run, {.settings = {{"aeron.cluster.log.control.enable", "false"},
                               {"aeron.cluster.log.channel",
                                fmt::format("aeron:udp?term-length=64k|control=0.0.0.0:{}",
                                            kControlPort)}}});
        auto& leader = cluster.await_leader();
        auto& victim = *cluster.follower();  // of the others it is the first to stand
        auto& squatter = victim.host->start("squatter");
        leader.node->kill();
        victim.node->kill();
        platform::UdpSocketOptions options;
        options.bind_address = victim.host->address().with_port(kControlPort);
        const auto port = squatter.platform().network.open(options);
        if (!port) return run.violation(port.error().text);
        cluster.serve_again("while a port is taken");
        run.pass(5 * kPainSecond);
        cluster.serve_again("still");
        if (&cluster.await_leader() == &victim) run.violation("it leads without its log");
        squatter.kill();
        cluster.finish();
    });
}

TEST(Pains, pain_1601_a_stuck_follower_holds_up_nobody) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        auto& leader = cluster.await_leader();
        const auto status = [&] { return leader.node->node()->module()->status(); };
        auto* stuck = cluster.follower()->node->process();
        stuck->pause();
        for (int i = 0; i < 4; ++i) {  // clients are quiet now and then, but not for that long
            const auto log_end = status().append_position;
            run.await("more of the log to be committed", 30 * kPainSecond,
                      [&] { return status().commit_position > log_end; });
        }
        stuck->resume();
        cluster.finish();
    });
}

TEST(Pains, pain_1619_a_log_that_ends_in_padding_recovers) {
    expect_to_work([](sim::Run& run) {
        constexpr std::int64_t kTermLength = 64 * 1024;
        ServingCluster cluster(run);
        for (int i = 0; i < 4; ++i) {
            const auto position = [&] {
                const auto* leader = cluster.leader();
                return leader == nullptr ? 1
                                         : leader->node->node()->module()->status().append_position;
            };
            run.await("the end of a term", kStoryPatienceNs, [&] {
                while (position() % kTermLength > kTermLength - 1'024) run.pass(1);  // step by step
                return position() > 0 && position() % kTermLength == 0;
            });
            for (auto& member : cluster.members()) member.node->kill();
            cluster.serve_again("after a kill at a term's end");
        }
        cluster.finish();
    });
}

TEST(Pains, pain_651_a_wiped_follower_gets_all_of_a_long_history) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        for (int i = 0; i < 3; ++i) {  // a few terms
            cluster.pass(3 * kPainSecond);
            cluster.await_leader().node->kill();
            cluster.serve_again("after a failover");
        }
        run.await("a follower", kStoryPatienceNs, [&] { return cluster.follower() != nullptr; });
        auto& wiped = *cluster.follower();
        wiped.node->kill();
        wiped.host->disk().bring_back("/tern", {});
        cluster.serve_again("while it catches up");
        cluster.finish();
    });
}

TEST(Pains, pain_651_a_wiped_follower_is_not_enough_while_another_is_away) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        auto& away = *cluster.follower();
        cluster.lose(away, true);
        cluster.pass(2 * kPainSecond);
        cluster.wipe(*cluster.follower());
        cluster.start_all();
        cluster.pass(5 * kPainSecond);
        EXPECT_EQ(cluster.leader(), nullptr);
        cluster.bring_back();
        cluster.serve_again("when the other is back");
        cluster.finish();
    });
}

TEST(Pains, pain_701_a_follower_that_was_cut_off_catches_up_under_load) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        for (int i = 0; i < 3; ++i) {
            run.await("a follower", kStoryPatienceNs,
                      [&] { return cluster.follower() != nullptr; });
            auto& away = *cluster.follower();
            cluster.lose(away, false);
            cluster.pass(4 * kPainSecond);
            cluster.bring_back();
            run.await("it to follow again", kStoryPatienceNs,
                      [&] { return away.node->is_in_office(); });
        }
        cluster.finish();
    });
}

TEST(Pains, pain_633_timers_of_a_time_when_a_member_was_away_fire_once) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        auto& away = *cluster.follower();
        cluster.lose(away, true);
        cluster.pass(3 * kPainSecond);  // clients have the service schedule them all the time
        cluster.snapshot(run);
        cluster.bring_back();
        run.await("it to follow again", kStoryPatienceNs,
                  [&] { return away.node->is_in_office(); });
        cluster.await_leader().node->kill();
        cluster.serve_again("after a failover");
        cluster.finish();
    });
}

TEST(Pains, pain_1903_what_a_service_sends_to_its_cluster_survives_failovers) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.clients = 3});
        for (int i = 0; i < 8; ++i) {
            run.await("messages under way", kStoryPatienceNs,
                      [&] { return cluster.checks().history().pending() > 0; });
            cluster.await_leader().node->kill();
            cluster.serve_again("after a failover");
        }
        for (auto& member : cluster.members()) member.node->kill();
        cluster.serve_again("after the end of all");
        cluster.finish();  // each message and timer has come, once
    });
}

TEST(Pains, pain_1466_snapshots_of_one_position_are_the_same) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.clients = 3});
        for (int i = 0; i < 6; ++i) {
            cluster.snapshot(run);
            if (i % 2 == 1) cluster.await_leader().node->kill();
            cluster.serve_again("after a snapshot");
        }
        cluster.finish();
        if (cluster.compared_snapshots() == 0) run.violation("no two snapshots were compared");
    });
}

TEST(Pains, pain_1776_members_that_end_properly_close_their_archive_sessions) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        const auto look = [&](const NodeActor& node) {
            for (const auto& finding : node.findings()) {
                if (finding.starts_with("control session")) run.violation(finding);
            }
        };
        for (auto& member : cluster.members()) {
            member.node->ask_to_end();
            run.await("its end", kStoryPatienceNs, [&] { return !member.node->is_running(); });
            for (auto& each : cluster.members()) look(*each.node);
            cluster.serve_again("after its restart");
            run.await("it to lead or follow again", kStoryPatienceNs,
                      [&] { return member.node->is_in_office(); });
        }
        cluster.end_all(run);
        for (auto& member : cluster.members()) look(*member.node);
        cluster.serve_again("after the restart of all");
        cluster.finish();
    });
}

TEST(Pains, pain_1657_a_log_that_cannot_be_fetched_comes_from_another_member) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        cluster.await_leader().node->kill();  // a term that is over is fetched from the archive
        cluster.serve_again("after a failover");
        run.await("a follower", kStoryPatienceNs, [&] { return cluster.follower() != nullptr; });
        cluster.await_all_active();
        auto& leader = cluster.await_leader();
        auto& wiped = *cluster.follower();
        cluster.wipe(wiped);
        auto& vandal = leader.host->start("vandal");
        const std::vector<std::byte> nothing(64);
        vandal.platform()
            .storage
            .open(leader.node->layout().archive_directory() + "/0-0.rec",
                  platform::Access::read_write)
            ->write_at(0, nothing);
        vandal.kill();
        run.await("the wiped member to follow, and the damaged one to be repaired",
                  kStoryPatienceNs, [&] {
                      cluster.start_all();
                      return cluster.are_all_active() &&
                             has_line(leader.node->notices, "the log is intact again");
                  });
        cluster.finish();
    });
}

TEST(Pains, pain_727_any_order_of_snapshots_invalidations_and_restarts_recovers) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        for (int i = 0; i < 6; ++i) {
            const auto snapshots = run.prng().between({0, 2});
            for (int taken = 0; taken < snapshots; ++taken) cluster.snapshot(run);
            cluster.end_all(run);
            for (auto& member : cluster.members()) {
                if (run.prng().chance(300'000)) continue;
                auto& tool = member.host->start("tool");
                cluster::RecordingLog log(tool.platform().storage,
                                          member.node->layout().cluster_directory(),
                                          cluster::RecordingLog::Open::create_or_read_write, 0);
                log.invalidate_latest_snapshot();
            }
            cluster.serve_again("after a restart");
        }
        cluster.finish();
    });
}

TEST(Pains, pain_1458_the_first_message_after_a_start_from_a_snapshot_is_prompt) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        cluster.snapshot(run);
        cluster.end_all(run);
        for (auto& member : cluster.members()) member.node->start();
        (void)cluster.await_leader();
        std::int64_t answered = 0;
        for (auto& client : cluster.clients()) answered += client->answered();
        run.await("an answer", 12 * kPainSecond, [&] {  // a client may have to find the leader anew
            std::int64_t answers = 0;
            for (auto& client : cluster.clients()) answers += client->answered();
            return answers > answered;
        });
        cluster.finish();
    });
}

}  // namespace
}  // namespace tern::sim
