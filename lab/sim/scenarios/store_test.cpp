#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "lab/sim/scenarios/store_bank.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/log/stored_log.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kStoreRuns{"store", 10'000'000'000};

TEST(Stores, MatchTheirModelThroughFailuresSnapshotsAndDamage) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) kStoreRuns.expect_good(seed);
}

/// The first cannot write the pages that it copies. The second needs pages from a member that
/// offers no snapshot.
TEST(StoreRegressions, CopiesAndRepairsGoOn) {
    for (const std::uint64_t seed : {6U, 79U}) TestRuns{"store", 60'000'000'000}.expect_good(seed);
}

/// The first has an I/O error after an accident, and the second a timer that is a year ahead.
TEST(StoreRegressions, ExpectedFailuresAndDistantTimersAreNoViolations) {
    for (const std::uint64_t seed : {17U, 38U}) TestRuns{"store", 60'000'000'000}.expect_good(seed);
}

/// The leader restarts with an exception in its only snapshot, which another member needs.
TEST(StoreRegressions, AConfirmedSnapshotIsOfferedAfterARestart) {
    TestRuns{"store", 12'000'000'000}.expect_good(2'701'051'558);
}

/// A member on a full disk closes while the simulator has paused the thread that runs its parts.
TEST(StoreRegressions, AScheduledMemberClosesDuringAPause) {
    TestRuns{"store", 12'000'000'000}.expect_good(2'701'060'514);
}

/// A member loses its whole log, fetches it from the leader, and crashes before its next commit.
TEST(StoreRegressions, ARefetchedLogIsNotTakenForAnotherMembers) {
    TestRuns{"store", 12'000'000'000}.expect_good(2'701'071'390);
}

TEST(Stores, ListASnapshotOnlyWhenItsCheckpointIsDurable) {
    expect_to_depend_on(Fault::checkpoint_listed_early, [](sim::Run& run) {
        auto& world = run.make_world({FaultKind::delay});
        BankModel model(run);
        std::optional<MembersStage> stage;
        const auto make_bank = [&](std::int32_t /*id*/, const auto& /*kv*/) {
            return std::make_shared<BankService>(model, *stage->members().front().node->process());
        };
        stage.emplace(
            run,
            MembersSpec{.members = 1, .clients = 0, .sync_level = 1, .wrap_service = make_bank});
        auto& member = stage->members().front();
        const auto begin_slow_snapshot = [&](cluster::ControlToggle toggle) {
            stage->await_all_active();
            member.host->disk().on_change(
                [&world, is_first = true](const std::string& path) mutable {
                    if ((path.ends_with(".open") || path.ends_with(".checkpoint")) &&
                        std::exchange(is_first, false))
                        world.scheduler().delay(3 * kNanosPerSecond);
                });
            run.await("the request", kStoryPatienceNs,
                      [&] { return stage->request(member, toggle); });
            stage->pass(kNanosPerSecond);
        };
        const auto snapshots = [&] {
            return with_storage(member, [](platform::Storage& storage) {
                return cluster::StoredLog(storage,
                                          cluster::find_member_directories(storage, "/tern"))
                    .snapshots(0)
                    .size();
            });
        };
        begin_slow_snapshot(cluster::ControlToggle::snapshot);
        member.host->crash();
        begin_slow_snapshot(cluster::ControlToggle::shutdown);
        const std::size_t before = snapshots();
        run.await("the shutdown", kStoryPatienceNs, [&] { return !member.node->is_running(); });
        if (snapshots() != before + 1) return run.violation("the shutdown has left no snapshot");
        stage->await_all_active();
    });
}

/// The first snapshot has a large checkpoint, and its merge is still running at the second.
void leave_the_disk_to_snapshots(sim::Run& run) {
    struct Pictures final : cluster::StoredStateMachine {
        Pictures()
            : StoredStateMachine({"CREATE TABLE pictures AS SELECT randomblob(1000000) AS data"}) {}
        void on_message(cluster::ClientSession* /*sender*/, ConstBytes /*message*/) override {}
    };
    auto& world = run.make_world({FaultKind::delay});
    MembersStage stage(
        run, {.members = 1, .clients = 0, .sync_level = 1, .wrap_service = [](const auto&...) {
                  return std::make_shared<Pictures>();
              }});
    auto& member = stage.members().front();
    stage.await_all_active();
    int merged_pages = 0;
    int writes_in_pause = 0;
    member.host->disk().options().stall_ppm = 0;
    member.host->disk().on_change([&](const std::string& path) {
        const bool is_merge = path.ends_with("base.pages");
        if (is_merge) ++merged_pages;
        if ((is_merge || path.ends_with(".open")) &&
            member.node->node()->module()->status().state == cluster::ModuleState::snapshot)
            ++writes_in_pause;
        if (is_merge || path.ends_with(".rec")) world.scheduler().delay(10 * kNanosPerMilli);
    });
    for (const int pages : {20, 240}) {
        run.await("the request", kStoryPatienceNs,
                  [&] { return stage.request(member, cluster::ControlToggle::snapshot); });
        run.await("the merge", kStoryPatienceNs, [&] { return merged_pages >= pages; });
    }
    member.host->disk().on_change({});
    if (writes_in_pause > 1)
        run.violation(fmt::format("clients waited for {} writes of pages", writes_in_pause));
}

TEST(Stores, BeginALargeCheckpointOnlyWhenClientsNoLongerWait) {
    expect_to_depend_on(Fault::checkpoint_during_snapshot, leave_the_disk_to_snapshots);
}

TEST(Stores, HoldAMergeWhileClientsWaitForASnapshot) {
    expect_to_depend_on(Fault::merge_during_snapshot, leave_the_disk_to_snapshots);
}

/// Timers keep the log growing during the merge of a large pack, until a second snapshot replaces
/// the first.
void share_the_disk_with_commands(sim::Run& run) {
    struct Pictures final : cluster::StoredStateMachine {
        Pictures()
            : StoredStateMachine({"CREATE TABLE pictures AS SELECT randomblob(8000000) AS data "
                                  "FROM (VALUES (1), (2), (3))"}) {}
        void on_message(cluster::ClientSession* /*sender*/, ConstBytes /*message*/) override {}
        void on_new_leadership_term_event(std::int64_t /*term*/, std::int64_t /*position*/,
                                          std::int64_t timestamp, std::int64_t /*base*/,
                                          std::int32_t /*leader*/, std::int32_t /*session*/,
                                          cluster::TimeUnit /*unit*/,
                                          std::int32_t /*version*/) override {
            on_timer_event(1, timestamp);
        }
        void on_timer_event(std::int64_t id, std::int64_t timestamp) override {
            cluster().schedule_timer(id, timestamp + 1);
        }
    };
    run.make_world({});
    MembersStage stage(
        run,
        {.members = 1,
         .clients = 0,
         .sync_level = 1,
         .settings = {{"tern.cluster.retention.snapshots", "1"}, {"tern.cluster.scrub.rate", "1g"}},
         .wrap_service = [](const auto&...) { return std::make_shared<Pictures>(); }});
    auto& member = stage.members().front();
    stage.await_all_active();
    constexpr std::int64_t kPeriodNs = 100 * kNanosPerMilli;
    constexpr int kMostPacedPages = 400;
    std::map<std::int64_t, int> pages_in_period;
    int merged_pages = 0;
    int most_pages = 0;
    member.host->disk().options().stall_ppm = 0;
    member.host->disk().on_change([&](const std::string& path) {
        if (!path.ends_with("base.pages")) return;
        ++merged_pages;
        most_pages = std::max(most_pages, ++pages_in_period[run.now_ns() / kPeriodNs]);
    });
    const auto merge_after_snapshot = [&](int pages) {
        run.await("the request", kStoryPatienceNs,
                  [&] { return stage.request(member, cluster::ControlToggle::snapshot); });
        run.await("the merge", kStoryPatienceNs, [&] { return merged_pages >= pages; });
        return most_pages;
    };
    if (merge_after_snapshot(1000) > kMostPacedPages)
        run.violation(fmt::format("commands competed with {} writes in 0.1 s", most_pages));
    if (merge_after_snapshot(5800) <= kMostPacedPages)
        run.violation("the merge kept its pace although the next one was due");
    member.host->disk().on_change({});
}

TEST(Stores, PaceAMergeWhileThereAreCommands) {
    expect_to_depend_on(Fault::merge_not_paced, share_the_disk_with_commands);
}

TEST(Stores, MergeAtFullSpeedWhenTheNextMergeIsDue) {
    expect_to_depend_on(Fault::late_merge_paced, share_the_disk_with_commands);
}

#ifdef TERN_PLANTED_FAULTS
class PlantedInStores : public ::testing::TestWithParam<Fault> {};

TEST_P(PlantedInStores, IsFound) {
    const PlantedFault planted(GetParam());
    EXPECT_TRUE(kStoreRuns.find_a_fault(80));
}

INSTANTIATE_TEST_SUITE_P(
    Quickly, PlantedInStores,
    ::testing::Values(Fault::failed_entry_keeps_rows, Fault::failed_entry_keeps_effects,
                      Fault::store_pages_unchecked, Fault::checkpoint_not_synced,
                      Fault::checkpoint_pages_unchecked, Fault::merge_not_synced,
                      Fault::stored_keys_forgotten, Fault::stored_events_deleted,
                      Fault::reply_before_changes_commit, Fault::deposed_leader_keeps_changes,
                      Fault::unfinished_changes_kept, Fault::stale_page_cache),
    [](const auto& each) { return std::string(to_string(each.param)); });
#endif

}  // namespace
}  // namespace tern::sim
