// Housekeeping under steady writes, on disks that are too small for it to wait.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/minority.hpp"
#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim::disk_space {
namespace {

constexpr std::int64_t kMebibyte = 1 << 20;

struct BusyTrio : Trio {
    BusyTrio(sim::Run& its_run, NodeSettings settings)
        : Trio(its_run, with_default_timeouts(
                            {.clients = 3, .max_unanswered = 8, .settings = std::move(settings)})) {
        for (auto& client : clients()) {
            client->set_max_value_length(7000);
            client->never_rest();
        }
    }

    void leave_free(std::int64_t bytes) {
        for (auto& member : members())
            member.host->disk().options().capacity = member.host->disk().used_space("/") + bytes;
    }

    void write(std::int64_t length) {
        const auto end = checks().history().end_position() + length;
        run.await("a longer log", kStoryPatienceNs,
                  [&] { return checks().history().end_position() >= end; });
    }

    void await_notice(const StagedMember& member, const std::string& text) {
        run.await("the notice: " + text, kStoryPatienceNs,
                  [&] { return has_line(member.node->notices, text); });
    }
};

TEST(ShortDiskSpace, MakesTheMembersSnapshotAndDeleteEarly) {
    expect_to_depend_on(Fault::nothing_deleted_early, [](sim::Run& run) {
        BusyTrio trio(run, {{"aeron.archive.low.storage.space.threshold", "256k"}});
        trio.leave_free(3 * kMebibyte);
        trio.write(4 * kMebibyte);
        // One follower may have fallen behind the deletion, and then copies a snapshot.
        run.await("a follower to delete early", kStoryPatienceNs, [&] {
            const auto* const text = "early, because disk space is short";
            return has_line(trio.first->node->notices, text) ||
                   has_line(trio.second->node->notices, text);
        });
        trio.end();
    });
}

TEST(FullDisks, AreClearedOfDataThatTheOthersHaveLeftBehind) {
    expect_to_depend_on(Fault::outdated_data_fills_disk, [](sim::Run& run) {
        BusyTrio trio(run, {{"aeron.archive.low.storage.space.threshold", "256k"},
                            {"tern.cluster.retention.snapshots", "1"}});
        trio.write(3 * kMebibyte);
        trio.stop(*trio.second);
        trio.lose(*trio.second, true);
        auto& disk = trio.second->host->disk();
        disk.options().capacity = disk.used_space("/") + 200'000;
        trio.write(kMebibyte);
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        trio.snapshot(run);
        trio.await_notice(*trio.leader, "deleted");
        trio.end();
    });
}

TEST(FullDisks, AreClearedIfTheMemberCouldOtherwiseNeverTakeItsSnapshot) {
    expect_to_depend_on(Fault::outdated_data_fills_disk, [](sim::Run& run) {
        BusyTrio trio(run, {{"aeron.archive.low.storage.space.threshold", "256k"},
                            {"tern.cluster.retention.snapshots", "1"}});
        trio.write(3 * kMebibyte);
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        auto& disk = trio.second->host->disk();
        trio.second->node->set_may_fail(true);
        disk.options().capacity = disk.used_space("/") + 200'000;
        trio.snapshot(run);
        trio.stop(*trio.second);
        trio.end();
    });
}

TEST(FullDisks, MakeTheClusterRefuseCommandsUntilThereIsRoom) {
    expect_to_depend_on(Fault::full_disk_takes_commands, [](sim::Run& run) {
        BusyTrio trio(run, {{"tern.cluster.retention.snapshots", "0"}});
        trio.leave_free(3 * kMebibyte + kMebibyte / 2);
        run.await("commands to be refused", kStoryPatienceNs, [&] {
            auto* leader = trio.ServingCluster::leader();
            return leader != nullptr && has_line(leader->node->notices, "refuses commands");
        });
        const auto lives = trio.leader->node->lives();
        heal_lasting_faults(run, trio);
        trio.end();
        EXPECT_EQ(trio.leader->node->lives(), lives);
    });
}

/// The disk fills up between the service's recording and the consensus module's.
TEST(FullDisks, FailASnapshotWithoutStoppingItsMember) {
    expect_to_depend_on(Fault::full_disk_at_snapshot_fatal, [](sim::Run& run) {
        BusyTrio trio(run, {{"aeron.archive.low.storage.space.threshold", "256k"},
                            {"tern.cluster.retention.snapshots", "1"}});
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        auto& member = *trio.second;
        auto& disk = member.host->disk();
        const auto capacity = disk.options().capacity;
        const auto lives = member.node->lives();
        disk.on_change([&disk](const std::string& path) {
            if (path.ends_with("/1-0.rec"))
                disk.options().capacity = disk.used_space("/") + 200'000;
        });
        trio.request(*trio.leader, cluster::ControlToggle::snapshot);
        run.await("the snapshot to fail", kStoryPatienceNs,
                  [&] { return has_line(member.node->findings(), "failed to take snapshot: "); });
        disk.on_change({});
        disk.options().capacity = capacity;
        trio.end();
        if (member.node->lives() != lives) run.violation("the member has restarted");
    });
}

TEST(FullDisks, AreClearedAtAStartOrElseAwaited) {
    expect_to_work(
        [](sim::Run& run) {
            BusyTrio trio(run, {});
            trio.write(3 * kMebibyte);
            for (auto& client : trio.clients()) client->set_max_value_length(10);
            trio.snapshot(run);
            trio.end_all(run);
            trio.leave_free(3 * kMebibyte / 2);
            trio.await_voters();
            trio.serve_again("after the old log was deleted");

            trio.end_all(run);
            trio.leave_free(kMebibyte);
            trio.first->node->notices.clear();
            trio.start_all();
            trio.await_notice(*trio.first, "bytes of free space");
            heal_lasting_faults(run, trio);
            trio.end();
        },
        1);
}

TEST(OldData, IsDeletedDuringASlowScrub) {
    expect_to_depend_on(Fault::scrub_blocks_deletion, [](sim::Run& run) {
        BusyTrio trio(run, {{"tern.cluster.scrub.rate", "20k"},
                            {"tern.cluster.scrub.interval", "1s"},
                            {"tern.cluster.retention.snapshots", "1"}});
        trio.write(2 * kMebibyte);
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        trio.end_all(run);  // The next pass begins with all of this log.
        trio.await_voters();
        trio.pass(3 * kNanosPerSecond);
        trio.snapshot(run);
        run.await("the log to be purged", 15 * kNanosPerSecond,
                  [&] { return has_line(trio.first->node->notices, "deleted the log before"); });
        trio.await_notice(*trio.first, "found no damage");
        EXPECT_FALSE(has_line(trio.first->node->findings(), "was not checked"));
    });
}

/// Under steady load, a member with a slow disk never finishes its catch-up.
void delete_during_catchup(sim::Run& run, const std::string& on_follower) {
    BusyTrio trio(run, {{"tern.cluster.retention.snapshots", "1"},
                        {"tern.cluster.snapshot.log.length", "512k"},
                        {"tern.cluster.snapshot.on.follower", on_follower}});
    auto& late = *trio.second;
    trio.stop(late);
    trio.write(kMebibyte / 8);
    auto& latency = late.host->disk().options().sync_latency_ns;
    const auto usual = std::exchange(latency, {30 * kNanosPerMilli, 30 * kNanosPerMilli});
    late.node->notices.clear();
    trio.start_all();
    trio.await_notice(late, "deleted the snapshots");
    EXPECT_EQ(late.node->node()->module()->status().election_state,
              cluster::ElectionState::follower_catchup);
    latency = usual;
    trio.end();
}

TEST(OldData, IsDeletedByAMemberThatIsCatchingUp) {
    expect_to_work([](sim::Run& run) { delete_during_catchup(run, "false"); });
    expect_to_work([](sim::Run& run) { delete_during_catchup(run, "true"); });
}

TEST(OldData, IsKeptForAMemberThatIsCopyingASnapshot) {
    expect_to_depend_on(Fault::joining_member_outrun, [](sim::Run& run) {
        BusyTrio trio(run, {{"tern.cluster.retention.snapshots", "1"}});
        trio.snapshot(run);
        auto& joiner = *trio.second;
        trio.wipe(joiner);
        trio.start_all();
        trio.await_notice(joiner, "copying the snapshot");
        joiner.node->stall_archive(4500 * kNanosPerMilli);
        for (int count = 0; count < 4; ++count) trio.snapshot(run);
        trio.await_voters();
        if (std::ranges::count_if(joiner.node->notices, [](const auto& line) {
                return line.contains("copying the snapshot at");
            }) != 1)
            run.violation("the member had to copy again");
    });
}

}  // namespace
}  // namespace tern::sim::disk_space
