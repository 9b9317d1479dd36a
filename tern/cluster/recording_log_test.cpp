#include "tern/cluster/recording_log.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "tern/base/error.hpp"
#include "tern/cluster/testing/temporary_directory.hpp"

namespace tern::cluster {
namespace {

using Type = RecordingLogEntry::Type;
using testing::TemporaryDirectory;

class RecordingLogTest : public ::testing::Test {
  protected:
    RecordingLog open() {
        return RecordingLog(directory_.storage(), directory_.path(),
                            RecordingLog::Open::create_or_read_write, 0);
    }
    std::string file() const { return directory_.path() + "/recording.log"; }
    std::vector<std::byte> bytes() { return directory_.read("recording.log"); }

    TemporaryDirectory directory_;
};

TEST_F(RecordingLogTest, ReadsUpstreamsBasicFile) {
    directory_.copy_golden("files/recording-log-basic.bin", "recording.log");
    const auto log = open();
    ASSERT_EQ(log.entries().size(), 2U);
    EXPECT_TRUE(log.notices().empty());
    EXPECT_EQ(to_string(log.entries()[0]),
              "Entry{recordingId=17, leadershipTermId=0, termBaseLogPosition=0, logPosition=-1, "
              "timestamp=1700000000001, serviceId=-1, type=TERM, isValid=true, entryIndex=0}");
    EXPECT_EQ(log.find_last_term()->recording_id, 17);
    ASSERT_EQ(log.latest_snapshots(0).size(), 1U);
    EXPECT_EQ(log.latest_snapshots(0)[0].log_position, 4192);
    EXPECT_TRUE(log.latest_snapshots(1).empty());
}

TEST_F(RecordingLogTest, ReadsUpstreamsFullFileInItsOrder) {
    directory_.copy_golden("files/recording-log-full.bin", "recording.log");
    const auto log = open();
    std::vector<std::int32_t> order;
    for (const auto& entry : log.entries()) order.push_back(entry.entry_index);
    EXPECT_EQ(order, (std::vector<std::int32_t>{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 13}));
    EXPECT_EQ(log.entries()[10].archive_endpoint, "a-long-standby-host-name.example.internal:8010");
    EXPECT_FALSE(log.entries()[5].is_valid);
    EXPECT_EQ(log.find_last_term()->leadership_term_id, 6);
    EXPECT_EQ(log.find_term(5)->log_position, 49152);
    const auto snapshots = log.latest_snapshots(2);
    ASSERT_EQ(snapshots.size(), 3U);
    EXPECT_EQ(snapshots[0].recording_id, 103);
    EXPECT_EQ(snapshots[1].recording_id, 102);
    EXPECT_EQ(snapshots[2].recording_id, 101);
}

// The calls that golden/files/README.md names, compared with the bytes that upstream wrote.
TEST_F(RecordingLogTest, WritesTheBytesThatUpstreamWrites) {
    {
        auto log = open();
        std::int64_t time = 1700000001000;
        log.append_term(17, 3, 1024, time++);
        for (const auto& [id, service] : {std::pair{101, 1}, {102, 0}, {103, -1}}) {
            log.append_snapshot(id, 3, 1024, 8192, time++, service);
        }
        log.append_term(17, 4, 16384, time++);
        for (const auto& [id, service] : {std::pair{104, 1}, {105, 0}, {106, -1}}) {
            log.append_snapshot(id, 4, 16384, 20480, time++, service);
        }
        EXPECT_TRUE(log.invalidate_latest_snapshot());
        log.append_snapshot(107, 4, 16384, 20480, time++, 0);
        log.append_standby_snapshot(201, 4, 16384, 24576, time++, 1, "node3:8010");
        log.append_standby_snapshot(202, 4, 16384, 24576, time++, 0, "node3:8010");
        log.append_standby_snapshot(203, 4, 16384, 24576, time++, -1,
                                    "a-long-standby-host-name.example.internal:8010");
        log.append_term(17, 5, 32768, time++);
    }
    const auto ours = bytes();
    const auto golden = testing::read_golden("files/recording-log-full.bin");
    ASSERT_EQ(ours.size(), 832U);
    for (std::size_t slot = 0; slot < ours.size(); slot += 64) {
        if (slot == 704) continue;  // the second half of a long endpoint
        const auto compared = slot == 640 ? 64U : (slot == 512 || slot == 576 ? 62U : 48U);
        for (std::size_t i = 0; i < compared; ++i) {
            // Term 5 was still open when these calls had been made.
            if (slot == 768 && i >= 24 && i < 32) continue;
            ASSERT_EQ(ours[slot + i], golden[slot + i]) << "slot " << slot << " byte " << i;
        }
    }
}

// VER-8: upstream up to 1.53.0 had all standby snapshots of a term before all others.
TEST_F(RecordingLogTest, SnapshotsOfATermAreInTheOrderOfTheirLogPositions) {
    auto log = open();
    log.append_term(17, 0, 0, 1);
    log.append_standby_snapshot(201, 0, 0, 960, 2, -1, "node3:8010");
    log.append_snapshot(103, 0, 0, 960, 2, -1);
    log.append_snapshot(102, 0, 0, 640, 2, -1);
    log.append_snapshot(101, 0, 0, 640, 2, 0);
    log.append_standby_snapshot(202, 0, 0, 320, 2, -1, "node3:8010");
    std::vector<std::int64_t> order;
    for (const auto& entry : log.entries()) order.push_back(entry.recording_id);
    EXPECT_EQ(order, (std::vector<std::int64_t>{17, 202, 101, 102, 201, 103}));
}

TEST_F(RecordingLogTest, AppendingATermClosesTheOneBefore) {
    {
        auto log = open();
        log.append_term(7, 0, 0, 1);
        log.append_term(7, 1, 320, 2);
        log.commit_log_position(1, 640);
        EXPECT_THROW(log.append_term(7, 1, 320, 2), Error);
        EXPECT_THROW(log.append_term(8, 2, 640, 2), Error);
        EXPECT_THROW(log.append_term(-1, 2, 640, 2), Error);
        EXPECT_THROW(log.commit_log_position(2, 640), Error);
    }
    const auto log = open();
    EXPECT_EQ(log.find_term(0)->log_position, 320);
    EXPECT_EQ(log.find_term(1)->log_position, 640);
}

TEST_F(RecordingLogTest, CoherenceFillsGapsWithEmptyTerms) {
    auto log = open();
    log.ensure_coherent(-1, 0, 0, 0, 0, -1, 1);
    log.ensure_coherent(7, -1, 0, -1, 0, -1, 1);
    EXPECT_TRUE(log.entries().empty());
    log.ensure_coherent(7, -1, 0, 1, 96, -1, 1);
    EXPECT_EQ(log.find_term(0)->log_position, 96);
    log.ensure_coherent(7, 1, 96, 4, 960, 1920, 2);
    EXPECT_EQ(log.find_term(1)->log_position, 960);
    for (const std::int64_t term : {2, 3}) {
        EXPECT_EQ(log.find_term(term)->term_base_log_position, 960);
        EXPECT_EQ(log.find_term(term)->log_position, 960);
    }
    EXPECT_EQ(log.find_term(4)->log_position, 1920);
    log.ensure_coherent(7, 1, 96, 4, 960, 1920, 2);
    EXPECT_EQ(log.entries().size(), 5U);
}

TEST_F(RecordingLogTest, ATermThatHasGrownSinceItWasCutEndsWhereTheNextBegins) {
    auto log = open();
    log.ensure_coherent(7, -1, 0, 0, 0, -1, 1);
    log.cut(96);
    log.ensure_coherent(7, -1, 0, 1, 960, -1, 2);
    EXPECT_EQ(log.find_term(0)->log_position, 960);
    EXPECT_EQ(log.find_term(1)->term_base_log_position, 960);
}

TEST_F(RecordingLogTest, DropsATornTailAndCutsItOffBeforeAppending) {
    for (const std::size_t torn : {1U, 48U, 49U, 63U}) {
        directory_.write("recording.log", {});
        {
            auto log = open();
            log.append_term(7, 0, 0, 1);
        }
        auto content = bytes();
        const std::vector<std::byte> tail(content.begin(),
                                          content.begin() + static_cast<std::ptrdiff_t>(torn));
        content.insert(content.end(), tail.begin(), tail.end());
        directory_.write("recording.log", content);
        {
            auto log = open();
            EXPECT_EQ(log.entries().size(), 1U);
            EXPECT_EQ(log.notices().size(), 1U);
            log.append_term(7, 1, 96, 2);
        }
        const auto log = open();
        EXPECT_TRUE(log.notices().empty());
        EXPECT_EQ(log.entries().size(), 2U);
        EXPECT_EQ(log.find_last_term()->leadership_term_id, 1);
    }
}

TEST_F(RecordingLogTest, SlotsOfZerosAtTheEndAreWrittenOver) {
    {
        auto log = open();
        log.append_term(7, 0, 0, 1);
    }
    auto content = bytes();
    content.resize(200);
    directory_.write("recording.log", content);
    {
        auto log = open();
        EXPECT_EQ(log.notices().size(), 1U);
        EXPECT_EQ(log.find_last_term()->recording_id, 7);
        log.append_term(7, 1, 96, 2);
    }
    const auto log = open();
    EXPECT_TRUE(log.notices().empty());
    EXPECT_EQ(log.find_last_term()->leadership_term_id, 1);
    EXPECT_EQ(log.find_last_term()->entry_index, 1);
}

TEST_F(RecordingLogTest, SlotsOfZerosBetweenRowsAreNoTerms) {
    {
        auto log = open();
        log.append_term(7, 0, 0, 1);
        log.append_term(7, 1, 96, 2);
        log.append_term(7, 2, 192, 3);
    }
    auto content = bytes();
    std::fill_n(content.begin() + 64, 64, std::byte{0});
    directory_.write("recording.log", content);
    const auto log = open();
    EXPECT_EQ(log.notices().size(), 1U);
    EXPECT_EQ(log.entries().size(), 2U);
    EXPECT_EQ(log.find_term(1), nullptr);
    EXPECT_EQ(log.find_last_term()->entry_index, 2);
}

TEST_F(RecordingLogTest, RefusesAnEndpointLengthOutsideTheEntry) {
    {
        auto log = open();
        log.append_standby_snapshot(1, 0, 0, 96, 1, -1, "h:1");
        EXPECT_THROW(log.append_standby_snapshot(1, 0, 0, 96, 1, -1, ""), Error);
        EXPECT_THROW(log.append_standby_snapshot(1, 0, 0, 96, 1, -1, std::string(4045, 'x')),
                     Error);
        log.append_standby_snapshot(1, 0, 0, 192, 1, -1, std::string(4044, 'x'));
    }
    EXPECT_EQ(open().entries().size(), 2U);
    auto content = bytes();
    store(content.data() + 48, std::int32_t{-5});
    directory_.write("recording.log", content);
    EXPECT_THROW(open(), Error);
}

// pain_727 and CON-2.9: killed between the rows of a set, action re-taken at the same position.
TEST_F(RecordingLogTest, pain_727_ASetWrittenTwiceIsPlannedWhole) {
    auto log = open();
    log.append_term(7, 0, 0, 1);
    log.append_snapshot(20, 0, 0, 96, 1, 1);
    log.append_snapshot(21, 0, 0, 96, 1, 0);
    EXPECT_TRUE(log.latest_snapshots(2).empty());
    log.append_snapshot(30, 0, 0, 96, 2, 1);
    log.append_snapshot(31, 0, 0, 96, 2, 0);
    log.append_snapshot(32, 0, 0, 96, 2, -1);
    const auto set = log.latest_snapshots(2);
    ASSERT_EQ(set.size(), 3U);
    EXPECT_EQ(set[0].recording_id, 32);
    EXPECT_EQ(set[1].recording_id, 31);
    EXPECT_EQ(set[2].recording_id, 30);
    EXPECT_EQ(log.entries().size(), 4U);
}

TEST_F(RecordingLogTest, TellsTheSnapshotAtOrBeforeAPositionAndElseTheOldest) {
    auto log = open();
    EXPECT_TRUE(log.snapshots_before(INT64_MAX, 1).empty());
    log.append_term(7, 0, 0, 1);
    for (const std::int64_t position : {96, 192, 288}) {
        if (position < 288) log.append_snapshot(position, 0, 0, position, 1, 0);
        log.append_snapshot(position + 1, 0, 0, position, 1, -1);
    }
    const auto at = [&](std::int64_t position) {
        return log.snapshots_before(position, 1).at(0).log_position;
    };
    EXPECT_EQ(at(INT64_MAX), 192) << "the newest is not complete";
    EXPECT_EQ(at(192), 192);
    EXPECT_EQ(at(191), 96);
    EXPECT_EQ(at(0), 96);
}

TEST_F(RecordingLogTest, pain_727_InvalidatedSetsFallBackToTheOneBefore) {
    auto log = open();
    log.append_term(7, 0, 0, 1);
    for (const std::int64_t position : {96, 192}) {
        log.append_snapshot(position, 0, 0, position, 1, 0);
        log.append_snapshot(position + 1, 0, 0, position, 1, -1);
    }
    const LogRecordingExtent extent{.recording_id = 7, .start_position = 0, .stop_position = 320};
    EXPECT_EQ(make_recovery_plan(log, 1, extent).log->start_position, 192);
    EXPECT_TRUE(log.invalidate_latest_snapshot());
    auto plan = make_recovery_plan(open(), 1, extent);
    EXPECT_EQ(plan.log->start_position, 96);
    EXPECT_EQ(plan.appended_log_position, 320);
    EXPECT_EQ(plan.committed_log_position, 96);
    EXPECT_TRUE(log.invalidate_latest_snapshot());
    EXPECT_FALSE(log.invalidate_latest_snapshot());
    plan = make_recovery_plan(log, 1, extent);
    EXPECT_TRUE(plan.snapshots.empty());
    EXPECT_EQ(plan.log->start_position, 0);
    // The action met in the replayed log re-validates the rows in place.
    log.append_snapshot(400, 0, 0, 192, 9, 0);
    log.append_snapshot(401, 0, 0, 192, 9, -1);
    EXPECT_EQ(log.latest_snapshots(1)[0].recording_id, 401);
    EXPECT_EQ(open().entries().size(), 5U);
}

TEST_F(RecordingLogTest, ALogThatWasCutEndsItsTermsThere) {
    {
        auto log = open();
        log.append_term(7, 0, 0, 10);
        log.append_term(7, 1, 320, 20);
        log.append_term(7, 2, 640, 30);
        log.cut(480);
    }
    const auto log = open();
    EXPECT_EQ(log.find_term(0)->log_position, 320);
    EXPECT_EQ(log.find_term(1)->term_base_log_position, 320);
    EXPECT_EQ(log.find_term(1)->log_position, 480);
    EXPECT_EQ(log.find_term(2)->term_base_log_position, 480) << "a term without entries";
    EXPECT_EQ(log.find_term(2)->log_position, 480);
}

TEST_F(RecordingLogTest, TermsBeyondTheLogAreCut) {
    auto log = open();
    log.append_term(7, 0, 0, 10);
    log.append_term(7, 1, 320, 20);
    log.cut_beyond(640);
    EXPECT_EQ(log.find_term(1)->log_position, kNullPosition) << "the log goes on";
    log.cut_beyond(160);
    EXPECT_EQ(log.find_term(0)->log_position, 160);
    EXPECT_EQ(log.find_term(1)->term_base_log_position, 160);
    log.append_term(7, 2, 160, 30);
    log.append_snapshot(8, 2, 160, 480, 40, kConsensusModuleServiceId);
    log.commit_log_position(2, 640);
    log.cut_beyond(320);
    EXPECT_EQ(log.find_term(2)->log_position, 640) << "another log";
}

TEST_F(RecordingLogTest, RepairsTheEndOfATermFromTheBaseOfTheNext) {
    {
        auto log = open();
        log.append_term(7, 0, 0, 1);
        log.append_term(7, 1, 640, 2);
        log.commit_log_position(0, 642);
    }
    auto log = open();
    log.repair_term_ends();
    EXPECT_EQ(log.notices().size(), 1U);
    EXPECT_EQ(open().find_term(0)->log_position, 640);
    EXPECT_EQ(open().find_term(1)->log_position, -1);
}

TEST_F(RecordingLogTest, AStartThatIsRefusedLeavesNoFile) {
    auto log = open();
    EXPECT_TRUE(log.is_new());
    log.discard_new();
    EXPECT_FALSE(directory_.storage().exists(file()));
    EXPECT_TRUE(open().is_new());
    auto again = open();
    EXPECT_FALSE(again.is_new());
    again.discard_new();
    EXPECT_TRUE(directory_.storage().exists(file()));
}

TEST_F(RecordingLogTest, PlanOfNothingAndOfASnapshotAlone) {
    auto log = open();
    auto plan = make_recovery_plan(log, 1, std::nullopt);
    EXPECT_EQ(plan.last_leadership_term_id, -1);
    EXPECT_FALSE(plan.log.has_value());
    log.append_snapshot(1, 2, 64, 96, 1, 0);
    log.append_snapshot(2, 2, 64, 96, 1, -1);
    plan = make_recovery_plan(log, 1, std::nullopt);
    EXPECT_EQ(plan.last_leadership_term_id, 2);
    EXPECT_EQ(plan.last_term_base_log_position, 64);
    EXPECT_EQ(plan.appended_log_position, 96);
}

}  // namespace
}  // namespace tern::cluster
