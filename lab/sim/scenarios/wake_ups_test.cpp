// Members that run by the scheduler's rules, where a lost wake-up is a violation.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/kv_reader.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim::wake_ups {
namespace {

void serve_and_fail_over(sim::Run& run) {
    Trio trio(run, {.sync_level = 1, .has_queries = true, .is_scheduled = true});
    KvReader at_leader(run, trio, *trio.leader);
    KvReader at_follower(run, trio, *trio.first);
    at_leader.await_reply();
    at_follower.await_reply();
    trio.pass(kNanosPerSecond);
    trio.lose(*trio.leader, true);
    trio.serve_again("by the new leader");
    trio.end();
}

TEST(WakeUps, NoneIsLostByCommandsQueriesOrAFailover) {
    expect_to_depend_on(Fault::recording_wakes_nobody, serve_and_fail_over);
}

TEST(WakeUps, OnlyAFollowersLogIsLeftToTheArchive) {
    expect_to_depend_on(Fault::arrivals_taken_for_log, serve_and_fail_over);
}

TEST(WakeUps, NoCommandWaitsForATick) {
    expect_to_depend_on(Fault::commands_wait_for_ticks, serve_and_fail_over);
}

TEST(WakeUps, NoneIsLostUnderRandomFaults) {
    for (const char* scenario : {"calls", "events", "members", "membership", "store"})
        TestRuns{scenario, 9 * kNanosPerSecond}.expect_good(5003);
}

/// The mean time from a commit at the leader until the follower has that position.
std::int64_t mean_lag_ns(sim::Run& run, const MembersStage::Member& leader,
                         const MembersStage::Member& follower) {
    constexpr int kSamples = 100;
    const auto committed = [](const MembersStage::Member& member) {
        return member.node->node()->module()->status().commit_position;
    };
    std::int64_t sum_ns = 0;
    for (int i = 0; i < kSamples; ++i) {
        const std::int64_t before = committed(leader);
        run.await("a commit", kStoryPatienceNs, [&] { return committed(leader) > before; });
        const std::int64_t position = committed(leader);
        const std::int64_t begin_ns = run.now_ns();
        run.await("the follower", kStoryPatienceNs,
                  [&] { return committed(follower) >= position; });
        sum_ns += run.now_ns() - begin_ns;
    }
    return sum_ns / kSamples;
}

TEST(WakeUps, AFollowerWithAReaderLearnsOfEachCommitAtOnce) {
    expect_to_depend_on(Fault::readers_wait_for_ticks, [](sim::Run& run) {
        run.make_world({});
        MembersStage stage(run, {.sync_level = 1, .has_queries = true, .is_scheduled = true});
        stage.start_all();
        stage.serve_again("after the start");
        const MembersStage::Member& leader = *stage.leader();
        const MembersStage::Member& follower = stage.members()[leader.id == 0 ? 1 : 0];
        const std::int64_t without_ns = mean_lag_ns(run, leader, follower);
        KvReader reader(run, stage, follower);
        reader.await_reply();
        const std::int64_t with_ns = mean_lag_ns(run, leader, follower);
        if (with_ns > without_ns * 2 / 3)
            run.violation(fmt::format("it lags by {} ns, and by {} without", with_ns, without_ns));
        stage.finish();
    });
}

TEST(WakeUps, CommandsThatArriveDuringAWriteShareADatagram) {
    expect_to_depend_on(Fault::commands_sent_singly, [](sim::Run& run) {
        constexpr std::int64_t kWriteNs = 2 * kNanosPerMilli;
        constexpr int kWrites = 200;
        run.make_world({});
        MembersStage stage(run, {.clients = 30,
                                 .sync_level = 1,
                                 .max_unanswered = 8,
                                 .settings = {{"aeron.cluster.max.sessions", "100"}},
                                 .is_scheduled = true});
        for (auto& member : stage.members()) {
            member.host->disk().options().has_direct_writes = true;
            member.host->disk().options().sync_latency_ns = {kWriteNs, kWriteNs};
        }
        for (auto& client : stage.clients()) client->never_rest();
        stage.start_all();
        stage.serve_again("after the start");
        stage.pass(kNanosPerSecond);

        int datagrams = 0;
        run.world().network().set_editor([&](auto, auto, std::uint16_t port, auto bytes) {
            if (port == MembersStage::kLogPort && bytes.size() > 32) ++datagrams;
        });
        const auto* module = stage.leader()->node->node()->module();
        const std::int64_t begin_ns = run.now_ns();
        for (int i = 0; i < kWrites; ++i) {
            const std::int64_t before = module->status().append_position;
            run.await("a write", kStoryPatienceNs,
                      [&] { return module->status().append_position > before; });
        }
        run.world().network().set_editor({});
        const std::int64_t cycle_ns = (run.now_ns() - begin_ns) / kWrites;
        // About seven commands arrive during a write. Ticks and the MTU split them up a little.
        if (datagrams / 2 > 3 * kWrites || cycle_ns > kWriteNs * 5 / 4)
            run.violation(fmt::format("{} datagrams, and {} ns for a write", datagrams, cycle_ns));
        stage.finish();
    });
}

TEST(WakeUps, AnIdleLeaderWakesForItsHeartbeats) {
    expect_to_depend_on(Fault::heartbeat_sets_no_deadline, [](sim::Run& run) {
        Trio trio(run, {.sync_level = 1, .is_scheduled = true});
        trio.pass(2 * kNanosPerSecond);
        trio.end();
    });
}

}  // namespace
}  // namespace tern::sim::wake_ups
