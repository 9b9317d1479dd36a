#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

#include "tern/cluster/consensus/retention/retention_plan.hpp"
#include "tern/cluster/consensus/retention/snapshot_schedule.hpp"

namespace tern::cluster::retention_test {
namespace {

using rules::Position;
using ::testing::ElementsAre;

TEST(ASnapshotSchedule, WaitsAfterASlowSnapshotAndAfterAFailedOne) {
    SnapshotSchedule schedule(100, 0);
    EXPECT_FALSE(schedule.is_due({Position(0)}, {Position(99)}, 0));
    EXPECT_TRUE(schedule.is_due({Position(0)}, {Position(100)}, 0));
    schedule.on_snapshot({Position(100)}, 10, 10);
    EXPECT_FALSE(schedule.is_due({Position(100)}, {Position(900)}, 99));
    EXPECT_TRUE(schedule.is_due({Position(100)}, {Position(900)}, 100));
    EXPECT_FALSE(schedule.is_due({Position(0)}, {Position(199)}, 100));
}

TEST(TheOldestSnapshotToKeep, IsVerifiedAndWithinReachOfALaggingMember) {
    constexpr std::array<std::int64_t, 5> kPositions{500, 400, 300, 200, 100};
    EXPECT_EQ(oldest_to_keep(kPositions, {2, 500}), 400);
    EXPECT_EQ(oldest_to_keep(kPositions, {2, 100}), 100);
    EXPECT_EQ(oldest_to_keep(kPositions, {2, kNullPosition}), std::nullopt);
    EXPECT_EQ(oldest_to_keep(kPositions, {2, 500, 350}), 300);
    EXPECT_EQ(oldest_to_keep(kPositions, {2, 500, 0}), 200);
    EXPECT_EQ(oldest_to_keep(kPositions, {6, 500}), std::nullopt);
}

archive::RecordingDescriptor recording(std::int64_t id, std::int32_t stream_id) {
    archive::RecordingDescriptor descriptor;
    descriptor.recording_id = id;
    descriptor.stream_id = stream_id;
    return descriptor;
}

TEST(ObsoleteRecordings, IncludeUnlistedSnapshotsOnlyInAnArchiveThatIsNotShared) {
    constexpr auto kSnapshot = RecordingLogEntry::Type::snapshot;
    const std::array<RecordingLogEntry, 2> entries{
        {{.recording_id = 2, .log_position = 100, .type = kSnapshot},
         {.recording_id = 4, .log_position = 200, .type = kSnapshot}}};
    // 0 is from before this log, 3 was interrupted, and 5 is being taken.
    std::vector all{recording(0, 106), recording(1, 100), recording(2, 106),
                    recording(3, 106), recording(4, 106), recording(5, 106)};
    EXPECT_THAT(obsolete_recordings(entries, all, all[1], 200), ElementsAre(2, 3));
    all.push_back(recording(6, 200));  // the log of another cluster
    EXPECT_THAT(obsolete_recordings(entries, all, all[1], 200), ElementsAre(2));
}

}  // namespace
}  // namespace tern::cluster::retention_test
