// Members that take snapshots by themselves, and delete what those make unnecessary.

#include <gtest/gtest.h>

#include <utility>

#include "lab/sim/actors/change_actor.hpp"
#include "lab/sim/scenarios/backup_options.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/consensus/retention/retention_file.hpp"
#include "tern/cluster/log/stored_log.hpp"
#include "tern/cluster/recording_log.hpp"

namespace tern::sim::retention {
namespace {

using cluster::RetentionState;

MembersSpec keeping(const char* count, const char* log_length = "64k", int members = 3) {
    return {.members = members,
            .max_unanswered = 8,
            .settings = {{"tern.cluster.snapshot.log.length", log_length},
                         {"tern.cluster.retention.snapshots", count},
                         {"aeron.archive.segment.file.length", "64k"}}};
}

void write_log(Run& run, MembersStage& stage, std::int64_t length) {
    const auto end = stage.checks().history().end_position() + length;
    for (auto& client : stage.clients()) client->set_max_value_length(4000);
    run.await("a longer log", kStoryPatienceNs,
              [&] { return stage.checks().history().end_position() >= end; });
}

std::int64_t taken_by(StagedMember& member) {
    return member.node->node()->module()->status().snapshot_count;
}

TEST(Retention, BoundsTheFilesAndLetsAnAbsentMemberReturn) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, keeping("2"));
        trio.lose(*trio.second, true);
        write_log(run, trio, 1500 * 1024);
        run.await("ten snapshots", kStoryPatienceNs, [&] { return taken_by(*trio.leader) >= 10; });
        // The log is kept for five heartbeat timeouts for a member that was last seen joining.
        run.await("the old files to be deleted", 3 * kNanosPerSecond, [&] {
            const auto files = segment_files(*trio.leader);
            return files.size() < 20 && !std::ranges::count(files, "0-0.rec");
        });
        // These clients write faster than snapshots may follow each other, so one is often overdue.
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        run.await("the disk use to be reported as bounded", kStoryPatienceNs, [&] {
            return trio.counter(*trio.leader, cluster::kRetentionTypeId) ==
                   std::to_underlying(RetentionState::bounded);
        });
        trio.bring_back();
        trio.await_voters();
        EXPECT_TRUE(has_line(trio.second->node->notices, "copying the snapshot"));
        trio.end();
    });
}

TEST(Retention, KeepsNoMoreThanItsSettingWhileEveryMemberHasTheSnapshots) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, keeping("2", "0"));
        for (int i = 0; i < 3; ++i) trio.snapshot(run);
        run.await("the first snapshot to be deleted", kStoryPatienceNs, [&] {
            return std::ranges::none_of(trio.members(),
                                        [](auto& member) { return has_segments(member, 1); });
        });
        trio.end();
    });
}

TEST(Retention, DeletesTheLogOfAQuietCluster) {
    expect_to_depend_on(Fault::quiet_log_never_deleted, [](sim::Run& run) {
        auto spec = keeping("2", "0");
        spec.settings.back().second = "512k";  // The clients need a minute to fill a segment.
        Trio trio(run, spec);
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        for (int i = 0; i < 2; ++i) trio.snapshot(run);
        run.await("a second segment", 10 * kNanosPerSecond,
                  [&] { return trio.checks().history().end_position() > 512 * 1024; });
        for (int i = 0; i < 2; ++i) trio.snapshot(run);
        run.await("the first segment to be deleted", kStoryPatienceNs, [&] {
            return std::ranges::none_of(trio.members(), [](auto& member) {
                return std::ranges::count(segment_files(member), "0-0.rec") > 0;
            });
        });
        for (auto& member : trio.members()) {
            if (has_line(member.node->findings(), "fell behind"))
                return run.violation("the padding has outrun a follower");
        }
        trio.end();
    });
}

TEST(Retention, LeavesNothingOfADeletionThatWasInterruptedBeforeALongAbsence) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, keeping("2"));
        auto& member = *trio.second;
        trio.snapshot(run);
        trio.lose(member, true);
        ASSERT_TRUE(
            with_storage(member, [&](platform::Storage& storage) {  // A deletion's first step.
                return cluster::RecordingLog(storage, member.node->layout().cluster_directory(),
                                             cluster::RecordingLog::Open::create_or_read_write, 1)
                    .invalidate_latest_snapshot();
            }));
        write_log(run, trio, 600 * 1024);
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        run.await("the start of the log to be deleted", kStoryPatienceNs, [&] {
            return std::ranges::count(segment_files(*trio.leader), "0-131072.rec") == 0;
        });
        ASSERT_TRUE(has_segments(member, 1));
        trio.bring_back();
        trio.await_voters();
        run.await("the old recordings to be deleted", kStoryPatienceNs, [&] {
            return !has_segments(member, 0) && !has_segments(member, 1) && !has_segments(member, 2);
        });
        trio.end();
    });
}

TEST(Retention, LetsCommandsCommitBetweenSlowDeletions) {
    expect_to_depend_on(Fault::removals_not_spaced, [](sim::Run& run) {
        constexpr std::int64_t kRemovalNs = 100 * kNanosPerMilli;
        auto spec = keeping("1", "0", 1);
        spec.clients = 6;
        spec.max_unanswered = 1;
        ServingCluster cluster(run, spec);
        auto& member = cluster.members().front();
        write_log(run, cluster, 600 * 1024);
        for (auto& client : cluster.clients()) client->set_max_value_length(10);
        member.host->disk().options().remove_latency_ns = {kRemovalNs, kRemovalNs};
        ASSERT_TRUE(cluster.request(member, cluster::ControlToggle::snapshot));
        const auto has_segment = [&](int index) {
            return std::ranges::count(segment_files(member), fmt::format("0-{}.rec", index << 16));
        };
        run.await("the purge to begin", kStoryPatienceNs, [&] { return !has_segment(7); });
        const auto answered = [&] {
            std::int64_t count = 0;
            for (const auto& client : cluster.clients()) count += client->answered();
            return count;
        };
        const auto before = answered();
        run.await("the purge to end", kStoryPatienceNs, [&] { return !has_segment(0); });
        if (answered() - before < 7 * spec.clients) {
            return run.violation("a command waits for more than one deletion");
        }
        cluster.finish();
    });
}

TEST(Retention, WaitsForAKnownBackupAndLetsAForgottenOneReturn) {
    const auto story = [](sim::Run& run) {
        Trio trio(run, keeping("1"));
        auto& host = run.world().add_host("backup");
        BackupActor backup(run, host, backup_options(trio, host));
        const auto catch_up = [&] {
            const auto end = trio.checks().history().end_position();
            run.await("the backup to catch up", kStoryPatienceNs, [&] {
                if (!backup.is_running()) backup.start();
                return backup.position() >= end;
            });
        };
        catch_up();
        trio.pass(3 * kNanosPerSecond);  // All members learn of the backup.
        backup.kill();
        const auto needed =
            fmt::format("0-{}.rec", trio.checks().history().end_position() & ~65535);
        write_log(run, trio, 400 * 1024);
        for (auto& client : trio.clients()) client->set_max_value_length(10);
        trio.pass(5 * kNanosPerSecond);
        for (auto& member : trio.members()) {
            if (std::ranges::count(segment_files(member), needed) == 0)
                return run.violation("a member deleted log that its backup lacks");
        }
        const auto name = with_storage(*trio.leader, [&](platform::Storage& storage) {
            const cluster::RetentionFile file(storage,
                                              trio.leader->node->layout().cluster_directory());
            return std::string(file.ledger().backups().at(0).name());
        });
        ChangeActor tool(run, *trio.leader->host, trio.leader->node->layout(),
                         cluster::ControlRequest{cluster::Operation::forget_backup, -1, name});
        tool.start();
        run.await("the members to delete the start of the log", kStoryPatienceNs, [&] {
            return std::ranges::none_of(trio.members(), [](auto& member) {
                return std::ranges::count(segment_files(member), "0-131072.rec") > 0;
            });
        });
        catch_up();
    };
    expect_to_depend_on(Fault::known_backup_outrun, story);
    expect_to_depend_on(Fault::purged_past_backup_stuck, story);
}

TEST(Retention, KeepsWhatARestartNeeds) {
    expect_to_depend_on(Fault::log_purged_beyond_snapshot, [](sim::Run& run) {
        ServingCluster cluster(run, keeping("2", "200k", 1));
        write_log(run, cluster, 900 * 1024);
        cluster.end_all(run);
        auto& member = cluster.members().front();
        with_storage(member, [&](platform::Storage& storage) {
            return cluster::RecordingLog(storage, member.node->layout().cluster_directory(),
                                         cluster::RecordingLog::Open::create_or_read_write, 1)
                .invalidate_latest_snapshot();
        });
        cluster.serve_again("from the older snapshot");
        cluster.finish();
    });
}

TEST(Retention, DeletesNothingForASnapshotThatIsDamaged) {
    expect_to_depend_on(Fault::unverified_snapshot_relied_on, [](sim::Run& run) {
        auto spec = keeping("1", "0", 1);
        spec.settings.emplace_back("tern.cluster.scrub.rate", "200");  // The damage comes first.
        ServingCluster cluster(run, spec);
        auto& member = cluster.members().front();
        cluster.snapshot(run);
        cluster.pass(20 * kNanosPerSecond);
        cluster.snapshot(run);
        flip(member, "archive/3-0.rec", 40);  // the service's part of the second snapshot
        run.await("the damage to be found", kStoryPatienceNs,
                  [&] { return has_line(member.node->findings(), "data is damaged"); });
        cluster.pass(kNanosPerSecond);
        if (!has_segments(member, 1)) run.violation("the only intact snapshot was deleted");
    });
}

TEST(Retention, OfABackupDeletesNothingForASnapshotThatIsDamaged) {
    expect_to_depend_on(Fault::backup_deletes_unread, [](sim::Run& run) {
        ServingCluster cluster(run, keeping("0", "0", 1));
        auto& host = run.world().add_host("backup");
        auto options = backup_options(cluster, host);
        auto& storage = host.start("tool").platform().storage;
        const auto snapshots = [&] {
            const cluster::MemberDirectories copy{options.layout.cluster_directory(),
                                                  options.layout.archive_directory()};
            return cluster::StoredLog(storage, copy).snapshots(0);
        };
        {
            BackupActor backup(run, host, options);
            backup.start();
            for (const std::size_t count : {1U, 2U}) {
                cluster.snapshot(run);
                run.await("the snapshot's copy", kStoryPatienceNs,
                          [&] { return backup.position() > 0 && snapshots().size() == count; });
            }
        }
        const auto newest = fmt::format("{}/{}-0.rec", options.layout.archive_directory(),
                                        snapshots().front().recording_id);
        storage.open(newest, platform::Access::read_write)
            ->write_at(40, as_bytes(std::string("?")));
        options.settings.emplace_back("tern.cluster.retention.snapshots", "1");
        BackupActor backup(run, host, options);
        run.await("the damage to be found", 30 * kNanosPerSecond, [&] {
            if (!backup.is_running()) backup.start();
            return has_line(backup.errors(), "cannot be used");
        });
        EXPECT_EQ(snapshots().size(), 2U);
        cluster.snapshot(run);
        run.await("a sound snapshot to replace both", kStoryPatienceNs,
                  [&] { return snapshots().size() == 1; });
    });
}

TEST(Retention, DeletesSnapshotsThatACrashHasInterrupted) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, keeping("1", "0", 1));
        auto& member = cluster.members().front();
        ASSERT_TRUE(cluster.request(member, cluster::ControlToggle::snapshot));
        while (!has_segments(member, 1)) cluster.pass(20'000);
        member.node->kill();
        cluster.serve_again("after the crash");
        cluster.snapshot(run);
        EXPECT_FALSE(has_segments(member, 1));
        cluster.finish();
    });
}

TEST(Retention, WaitsAndReportsWhileAMemberMayRunAeron) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, keeping("1"));
        trio.end_all(run);
        for (auto& member : trio.members()) {  // They are as before an upgrade.
            with_storage(member, [](auto& storage) {
                storage.remove("/tern/cluster/tern-history.dat");
                return storage.remove("/tern/cluster/tern-state.dat");
            });
        }
        trio.lose(*trio.second, true);
        trio.serve_again("by two members");
        write_log(run, trio, 600 * 1024);
        EXPECT_TRUE(std::ranges::count(segment_files(*trio.first), "0-0.rec"));
        EXPECT_EQ(trio.counter(*trio.first, cluster::kRetentionTypeId),
                  std::to_underlying(RetentionState::growing));
        EXPECT_TRUE(has_line(trio.first->node->notices, "may be running Aeron"));
        trio.end();
    });
}

TEST(AutomaticSnapshots, ComeByTimeOnlyWhileTheLogGrows) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, {.settings = {{"tern.cluster.snapshot.interval", "2s"}}});
        trio.pass(7 * kNanosPerSecond);
        EXPECT_EQ(taken_by(*trio.first), 3);
        trio.finish();
        trio.pass(3 * kNanosPerSecond);
        const auto when_idle = taken_by(*trio.first);
        trio.pass(7 * kNanosPerSecond);
        EXPECT_EQ(taken_by(*trio.first), when_idle);
    });
}

}  // namespace
}  // namespace tern::sim::retention
