// Accidents to the directories of one member: a lost disk, another cluster's data, an old copy, a
// power failure without fsync. The cluster must give the right answer or none.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <bit>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/tool/member_state_edits.hpp"
#include "tern/cluster/whole_file.hpp"
#include "tern/node/builtin_services.hpp"

namespace tern::sim {
namespace {

/// Runs `action` as a tool on the member's host.
auto on_host(StagedMember& member, auto&& action) {
    return action(member.host->start("tool").platform(), member.node->layout().cluster_directory());
}

cluster::MemberState state_of(StagedMember& member) {
    return on_host(member, [](platform::Platform platform, const std::string& directory) {
        return cluster::MemberStateFile(platform.storage, directory)
            .state()
            .value_or(cluster::MemberState{});
    });
}

void remove_state(StagedMember& member) {
    on_host(member, [](platform::Platform platform, const std::string& directory) {
        platform.storage.remove(platform::join_path(directory, cluster::kMemberStateFileName));
        platform.storage.remove(platform::join_path(directory, "tern-history.dat"));
    });
}

void bootstrap(StagedMember& member) {
    on_host(member, [](platform::Platform platform, const std::string& directory) {
        (void)platform.storage.create(platform::join_path(directory, cluster::kBootstrapFileName),
                                      {});
    });
}

void set_boot_id(StagedMember& member, std::string_view id) {
    on_host(member, [&](platform::Platform platform, const std::string&) {
        const std::string directory = "/proc/sys/kernel/random";
        platform.storage.create_directories(directory, platform::Visibility::shared);
        cluster::replace_whole_file(platform.storage, directory, directory + "/boot_id",
                                    std::as_bytes(std::span(id)));
    });
}

std::int64_t snapshots_taken(StagedMember& member) {
    return member.node->node()->module()->status().snapshot_count;
}

// --- lost disks

TEST(ALostDisk, DoesNotMakeAQuorumWithAMemberThatIsBehind) {
    expect_to_depend_on(Fault::recovering_member_votes, [](sim::Run& run) {
        Trio trio(run);
        trio.leave_second_behind();
        trio.lose(*trio.leader, true);
        trio.wipe(*trio.first);
        trio.expect_no_leader("without the acknowledged entries");
        if (!has_line(trio.first->node->notices, "may have forgotten")) run.violation("no notice");
        trio.end();
    });
}

TEST(ALostDisk, IsRememberedAcrossARestartDuringTheCatchUp) {
    expect_to_depend_on(Fault::standing_forgotten, [](sim::Run& run) {
        Trio trio(run);
        trio.lose(*trio.leader, true);  // The next term's entries come by catch-up.
        trio.serve_again("in a second term");
        trio.bring_back();
        trio.await_voters();
        auto& leader = trio.await_leader();
        auto& wiped = *trio.follower();
        trio.wipe(wiped);
        wiped.node->start();
        run.await("it to have a part of the log", kStoryPatienceNs, [&] {
            auto* node = wiped.node->node();
            return node != nullptr && node->module()->status().last_recorded_term_id >= 0;
        });
        wiped.node->kill();
        trio.lose(leader, true);
        trio.expect_no_leader("with the vote of a member that has not caught up");
        trio.end();
    });
}

TEST(ALostDisk, OfOneMemberOfTwoIsReplacedFromTheOther) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = 2});
        cluster.snapshot(run);
        cluster.wipe(cluster.await_leader());
        cluster.serve_again("after the loss");
        cluster.finish();
    });
}

TEST(ALostDisk, VotesAtOnceIfTheSettingSaysSo) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, {.settings = {{"tern.cluster.recovering.member.votes", "true"}}});
        trio.leave_second_behind();
        trio.wipe(*trio.first);
        trio.serve_again("by the last that has the log, and an empty one");
        trio.end();
    });
}

TEST(ALostQuorum, StopsTheClusterUntilAnOperatorAcceptsTheLoss) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.snapshot(run);
        const auto identity = state_of(*trio.leader).identity;
        trio.wipe(*trio.first);
        trio.wipe(*trio.second);
        trio.pass(2 * kNanosPerSecond);
        trio.expect_no_leader("after the loss of a quorum");
        EXPECT_TRUE(has_line(trio.first->node->notices, "recover --accept-loss"));
        trio.stop(*trio.leader);
        const auto next =
            on_host(*trio.leader, [](platform::Platform platform, const auto& directory) {
                return cluster::accept_loss(platform, directory);
            });
        trio.serve_again("from the last log");
        trio.await_voters();
        trio.pass(kNanosPerSecond);
        EXPECT_NE(next, identity);
        for (auto& member : trio.members()) EXPECT_EQ(state_of(member).identity, next);
        EXPECT_FALSE(state_of(*trio.leader).accepts_loss);
        trio.end();
    });
}

TEST(ANewCluster, WaitsForAllItsMembersOrForABootstrap) {
    expect_to_work([](sim::Run& run) {
        MembersStage stage(in_fair_weather(run),
                           {.settings = {{"tern.cluster.founding.needs.all", "true"}}});
        stage.lose(stage.members()[0], true);
        stage.start_all();
        stage.pass(4 * kNanosPerSecond);
        EXPECT_EQ(stage.leader(), nullptr);
        bootstrap(stage.members()[2]);
        stage.serve_again("by a majority");
        stage.bring_back();
        stage.finish();
    });
}

TEST(ANewCluster, ThatTwoMembersFoundAtOnceSurvivesTheLossOfTheThird) {
    expect_to_depend_on(Fault::rival_founding_ignored, [](sim::Run& run) {
        MembersStage stage(in_fair_weather(run),
                           {.settings = {{"tern.cluster.founding.needs.all", "true"}}});
        auto& members = stage.members();
        run.world().network().block(members[2].host->index(), members[0].host->index());
        stage.start_all();
        stage.pass(2 * kNanosPerSecond);
        stage.lose(members[0], false);
        bootstrap(members[0]);
        bootstrap(members[1]);
        stage.serve_again("by members 1 and 2");
        EXPECT_TRUE(state_of(members[0]).identity.is_set());
        EXPECT_NE(members[0].node->identity, members[1].node->identity);
        stage.lose(members[2], true);
        run.world().network().heal();
        for (int i = 0; i < 10; ++i) stage.serve_again("by members 0 and 1");
        stage.bring_back();
        stage.finish();
    });
}

// --- power failures and old copies

TEST(APowerFailureWithoutFsync, MakesTheMemberCatchUpBeforeItVotes) {
    expect_to_depend_on(Fault::power_loss_unnoticed, [](sim::Run& run) {
        Trio trio(run);
        const auto on_disk = trio.first->host->disk().keep("/tern");
        trio.leave_second_behind();
        trio.lose(*trio.leader, true);
        trio.first->node->kill();
        trio.first->host->disk().roll_back("/tern", on_disk);
        set_boot_id(*trio.first, "the next boot");
        trio.expect_no_leader("without the acknowledged entries");
        trio.end();
    });
}

TEST(APowerFailureWithoutFsync, OfAllMembersEndsWhenAllAreBack) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        for (auto& member : trio.members()) {
            member.node->kill();
            set_boot_id(member, "the next boot");
        }
        trio.lose(*trio.second, true);
        trio.expect_no_leader("while a member is missing");
        trio.end();
    });
}

TEST(AnOldCopy, ThatNobodyMarksCannotMakeAMemberTruncateCommittedEntries) {
    expect_to_depend_on(Fault::committed_position_forgotten, [](sim::Run& run) {
        Trio trio(run);
        trio.stop(*trio.first);
        const auto copy = trio.first->host->disk().keep("/tern");
        trio.await_all_active();
        trio.leave_second_behind();
        for (auto& client : trio.clients()) client->kill();
        trio.stop(*trio.leader);
        trio.stop(*trio.first);
        trio.first->host->disk().roll_back("/tern", copy);
        trio.first->node->start();
        trio.second->node->start();
        // One of the two wins a ballot. The other then stops, so that nothing is committed.
        const auto is_elected = [](const StagedMember* member) {
            auto* node = member->node->node();
            return node != nullptr && node->module()->status().role == cluster::Role::leader;
        };
        run.await("a ballot to be won", kStoryPatienceNs,
                  [&] { return is_elected(trio.first) || is_elected(trio.second); });
        (is_elected(trio.first) ? trio.second : trio.first)->node->kill();
        await_error(run, *trio.leader, "nothing was truncated here");
    });
}

// --- other clusters

TEST(AnotherClustersDirectory, IsRefusedAndLeftAsItIs) {
    expect_to_depend_on(Fault::foreign_message_accepted, [](sim::Run& run) {
        Trio trio(run);
        auto& stranger = *trio.first;
        trio.stop(stranger);
        const auto ours = state_of(stranger).identity;
        // Its data becomes that of a cluster that has seen more elections.
        const auto theirs =
            on_host(stranger, [](platform::Platform platform, const auto& directory) {
                cluster::RecordingLog log(platform.storage, directory,
                                          cluster::RecordingLog::Open::create_or_read_write, 1);
                const auto last = *log.find_last_term();
                log.ensure_coherent(last.recording_id, 0, 0, last.leadership_term_id + 5,
                                    last.term_base_log_position, -1, 0);
                return cluster::accept_loss(platform, directory);
            });
        trio.stop(*trio.leader);
        stranger.node->set_may_fail(true);
        stranger.node->start();
        trio.pass(4 * kNanosPerSecond);
        if (trio.ServingCluster::leader() != nullptr) run.violation("the stranger took part");
        trio.leader->node->start();
        await_error(run, stranger,
                    fmt::format("has cluster identity {}, but the other members have {}",
                                cluster::to_string(theirs), cluster::to_string(ours)));
        if (state_of(stranger).identity != theirs) run.violation("its identity was changed");
        trio.wipe(stranger);
        trio.end();
    });
}

TEST(AClusterWithoutAnIdentity, GetsOneAndThenRefusesALogThatHasNone) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.end_all(run);
        for (auto& member : trio.members()) remove_state(member);
        const auto backup = trio.first->host->disk().keep("/tern");
        trio.lose(*trio.second, true);
        trio.serve_again("by two members, which need no identity");
        EXPECT_FALSE(state_of(*trio.first).identity.is_set());
        trio.bring_back();
        trio.await_voters();
        trio.pass(kNanosPerSecond);
        const auto identity = state_of(*trio.first).identity;
        EXPECT_TRUE(identity.is_set());
        for (auto& member : trio.members()) EXPECT_EQ(state_of(member).identity, identity);

        trio.stop(*trio.first);
        trio.first->host->disk().bring_back("/tern", backup);
        await_error(run, *trio.first, "mark-recovering");
        run.await("it to exit", kStoryPatienceNs, [&] { return !trio.first->node->is_running(); });
        on_host(*trio.first, [](platform::Platform platform, const std::string& directory) {
            cluster::mark_recovering(platform.storage, directory);
        });
        trio.end();
        EXPECT_EQ(state_of(*trio.first).identity, identity);
    });
}

// --- snapshots

TEST(AnEmptyMember, CopiesTheLatestSnapshotInsteadOfRetakingEach) {
    expect_to_depend_on(Fault::snapshot_not_installed, [](sim::Run& run) {
        Trio trio(run);
        for (int i = 0; i < 3; ++i) trio.snapshot(run);
        trio.wipe(*trio.first);
        trio.await_voters();
        trio.pass(kNanosPerSecond);
        if (snapshots_taken(*trio.first) != 0) return run.violation("it has retaken snapshots");
        EXPECT_TRUE(
            has_line(trio.first->node->notices, fmt::format("from member {}", trio.second->id)));
        trio.end();
    });
}

TEST(AMemberBehindTheLeadersLog, RestartsCopiesASnapshotAndDeletesItsOldLog) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        // `second` is left behind while both others are replaced, so neither has the early log.
        trio.stop(*trio.second);
        const auto early = trio.second->host->disk().keep("/tern");
        trio.await_all_active();
        trio.serve_again("for a while");
        trio.snapshot(run);
        for (auto* member : {trio.first, trio.leader}) {
            trio.wipe(*member);
            trio.await_voters();
        }
        trio.stop(*trio.second);
        trio.second->host->disk().bring_back("/tern", early);
        const auto old_log = trio.second->node->log_recording_id();
        trio.await_voters();
        trio.pass(2 * kNanosPerSecond);
        EXPECT_TRUE(has_line(trio.second->node->notices, "copying the snapshot"));
        EXPECT_NE(trio.second->node->log_recording_id(), old_log);
        EXPECT_FALSE(has_segments(*trio.second, old_log));
        trio.end();
    });
}

TEST(ADamagedStateFile, MakesTheMemberReplaceItsDataIfItsSpareIsDamagedToo) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        for (const bool has_snapshot : {false, true}) {
            if (has_snapshot) trio.snapshot(run);
            trio.stop(*trio.first);
            flip(*trio.first, "cluster/tern-state.dat", 20);
            flip(*trio.first, "cluster/tern-spare.dat", 20);
            const auto old_log = trio.first->node->log_recording_id();
            trio.await_voters();
            EXPECT_NE(trio.first->node->log_recording_id(), old_log);
        }
        trio.end();
    });
}

TEST(ADamagedSmallFile, WithoutASpareIsSetAside) {
    expect_to_depend_on(Fault::damage_not_repaired, [](sim::Run& run) {
        Trio trio(run);
        // The candidate term, the major version, and the base position of the first term.
        for (const auto& [name, offset] :
             {std::pair("node-state.dat", 28), {"node-state.dat", 2}, {"recording.log", 17}}) {
            trio.pass(2 * kNanosPerSecond);
            trio.stop(*trio.first);
            flip(*trio.first, fmt::format("cluster/{}", name), offset);
            flip(*trio.first, "cluster/tern-spare.dat", 20);
            const auto old_log = trio.first->node->log_recording_id();
            trio.await_voters();
            const bool keeps_log = std::string_view(name) == "node-state.dat";
            run.await("its old log to be kept or deleted", kStoryPatienceNs,
                      [&] { return has_segments(*trio.first, old_log) == keeps_log; });
        }
        trio.end();
    });
}

TEST(AnEntryOfRecordingLog, WithAFlipInItsTypeAndOneInItsTagIsNotTrusted) {
    expect_to_depend_on(Fault::damaged_tag_hides_damage, [](sim::Run& run) {
        Trio trio(run);
        trio.leave_second_behind();
        trio.lose(*trio.leader, true);
        trio.first->node->kill();
        flip(*trio.first, "cluster/recording.log", 47, 3);
        flip(*trio.first, "cluster/recording.log", 54);
        trio.expect_no_leader("without the acknowledged entries");
        trio.end();
    });
}

TEST(ADamagedEndOfATerm, IsTakenFromTheNextTerm) {
    expect_to_depend_on(Fault::damaged_term_end_trusted, [](sim::Run& run) {
        Trio trio(run);
        trio.fail_over([&]() -> auto& { return *trio.leader; });
        trio.stop(*trio.first);
        flip(*trio.first, "cluster/recording.log", 28);
        trio.end();
    });
}

TEST(ADamagedEntry, ThatOnlyTheNextLeaderHasDoesNotStopTheOthers) {
    expect_to_depend_on(Fault::retrying_follower_taken_for_absent, [](sim::Run& run) {
        Trio trio(run, {.settings = {{"aeron.cluster.election.timeout", "1s"}}});
        for (auto* follower : {trio.first, trio.second}) follower->node->kill();
        const auto end = trio.leader->node->node()->module()->status().append_position;
        run.await("entries that only the leader has", kStoryPatienceNs, [&] {
            return trio.leader->node->node()->module()->status().append_position > end;
        });
        trio.stop(*trio.leader);
        trio.leader->node->set_may_fail(true);
        flip(*trio.leader, "archive/0-0.rec", static_cast<int>(end) + 40);
        trio.end();
    });
}

TEST(ADamagedCatalog, DoesNotShortenTheLog) {
    expect_to_depend_on(Fault::catalog_record_trusted, [](sim::Run& run) {
        Trio trio(run);
        trio.leave_second_behind();
        for (auto& client : trio.clients()) client->kill();
        trio.stop(*trio.leader);
        trio.stop(*trio.first);
        const auto end = static_cast<std::uint64_t>(trio.first->node->commit_position());
        const int bit = 63 - std::countl_zero(end);
        constexpr int kFirstStopPosition = 32 + 80;
        flip(*trio.first, "archive/archive.catalog", kFirstStopPosition + bit / 8, bit % 8);
        trio.first->node->start();
        trio.second->node->start();
        trio.await_leader();  // Only `first` has the acknowledged entries.
        trio.end();
    });
}

// A member that is killed before it has recorded a frame has no checksum ranges yet.
TEST(ADamagedCatalog, WithoutChecksumRangesIsNotTakenForAnOldFormat) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.stop(*trio.first);
        with_storage(*trio.first, [&](platform::Storage& storage) {
            storage.remove(trio.first->node->layout().archive_directory() +
                           "/archive.catalog.checksums");
            return true;
        });
        flip(*trio.first, "archive/archive.catalog", 2);  // the major version, from 3 to 2
        trio.end();
    });
}

TEST(ADamagedCatalogOrMarkFile, IsSetAsideAndReplaced) {
    expect_to_depend_on(Fault::damage_not_repaired, [](sim::Run& run) {
        Trio trio(run);
        trio.snapshot(run);
        // The state of a record, the major versions, and the kind of component.
        for (const auto& [path, offset] : {std::pair("archive/archive.catalog", 37),
                                           {"archive/archive.catalog", 2},
                                           {"archive/archive-mark.dat", 10},
                                           {"cluster/cluster-mark.dat", 10},
                                           {"cluster/cluster-mark-service-0.dat", 12}}) {
            trio.stop(*trio.first);
            flip(*trio.first, path, offset);
            trio.await_voters();
        }
        trio.end();
    });
}

TEST(ADamagedChecksumFile, DoesNotHideADamagedFrame) {
    expect_to_depend_on(Fault::doubtful_frame_trusted, [](sim::Run& run) {
        Trio trio(run);
        trio.stop(*trio.first);
        flip(*trio.first, "archive/archive.catalog.checksums", 29);
        for (const int offset : {56, 57}) flip(*trio.first, "archive/0-0.rec", offset);
        trio.await_voters();
        if (!has_line(trio.first->node->notices, "the log is intact again"))
            run.violation("the damage was applied");
        trio.end();
    });
}

TEST(ALostArchive, IsCopiedFromTheOthersButNotGivenUpWhenAllAreMissing) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.snapshot(run);
        trio.end_all(run);
        std::vector<virtual_world::DiskCopy> archives;
        for (auto& member : trio.members()) {
            archives.push_back(member.host->disk().keep("/tern/archive"));
            member.host->disk().bring_back("/tern/archive", {});
            member.node->start();
            member.node->set_may_fail(true);
        }
        await_error(run, *trio.first, "Nothing was changed. Check aeron.archive.dir");
        trio.end_all(run);
        for (auto* member : {trio.leader, trio.second}) {
            member->host->disk().bring_back("/tern/archive",
                                            archives[static_cast<std::size_t>(member->id)]);
        }
        trio.end();
    });
}

TEST(ALostArchive, DoesNotMakeItsMemberRefuseTheLogThatItCopies) {
    expect_to_depend_on(Fault::replaced_log_remembered, [](sim::Run& run) {
        Trio trio(run);
        trio.snapshot(run);
        trio.wipe(*trio.first);  // Its next two logs get the same recording id.
        trio.await_voters();
        trio.pass(2 * kNanosPerSecond);
        trio.stop(*trio.first);
        flip(*trio.first, "cluster/recording.log", 8);
        trio.first->host->disk().bring_back("/tern/archive", {});
        trio.end();
    });
}

TEST(ACatalogRecord, WithTwoFlippedBitsAndAWrongStartTimeIsReplaced) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.pass(2 * kNanosPerSecond);
        trio.stop(*trio.first);
        for (const int offset : {89, 90}) flip(*trio.first, "archive/archive.catalog", offset);
        trio.end();
        EXPECT_TRUE(has_segments(*trio.first, 0));
    });
}

TEST(AnotherClustersArchive, IsRefusedAndLeftAsItIs) {
    expect_to_depend_on(Fault::foreign_archive_accepted, [](sim::Run& run) {
        Trio trio(run);
        // Start times that differ in only one or two bits count as damage (CON-30.1).
        trio.pass(2730 * kNanosPerMilli);
        trio.end_all(run);
        // The same machine has been a cluster of its own.
        auto& disk = trio.first->host->disk();
        const auto own = disk.keep("/tern");
        disk.bring_back("/tern", {});
        auto options = member_options({ip_of(*trio.first->host)}, 0);
        options.make_service = [](const auto&) { return node::make_builtin_service("counter"); };
        NodeActor stranger(run, *trio.first->host, std::move(options));
        stranger.start();
        run.await("the other cluster", kStoryPatienceNs, [&] { return stranger.is_serving(); });
        stranger.ask_to_end();
        run.await("it to stop", kStoryPatienceNs, [&] { return !stranger.is_running(); });
        const auto foreign = disk.keep("/tern/archive");
        disk.bring_back("/tern", own);
        disk.bring_back("/tern/archive", foreign);

        trio.start_all();
        await_error(run, *trio.first, "the archive holds another member's log");
        EXPECT_TRUE(has_segments(*trio.first, 0));
        trio.wipe(*trio.first);
        trio.end();
    });
}

TEST(ANewMember, StoresWhichLogIsItsOwnWithItsFirstCommits) {
    expect_to_work([](sim::Run& run) {
        MembersStage stage(in_fair_weather(run), {.clients = 0, .sync_level = 1});
        run.await("all members", kStoryPatienceNs, [&] {
            stage.start_all();
            return stage.are_all_active();
        });
        stage.pass(200 * kNanosPerMilli);
        for (auto& member : stage.members()) {
            member.node->kill();
            auto& reader = member.host->start("reader");
            const cluster::MemberStateFile file(reader.platform().storage,
                                                member.node->layout().cluster_directory());
            EXPECT_NE(file.committed().start_time, 0) << member.id;
        }
    });
}

TEST(AMemberWhoseTimersDiffer, IsNamed) {
    expect_to_depend_on(Fault::module_snapshot_not_compared, [](sim::Run& run) {
        MembersSpec spec;
        spec.wrap_service = [](std::int32_t id, auto kv) {
            HookedService::Hooks hooks;
            hooks.after_command = [id](cluster::Cluster& cluster, cluster::ClientSession&) {
                if (id == 1) (void)cluster.schedule_timer(-7, INT64_MAX / 2);
            };
            return std::make_shared<HookedService>(std::move(kv), hooks);
        };
        Trio trio(run, spec);
        trio.snapshot(run);
        if (!has_line(trio.leader->node->findings(), "the snapshot of member 1 at position")) {
            run.violation("the leader does not name member 1");
        }
    });
}

TEST(AMemberWhoseSnapshotDiffers, IsNamedByEveryMember) {
    expect_to_depend_on(Fault::snapshot_difference_ignored, [](sim::Run& run) {
        MembersSpec spec;
        spec.wrap_service = [](std::int32_t id, auto kv) {
            HookedService::Hooks hooks;
            if (id == 1) {  // It runs a new version, which keeps something more.
                hooks.after_snapshot = [](client::ExclusivePublication& snapshot) {
                    EXPECT_GT(snapshot.offer(ConstBytes(std::array<std::byte, 8>{})), 0);
                };
            }
            return std::make_shared<HookedService>(std::move(kv), hooks);
        };
        Trio trio(run, spec);
        trio.snapshot(run);
        for (auto& member : trio.members()) {
            if (!has_line(member.node->findings(), "the snapshot of member 1 at position")) {
                run.violation(fmt::format("member {} does not name member 1", member.id));
            }
        }
    });
}

/// The power fails after a growing number of the member's changes to its disk, until it gets
/// through.
TEST(AnInstallation, SurvivesAPowerFailureAtAnyPoint) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, {.sync_level = 1});
        trio.snapshot(run);
        for (auto& client : trio.clients()) client->set_quiet(true);
        auto& disk = trio.first->host->disk();
        for (auto writes = run.prng().between({1, 9});; writes += 9) {
            trio.wipe(*trio.first);
            auto left = writes;
            disk.on_change([&](const std::string& path) {
                if (path.contains("mark") || left == 0) return;
                if (--left > 0) return;
                trio.first->node->process()->pause();
                run.world().scheduler().delay(1);
            });
            trio.first->node->start();
            run.await("the power failure", kStoryPatienceNs,
                      [&] { return left == 0 || trio.first->node->is_voter; });
            disk.on_change({});
            if (left > 0 || run.is_violated()) break;
            trio.first->host->crash();
            trio.await_voters();
        }
        for (auto& client : trio.clients()) client->set_quiet(false);
        trio.end();
    });
}

}  // namespace
}  // namespace tern::sim
