// Members and backups that meet an old copy, a copy that has run elsewhere, or another cluster.

#include <gtest/gtest.h>

#include <vector>

#include "lab/sim/scenarios/backup_options.hpp"
#include "lab/sim/scenarios/scripted_cluster.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::sim {
namespace {

void restore_one_follower(sim::Run& run, bool is_perfect_rollback) {
    Trio trio(run, {.sync_level = 1,
                    .settings = {{"tern.cluster.restart.needs.admission",
                                  is_perfect_rollback ? "true" : "false"}}});
    auto& disk = trio.first->host->disk();
    const auto copy = disk.keep("/tern");
    trio.leave_second_behind();
    trio.lose(*trio.leader, true);
    trio.first->node->kill();
    if (is_perfect_rollback) {
        disk.roll_back("/tern", copy);
    } else {
        disk.bring_back("/tern", copy);
    }
    trio.expect_no_leader("without the acknowledged commands");
    trio.end();
}

TEST(ARestoredMember, DoesNotElectAMemberThatIsBehind) {
    expect_to_depend_on(Fault::restored_copy_votes,
                        [](sim::Run& run) { restore_one_follower(run, false); });
}

TEST(ARestoredMember, WaitsAfterAPerfectRollbackIfEveryRestartNeedsAdmission) {
    expect_to_work([](sim::Run& run) { restore_one_follower(run, true); });
}

TEST(ARestoredMember, NoticesThatOlderFilesWereCopiedOverItsOwn) {
    expect_to_depend_on(Fault::overwritten_member_votes, [](sim::Run& run) {
        Trio trio(run, {.sync_level = 1});
        auto& disk = trio.first->host->disk();
        const auto copy = disk.keep("/tern");
        trio.leave_second_behind();
        trio.pass(2 * kNanosPerSecond);
        trio.lose(*trio.leader, true);
        trio.first->node->kill();
        disk.copy_over("/tern", copy);
        trio.expect_no_leader("without the acknowledged commands");
        trio.end();
    });
}

TEST(ARestoredCluster, ServesWhenAllDirectoriesHaveMoved) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.end_all(run);
        for (auto& member : trio.members())
            member.host->disk().bring_back("/tern", member.host->disk().keep("/tern"));
        trio.end();
    });
}

TEST(AnUnsyncedCluster, LosesNothingIfThePowerFailsAfterAGracefulStop) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.snapshot(run);
        trio.end_all(run);
        for (auto& member : trio.members()) {
            member.host->disk().options().crash.lose_page_ppm = 1'000'000;
            member.host->crash();
        }
        trio.end();
    });
}

/// The copy runs for `staging_terms` terms, and the original for one.
void mount_staging_volume(sim::Run& run, int staging_terms) {
    ScriptedCluster cluster(run, 3, {.on_first_term = [](cluster::Cluster&) {}});
    const auto disk = [&](std::size_t id) -> auto& { return cluster.node(id).host().disk(); };
    const auto kill_all = [&] {
        for (std::size_t id = 0; id < 3; ++id) cluster.node(id).kill();
    };
    cluster.start_and_settle();
    kill_all();
    const std::vector production{disk(0).keep("/tern"), disk(1).keep("/tern"),
                                 disk(2).keep("/tern")};
    for (int term = 0; term < staging_terms; ++term) {
        cluster.start_and_settle();
        kill_all();
    }
    const auto staging = disk(2).keep("/tern");
    for (std::size_t id = 0; id < 3; ++id) disk(id).bring_back("/tern", production[id]);
    cluster.start_and_settle();

    auto& stray = cluster.node(2);
    stray.kill();
    disk(2).roll_back("/tern", staging);
    stray.set_may_fail(true);
    stray.start();
    run.await("the refusal", kStoryPatienceNs, [&] { return !stray.is_running(); });
    if (!has_line(stray.findings(), "a copy of the cluster that ran elsewhere"))
        run.violation("it does not say why it exits");
    run.await("the others to serve", kStoryPatienceNs,
              [&] { return cluster.node(0).is_in_office() && cluster.node(1).is_in_office(); });
}

TEST(AStagingVolume, IsRefusedAlthoughItsTermsAndPositionsMatch) {
    expect_to_depend_on(Fault::forked_history_accepted,
                        [](sim::Run& run) { mount_staging_volume(run, 1); });
}

TEST(AStagingVolume, IsRefusedAlthoughItHasLaterTerms) {
    expect_to_work([](sim::Run& run) { mount_staging_volume(run, 3); });
}

/// All members lose their disks, or return to an old copy, and then write a longer log than before.
void replace_cluster_of_backup(sim::Run& run, std::size_t size, bool keeps_identity) {
    ScriptedCluster cluster(run, size, {.on_first_term = [](cluster::Cluster&) {}});
    auto& host = run.world().add_host("backup");
    BackupActor backup(run, host, backup_options(cluster.node(0).layout().host + ":9003", host));
    cluster.start_and_settle();
    std::vector<virtual_world::DiskCopy> copies(size);
    for (std::size_t id = 0; id < size && keeps_identity; ++id)
        copies[id] = cluster.node(id).host().disk().keep("/tern");
    cluster.restart_and_settle();
    backup.start();
    run.await("the backup", kStoryPatienceNs,
              [&] { return backup.position() >= cluster.node(0).commit_position(); });
    auto& storage = host.start("reader").platform().storage;
    const auto stored = [&] {
        return std::pair(
            cluster::read_whole_file(storage, backup.layout().archive_directory() + "/0-0.rec"),
            cluster::read_whole_file(storage,
                                     backup.layout().cluster_directory() + "/recording.log"));
    };
    const auto before = stored();

    for (std::size_t id = 0; id < size; ++id) {
        cluster.node(id).kill();
        cluster.node(id).host().disk().bring_back("/tern", copies[id]);
    }
    cluster.start_and_settle();
    for (int term = 0; term < 2; ++term) cluster.restart_and_settle();
    run.await("the refusal", kStoryPatienceNs,
              [&] { return has_line(backup.errors(), "refusing to copy") || stored() != before; });
    run.pass(3 * kNanosPerSecond);
    if (stored() != before || backup.position() != -1)
        run.violation("the backup follows another history");
}

TEST(ABackup, RefusesAClusterWithAnotherIdentity) {
    expect_to_work([](sim::Run& run) { replace_cluster_of_backup(run, 3, false); }, 1);
}

TEST(ABackup, RefusesItsOwnClusterAfterARollback) {
    expect_to_work([](sim::Run& run) { replace_cluster_of_backup(run, 3, true); }, 1);
}

TEST(ABackup, RefusesANewSingleMember) {
    expect_to_depend_on(Fault::backup_source_unchecked,
                        [](sim::Run& run) { replace_cluster_of_backup(run, 1, false); });
}

}  // namespace
}  // namespace tern::sim
