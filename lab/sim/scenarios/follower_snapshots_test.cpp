// One follower, or all of them, take an automatic snapshot while the leader serves and then copies
// it.

#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <utility>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/consensus/module_counters.hpp"

namespace tern::sim::follower_snapshots {
namespace {

constexpr std::int64_t kSnapshotNs = 2 * kNanosPerSecond;  // four heartbeat timeouts

/// The members whose services have begun a snapshot, and those that are still at it.
struct Takers {
    std::multiset<std::int32_t> begun;
    std::set<std::int32_t> busy;
    std::int32_t diverged_id = -1;
};

MembersSpec with_slow_snapshots(Run& run, Takers& takers, int members = 3) {
    MembersSpec spec{.members = members,
                     .settings = {{"tern.cluster.snapshot.on.follower", "true"},
                                  {"tern.cluster.snapshot.interval", "3s"},
                                  {"tern.cluster.retention.snapshots", "1"},
                                  {"aeron.archive.segment.file.length", "64k"}}};
    spec.wrap_service = [&](std::int32_t id, auto kv) {
        HookedService::Hooks hooks;
        hooks.before_snapshot = [&, id](cluster::Cluster& cluster) {
            takers.begun.insert(id);
            takers.busy.insert(id);
            const auto end_ns = run.now_ns() + kSnapshotNs;
            while (run.now_ns() < end_ns) cluster.idle();
            takers.busy.erase(id);
        };
        hooks.after_snapshot = [&, id](auto& snapshot) {
            if (id != takers.diverged_id) return;
            EXPECT_GT(snapshot.offer(as_bytes("diverged")), 0);
        };
        return std::make_shared<HookedService>(std::move(kv), hooks);
    };
    return spec;
}

StagedMember& await_taker(Trio& trio, const Takers& takers) {
    trio.run.await("a snapshot to begin", kStoryPatienceNs, [&] { return !takers.busy.empty(); });
    return trio.members()[static_cast<std::size_t>(*takers.busy.begin())];
}

void await_listed(Run& run, StagedMember& member) {
    run.await("a snapshot on " + member.host->name(), kStoryPatienceNs, [&] {
        auto* node = member.node->node();
        return node != nullptr && node->module()->status().snapshot_count > 0;
    });
}

TEST(ASnapshotOnAFollower, DoesNotPauseClientsAndRestartsEveryMember) {
    expect_to_depend_on(Fault::delegated_snapshot_not_copied, [](sim::Run& run) {
        Takers takers;
        Trio trio(run, with_slow_snapshots(run, takers));
        // A disk stall would pause the clients too, and could not be told apart.
        for (auto& member : trio.members()) member.host->disk().options().stall_ppm = 0;
        for (auto& client : trio.clients()) client->set_max_value_length(4000);
        auto& taker = await_taker(trio, takers);
        const auto of_leader = [&] { return trio.leader->node->node()->module()->status(); };
        const auto at_first = of_leader().commit_position;
        while (!takers.busy.empty()) {
            const auto appended = of_leader().append_position;
            trio.pass(50 * kNanosPerMilli);
            if (of_leader().commit_position < appended) return run.violation("the log stalls");
        }
        if (of_leader().commit_position == at_first) run.violation("no command was committed");
        for (auto& member : trio.members()) await_listed(run, member);
        if (takers.begun != std::multiset{taker.id}) run.violation("others took a snapshot too");
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        trio.await_all_active();
        EXPECT_EQ(trio.leader, &trio.await_leader());
        EXPECT_FALSE(has_line(taker.node->findings(), "fell behind"));
        run.await("the leader to delete its old log", kStoryPatienceNs,
                  [&] { return !std::ranges::count(segment_files(*trio.leader), "0-0.rec"); });
        trio.end_all(run);
        trio.end();
    });
}

TEST(ASnapshotOnAFollower, WaitsForAMemberThatTheQuorumCanSpare) {
    expect_to_depend_on(Fault::busy_member_counted_as_spare, [](sim::Run& run) {
        Takers takers;
        Trio trio(run, with_slow_snapshots(run, takers));
        trio.lose(*trio.second, true);
        trio.pass(4 * kNanosPerSecond);
        if (!takers.begun.empty()) return run.violation("a member of the quorum stopped serving");
        await_listed(run, *trio.leader);  // The disk must not fill up, though.
        EXPECT_EQ(takers.begun, (std::multiset{trio.leader->id, trio.first->id}));
        EXPECT_TRUE(has_line(trio.leader->node->notices, "no follower can be spared"));
        trio.end();
    });
}

TEST(ASnapshotOnAFollower, SurvivesTheDeathOfItsTakerOrOfTheLeader) {
    expect_to_work([](sim::Run& run) {
        Takers takers;
        Trio trio(run, with_slow_snapshots(run, takers));
        auto& taker = await_taker(trio, takers);
        taker.node->kill();
        takers.busy.clear();
        trio.await_all_active();
        await_taker(trio, takers);
        trio.lose(trio.await_leader(), true);
        trio.serve_again("by the taker and the other follower");
        trio.bring_back();
        trio.await_voters();
        for (auto& member : trio.members()) await_listed(run, member);
        trio.end();
    });
}

MembersSpec with_background_snapshots(Run& run, Takers& takers) {
    auto spec = with_slow_snapshots(run, takers);
    spec.settings = {
        {"tern.cluster.snapshot.background.length", "1"},
        {"tern.cluster.snapshot.read.only", "true"},
        {"tern.cluster.snapshot.interval", "3s"},
        {"tern.cluster.retention.snapshots", "1"},
        {"aeron.cluster.log.channel", "aeron:udp?term-length=1m|rcv-wnd=16k|rcv-backlog=0"}};
    spec.has_data_defaults = true;
    return spec;
}

TEST(ABackgroundSnapshot, DoesNotPauseClientsAndIsCompared) {
    expect_to_depend_on(Fault::paused_reader_stops_log, [](sim::Run& run) {
        Takers takers;
        Trio trio(run, with_background_snapshots(run, takers));
        await_taker(trio, takers);
        for (auto& client : trio.clients()) client->set_max_value_length(4000);
        const auto of_leader = [&] { return trio.leader->node->node()->module()->status(); };
        const auto end = of_leader().commit_position + (512 << 10);
        while (!takers.busy.empty() && of_leader().append_position < end) {
            const auto appended = of_leader().append_position;
            trio.pass(50 * kNanosPerMilli);
            if (of_leader().commit_position < appended) return run.violation("the log stalls");
        }
        for (auto& member : trio.members()) await_listed(run, member);
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        EXPECT_EQ(takers.begun, (std::multiset{trio.first->id, trio.second->id}));
        EXPECT_EQ(trio.counter(*trio.first, cluster::kSnapshotComparisonTypeId),
                  std::to_underlying(cluster::ComparisonResult::equal));
        trio.end_all(run);
        trio.end();
    });
}

TEST(ABackgroundSnapshot, OfADivergedFollowerIsNeverCopied) {
    expect_to_depend_on(Fault::unconfirmed_snapshot_copied, [](sim::Run& run) {
        Takers takers;
        Trio trio(run, with_background_snapshots(run, takers));
        takers.diverged_id = trio.first->id;
        await_listed(run, *trio.leader);
        if (!takers.begun.contains(trio.leader->id)) return run.violation("the leader has a copy");
        run.await("the verdict", kStoryPatienceNs,
                  [&] { return has_line(trio.first->node->notices, "outvoted"); });
    });
}

TEST(ABackgroundSnapshot, IsNotTakenOfAServiceThatMayChangeItsStateWhileItSaves) {
    expect_to_work([](sim::Run& run) {
        Takers takers;
        auto spec = with_slow_snapshots(run, takers);
        spec.settings = {{"tern.cluster.snapshot.background.length", "1"},
                         {"tern.cluster.snapshot.interval", "3s"}};
        Trio trio(run, spec);
        await_listed(run, *trio.leader);
        EXPECT_TRUE(takers.begun.contains(trio.leader->id));
    });
}

template <StagedMember* Trio::*kVictim>
void kill_during_background_snapshot(Run& run) {
    Takers takers;
    Trio trio(run, with_background_snapshots(run, takers));
    await_taker(trio, takers);
    trio.pass(kSnapshotNs / 2);
    trio.lose(*(trio.*kVictim), true);
    trio.serve_again("by the other two");
    trio.bring_back();
    trio.await_voters();
    for (auto& member : trio.members()) await_listed(run, member);
    trio.end();
}

TEST(ABackgroundSnapshot, SurvivesTheDeathOfAnyMember) {
    expect_to_work(kill_during_background_snapshot<&Trio::leader>);
    expect_to_work(kill_during_background_snapshot<&Trio::first>);
}

TEST(ASnapshotOnAFollower, IsNotReportedAsCompared) {
    expect_to_depend_on(Fault::copied_snapshot_compared, [](sim::Run& run) {
        Takers takers;
        Trio trio(run, with_slow_snapshots(run, takers));
        const auto has = [&](cluster::ComparisonResult result) {
            return trio.counter(*trio.leader, cluster::kSnapshotComparisonTypeId) ==
                   std::to_underlying(result);
        };
        for (auto& member : trio.members()) await_listed(run, member);
        trio.pass(kNanosPerSecond);
        if (!has(cluster::ComparisonResult::not_compared)) run.violation("copies were compared");
        trio.snapshot(run);
        run.await("an operator's snapshot to be compared", kStoryPatienceNs,
                  [&] { return has(cluster::ComparisonResult::equal); });
    });
}

}  // namespace
}  // namespace tern::sim::follower_snapshots
