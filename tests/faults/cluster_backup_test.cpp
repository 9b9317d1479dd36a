// A backup of three members as processes, while a client counts on: the cluster is lost and comes
// back from the copy, with all that was answered; the member that is copied from dies; and later
// snapshots come too.

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <string>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/retention/retention_file.hpp"
#include "tests/support/backup_process.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::support {
namespace {

class ClusterBackupOnTheMachine : public ::testing::Test {
  protected:
    void SetUp() override {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
        rig_.await_all_in_office();
        rig_.user().open();
        rig_.count(1'000);
    }

    /// The client leaves, and the copy gets all that it was answered.
    void finish_copy() {
        rig_.user().close();
        rig_.await("the end of the session", [&] { return !rig_.user().has_session(); });
        const auto committed = [&](std::int32_t id) {
            return rig_.member(id).files.counter(memory::counter_type::kClusterCommitPosition);
        };
        const std::int64_t position = std::max({committed(0), committed(1), committed(2)});
        rig_.await("the copy of all", [&] { return backup_.live_position() >= position; });
        backup_.end();
    }
    void lose_cluster() {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
            rig_.kill(id);
            rig_.delete_directories(id);
        }
    }

    ClusterRig rig_{1 * kNanosPerSecond};
    ScratchDirectory scratch_{rig_.platform()};
    BackupProcess backup_{rig_, scratch_.path()};
};

TEST_F(ClusterBackupOnTheMachine, a_lost_cluster_comes_back_from_the_copy) {
    rig_.expect_same_snapshots();
    rig_.count(1'000);
    backup_.start();
    backup_.await_line("up to date at");
    rig_.count(1'000);
    finish_copy();
    lose_cluster();

    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        backup_.restore_to(rig_.member(id).files);
        rig_.start(id);
    }
    rig_.await_all_in_office();
    rig_.user().open();
    rig_.count(1'000);  // each answer is held to those before
    rig_.expect_same_snapshots();
}

TEST_F(ClusterBackupOnTheMachine,
       deletes_old_data_and_recovers_when_the_members_have_purged_past_it) {
    const auto has_first_segment = [&](const MemberFiles& files) {
        return rig_.platform().storage.exists(files.archive_directory() + "/0-0.rec");
    };
    rig_.set("tern.cluster.snapshot.log.length", "512k");
    rig_.set("tern.cluster.retention.snapshots", "1");
    backup_.set("tern.cluster.retention.snapshots", "1");
    backup_.set("aeron.cluster.backup.interval", "200ms");
    backup_.start();
    backup_.await_line("up to date at");
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        rig_.await("the members to know the backup", [&] {
            const cluster::RetentionFile file(rig_.platform().storage,
                                              rig_.member(id).files.cluster_directory());
            return !file.ledger().backups().empty();
        });
    }
    backup_.end();
    EXPECT_TRUE(has_first_segment(backup_.files()));
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        rig_.terminate(id);
        rig_.start(id);
        rig_.await_all_in_office();
    }
    const auto log_starts_beyond = [&](const MemberFiles& files, std::int64_t position) {
        const cluster::RecordingLog log(rig_.platform().storage, files.cluster_directory(),
                                        cluster::RecordingLog::Open::read_only, 0);
        const auto prefix = fmt::format("{}-", log.find_last_term()->recording_id);
        return std::ranges::none_of(rig_.platform().storage.list(files.archive_directory()),
                                    [&](const std::string& name) {
                                        return name.starts_with(prefix) &&
                                               std::stoll(name.substr(prefix.size())) <= position;
                                    });
    };
    const auto committed = [&] {
        return rig_.member(0).files.counter(memory::counter_type::kClusterCommitPosition);
    };
    const auto stopped_at = committed();
    const auto name =
        rig_.platform().system.host_name() + ":" + backup_.files().cluster_directory();
    const auto directory = rig_.member(0).files.cluster_directory();
    expect_exit(*start_tern({"cluster-tool", directory, "forget-backup", name}), 0);
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        rig_.await("the members to purge their logs",
                   [&] { return log_starts_beyond(rig_.member(id).files, stopped_at); });
    }

    backup_.start();
    backup_.await_line("starts a new copy");
    backup_.await_line("up to date at");
    const auto restarted_at = committed();
    rig_.await("the backup to delete both old copies and old segments", [&] {
        while (backup_.process().read_line(0)) {
        }
        return !has_first_segment(backup_.files()) &&
               log_starts_beyond(backup_.files(), restarted_at);
    });
    finish_copy();
    lose_cluster();
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        backup_.restore_to(rig_.member(id).files);
        rig_.start(id);
    }
    rig_.await_all_in_office();
    rig_.user().open();
    rig_.count(100);
}

TEST_F(ClusterBackupOnTheMachine, a_lost_cluster_comes_back_from_a_background_snapshot) {
    rig_.set("tern.cluster.snapshot.log.length", "512k");
    rig_.set("tern.cluster.snapshot.background.length", "1");
    rig_.set("tern.cluster.snapshot.read.only", "true");
    rig_.set("tern.cluster.retention.snapshots", "1");
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.terminate(id);
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
    const auto leader = rig_.await_all_in_office();
    rig_.await_output(leader, "copying the snapshot at position");
    backup_.start();
    backup_.await_line("newest snapshot at");
    finish_copy();
    const cluster::RecordingLog copy(rig_.platform().storage, backup_.files().cluster_directory(),
                                     cluster::RecordingLog::Open::read_only, 0);
    rig_.await_output(leader, fmt::format("the followers take the snapshot at position {}",
                                          copy.latest_snapshots(1).at(0).log_position));
    lose_cluster();

    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        backup_.restore_to(rig_.member(id).files);
        rig_.start(id);
    }
    rig_.await_all_in_office();
    rig_.user().open();
    rig_.count(1'000);
}

TEST_F(ClusterBackupOnTheMachine, one_member_alone_comes_back_from_the_copy) {
    backup_.start();
    backup_.await_line("up to date at");
    rig_.count(1'000);
    finish_copy();
    lose_cluster();

    backup_.restore_to(rig_.member(0).files);
    rig_.start(0, [](const RigMember& member) {
        RigMember alone = member;
        alone.files.set("aeron.cluster.members", alone.members.substr(0, alone.members.find('|')));
        return ClusterRig::launch_tern(alone);
    });
    rig_.await_all_in_office();
    rig_.user().open();
    rig_.count(1'000);
}

TEST_F(ClusterBackupOnTheMachine, goes_on_from_another_member_when_the_first_dies) {
    backup_.start();
    const std::int32_t first = backup_.await_supplier();
    backup_.await_line("up to date at");
    rig_.kill(first);
    rig_.await_leader_after(rig_.leader() == first ? first : -1);
    EXPECT_NE(backup_.await_supplier(), first);
    backup_.await_line("up to date at");
    rig_.count(1'000);
    finish_copy();
    lose_cluster();
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        backup_.restore_to(rig_.member(id).files);
        rig_.start(id);
    }
    rig_.await_all_in_office();
    rig_.user().open();
    rig_.count(100);
}

TEST_F(ClusterBackupOnTheMachine, pain_1467_later_snapshots_come_when_they_are_asked_for) {
    backup_.start();
    const std::int32_t supplier = backup_.await_supplier();
    backup_.await_line("up to date at");
    for (int i = 0; i < 3; ++i) {
        rig_.count(100);
        rig_.expect_same_snapshots();
        const auto tool = start_tern(
            {"cluster-tool", backup_.files().cluster_directory(), "backup-query", "1ms"});
        EXPECT_THAT(expect_exit(*tool, 0), ::testing::HasSubstr("setting next: "));
        EXPECT_EQ(backup_.await_supplier(), supplier);
        backup_.await_line("newest snapshot at");
    }
    const auto run_tool = [](const std::string& directory, const char* command, int exit_code) {
        return expect_exit(*start_tern({"cluster-tool", directory, command}), exit_code);
    };
    const std::string directory = backup_.files().cluster_directory();
    EXPECT_THAT(run_tool(directory, "backup-query", 0), ::testing::HasSubstr(" next: "));
    EXPECT_THAT(run_tool(directory, "describe", 0), ::testing::HasSubstr("Type: BACKUP"));
    EXPECT_THAT(run_tool(rig_.member(0).files.cluster_directory(), "backup-query", 255),
                ::testing::HasSubstr("not a cluster backup node"));
    backup_.end();
}

}  // namespace
}  // namespace tern::support
