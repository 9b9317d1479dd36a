// `tern restore` on the disks of simulated members.

#include "tern/cluster/restore/restore.hpp"

#include <gtest/gtest.h>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/log/log_entry.hpp"
#include "tern/cluster/restore/assessment.hpp"
#include "tern/cluster/tool/member_state_edits.hpp"

namespace tern::sim::restoring {
namespace {

using Entries = std::map<std::int64_t, std::string>;

void no_progress(std::string_view /*step*/, std::int64_t /*done*/, std::int64_t /*total*/) {}

cluster::StoredLog log_in(platform::Platform platform, const std::string& directory) {
    return {platform.storage, cluster::find_member_directories(platform.storage, directory)};
}

Entries entries_of(const cluster::StoredLog& log) {
    Entries entries;
    cluster::StoredLogReader reader(log, 0);
    while (const auto entry = reader.next()) entries[entry->end] = as_text(entry->bytes);
    return entries;
}

/// The log has fragmented messages, padding, several leadership terms and a snapshot.
void write_history(Trio& trio) {
    for (auto& client : trio.clients()) client->set_max_value_length(7000);
    trio.run.await("a long log", kStoryPatienceNs,
                   [&] { return trio.checks().history().end_position() > 150'000; });
    for (auto& client : trio.clients()) client->set_quiet(true);
    trio.hand_over_to(*trio.first);
    trio.snapshot(trio.run);
    trio.hand_over_to(*trio.leader);
    for (auto& client : trio.clients()) client->set_quiet(false);
    trio.serve_again("after the snapshot");
    for (auto& member : trio.members()) member.node->kill();
    auto& disk = trio.leader->host->disk();
    disk.bring_back("/old", disk.keep("/tern"));
    for (auto& member : trio.members()) trio.wipe(member);
}

TEST(ARestore, BeforeEachEntryKeepsWhatPrecedesItAndClosesItsSessions) {
    expect_to_depend_on(Fault::restored_sessions_stay_open, [](sim::Run& run) {
        Trio trio(run);
        write_history(trio);
        const auto platform = trio.leader->host->start("restore").platform();
        const auto source = log_in(platform, "/old");
        const auto all = entries_of(source);
        std::set<std::int64_t> open;
        for (auto omitted = std::next(all.begin()); omitted != all.end(); ++omitted) {
            const auto& [end, bytes] = *std::prev(omitted);
            const auto last = cluster::decode_log_entry(as_bytes(bytes));
            if (last.type == cluster::LogEntryType::session_open) open.insert(*last.session);
            if (last.type == cluster::LogEntryType::session_close) open.erase(*last.session);

            cluster::restore(platform, cluster::plan_restore(source, {omitted->first}, no_progress),
                             "/new", no_progress);
            const auto restored = log_in(platform, "/new");
            const auto kept = entries_of(restored);
            ASSERT_TRUE(std::equal(kept.begin(), kept.upper_bound(end),
                                   all.upper_bound(restored.start()), omitted))
                << end;
            std::set<std::int64_t> closed;
            for (auto added = kept.upper_bound(end); added != kept.end(); ++added)
                closed.insert(*cluster::decode_log_entry(as_bytes(added->second)).session);
            if (closed != open) return run.violation("other sessions were closed than were open");
            platform.storage.remove_all("/new");
        }
    });
}

TEST(ARestore, ThatAPowerFailureInterruptsIsCompleteOrMarked) {
    expect_to_work(
        [](sim::Run& run) {
            Trio trio(run);
            write_history(trio);
            auto& disk = trio.leader->host->disk();
            const auto platform = trio.leader->host->start("restore").platform();
            const auto plan = cluster::plan_restore(log_in(platform, "/old"), {}, no_progress);
            cluster::restore(platform, plan, "/whole", no_progress);
            const auto whole = entries_of(log_in(platform, "/whole"));
            for (int limit = 0, changes = 1; limit <= changes; ++limit) {
                changes = 0;
                auto& process = trio.leader->host->start("interrupted");
                disk.on_change([&](const std::string&) {
                    if (changes++ == limit) process.kill();
                });
                try {
                    cluster::restore(process.platform(), plan, "/new", no_progress);
                } catch (const Error&) {
                    ASSERT_FALSE(process.is_alive());
                }
                disk.on_change({});
                disk.crash();
                if (limit == changes ||
                    (disk.find("/new/archive") && !disk.find("/new/cluster/restore.incomplete"))) {
                    ASSERT_EQ(entries_of(log_in(platform, "/new")), whole) << limit;
                    ASSERT_TRUE(cluster::MemberStateFile(platform.storage, "/new/cluster")
                                    .state()
                                    .value()
                                    .accepts_loss);
                }
                disk.bring_back("/new", {});
            }
        },
        1);
}

TEST(ARestore, GivesAClusterThatHasEveryAcknowledgedCommand) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        write_history(trio);
        const auto platform = trio.leader->host->start("restore").platform();
        cluster::restore(platform, cluster::plan_restore(log_in(platform, "/old"), {}, no_progress),
                         "/tern", no_progress);
        trio.end();
    });
}

/// Returns nothing if the restore is refused.
std::optional<cluster::RestorePlan> try_plan(platform::Platform platform,
                                             const std::string& directory,
                                             cluster::RestorePoint point = {}) {
    try {
        return cluster::plan_restore(log_in(platform, directory), point, no_progress);
    } catch (const Error&) {
        return std::nullopt;
    }
}

TEST(ARestore, HasEveryEntryOrFailsWhicheverSectorIsZeroed) {
    expect_to_depend_on(Fault::hole_taken_for_end, [](sim::Run& run) {
        constexpr std::int64_t kSector = 512;
        Trio trio(run);
        write_history(trio);
        const auto platform = trio.leader->host->start("restore").platform();
        platform.storage.remove("/old/cluster/tern-state.dat");  // A backup has none.
        const auto log = try_plan(platform, "/old").value().parts.front();
        const auto entries = entries_of(log_in(platform, "/old"));
        const auto last_entry = std::prev(entries.end(), 2)->first;
        for (std::int64_t at = (log.from / kSector - 8) * kSector; at + kSector <= last_entry;
             at += kSector) {
            const auto file =
                platform.storage.open(log.recording.segment_path(at), platform::Access::read_write);
            const auto offset = log.recording.summary.geometry().segment_offset(at);
            std::vector<std::byte> sector(kSector);
            ASSERT_EQ(file->read_at(offset, sector), sector.size());
            file->write_at(offset, std::vector<std::byte>(kSector));
            if (const auto plan = try_plan(platform, "/old")) {
                if (plan->parts.front().digest != log.digest)
                    return run.violation("a restore has left out entries without saying so");
            } else {
                const auto rest =
                    cluster::plan_restore(log_in(platform, "/old"), {}, no_progress, true);
                if (at + kSector <= log.from || rest.losses.empty() ||
                    rest.parts.front().to >= at + kSector)
                    return run.violation("a restore has misjudged a hole");
            }
            file->write_at(offset, sector);
        }
    });
}

TEST(ARestore, FailsIfTheLogEndsBeforeItsCommittedPosition) {
    expect_to_work(
        [](sim::Run& run) {
            Trio trio(run);
            write_history(trio);
            const auto platform = trio.leader->host->start("restore").platform();
            const auto log = try_plan(platform, "/old").value().parts.front();
            cluster::MemberStateFile state(platform.storage, "/old/cluster");
            state.save(cluster::CommittedLog{log.recording.summary.recording_id,
                                             log.recording.end + 4096});
            EXPECT_FALSE(try_plan(platform, "/old"));
            EXPECT_TRUE(try_plan(platform, "/old", {log.to}));
        },
        1);
}

TEST(ARestore, PassesOverAnOutvotedSnapshotAsRecoveryDoes) {
    expect_to_depend_on(Fault::outvoted_snapshot_restored, [](sim::Run& run) {
        std::int32_t odd_id = -1;
        Trio trio(run, {.wrap_service = [&](std::int32_t id, auto kv) {
                      const auto mark = [&odd_id, id](auto& snapshot) {
                          EXPECT_GT(snapshot.offer(as_bytes(std::string(id == odd_id ? "a" : "b"))),
                                    0);
                      };
                      return std::make_shared<HookedService>(
                          std::move(kv), HookedService::Hooks{.after_snapshot = mark});
                  }});
        auto& odd = *trio.first;
        const auto keep_after = [&](const std::string& notice, const std::string& directory) {
            trio.snapshot(run);
            run.await(notice, kStoryPatienceNs,
                      [&] { return has_line(odd.node->notices, notice); });
            odd.host->disk().bring_back(directory, odd.host->disk().keep("/tern"));
        };
        odd_id = odd.id;
        keep_after("outvoted", "/outvoted");
        odd_id = -1;
        keep_after("agrees with a quorum again", "/agreed");

        const auto platform = odd.host->start("restore").platform();
        const auto agreed = try_plan(platform, "/agreed").value().snapshots.at(0).log_position;
        if (!try_plan(platform, "/outvoted").value().snapshots.empty() ||
            !try_plan(platform, "/agreed", {agreed}).value().snapshots.empty())
            return run.violation("a restore has used an outvoted snapshot");
        const auto assessment =
            cluster::Assessor(log_in(platform, "/outvoted"), {}, no_progress).finish();
        cluster::accept_loss(platform, "/outvoted/cluster", assessment.unusable_snapshots);
        EXPECT_TRUE(log_in(platform, "/outvoted").snapshots(0).empty());
    });
}

}  // namespace
}  // namespace tern::sim::restoring
