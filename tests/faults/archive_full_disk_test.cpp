// An archive on a real file system that is full: a tmpfs of a few megabytes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "tests/faults/archiving_process.hpp"
#include "tests/support/small_disk.hpp"

namespace tern::faults {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using testing_support::kReplayStream;
using testing_support::kSignalStop;
using testing_support::stream_message;

constexpr std::int32_t kStorageSpace = 11;

class FullDisk : public ArchivingProcess {
  protected:
    void SetUp() override {
        archive_directory_ = scratch_.path() + "/small";
        disk_.emplace(platform_, archive_directory_, 3);
        if (!disk_->is_there()) GTEST_SKIP() << disk_->why_not();
        set("aeron.archive.catalog.capacity", "64k");
    }
    ~FullDisk() override {
        client_.reset();
        process_.reset();
    }

    std::optional<support::SmallDisk> disk_;
};

TEST_F(FullDisk, EndsTheRecordingAndNothingElse) {
    start();
    const auto live = start_recording();
    Sent sent{.id = live.id};
    await(
        [&] {
            while (live.publication->offer(stream_message(sent.messages)) > 0) ++sent.messages;
            return has_signal(kSignalStop, live.id);
        },
        "the stop signal");
    await([&] { return !client_->told.empty(); }, "the client to be told");
    EXPECT_THAT(client_->told, ElementsAre(HasSubstr("No space left on device")));
    EXPECT_THAT(client_->codes, ElementsAre(kStorageSpace));
    EXPECT_THAT(errors(), ElementsAre(HasSubstr("No space left on device")));
    const auto stop = archive_client().get_stop_position(live.id);
    EXPECT_GT(stop, 1'000'000);
    check(sent);
    stop_and_start();
    EXPECT_EQ(archive_client().get_stop_position(live.id), stop);
    check(sent);
    // With room again, it goes on.
    purge(live.id);
    await([&] { return has_signal(testing_support::kSignalDelete, live.id); },
          "the files to be deleted");
    const auto next = record(50);
    replay(next.id, 50);
    EXPECT_THAT(errors(), IsEmpty());
    stop_well();
}

/// Errors are written to the mark file, and a start writes to more than that.
TEST_F(FullDisk, TakesErrorsAndAStartAndAPurge) {
    is_mark_in_archive_ = true;
    start();
    const auto recorded = record(100);
    disk_->fill();
    // None of these is a frame: they lie in the last but one, which is of full length.
    constexpr int kLastFrame = 288;
    for (int i = 1; i <= 40; ++i) {
        const auto position = recorded.stop - kLastFrame - 32 * i;
        EXPECT_THROW((void)archive_client().start_replay(recorded.id, "aeron:ipc", kReplayStream,
                                                         {.position = position}),
                     archive::ArchiveError);
    }
    EXPECT_THAT(errors(), SizeIs(40));
    stop_and_start();
    replay(recorded.id, 100);
    purge(recorded.id);
    await([&] { return has_signal(testing_support::kSignalDelete, recorded.id); },
          "the files to be deleted");
    const auto next = record(20);
    replay(next.id, 20);
    stop_well();
}

TEST_F(FullDisk, IsSurvivedByAKilledArchive) {
    start();
    const auto live = start_recording();
    Sent sent{.id = live.id};
    await(
        [&] {
            while (live.publication->offer(stream_message(sent.messages)) > 0) ++sent.messages;
            return has_signal(kSignalStop, live.id);
        },
        "the stop signal");
    sent.acknowledged = archive_client().get_stop_position(live.id);
    kill();
    start();
    check(sent);
    EXPECT_THAT(errors(), IsEmpty());
    kill();
}

TEST_F(FullDisk, BelowItsThresholdTakesNoMoreRecordings) {
    set("aeron.archive.low.storage.space.threshold", "2m");
    start();
    const auto recorded = record(600);
    try {
        archive_client().start_recording("aeron:ipc", 77, archive::SourceLocation::local);
        ADD_FAILURE() << "a recording is begun";
    } catch (const archive::ArchiveError& error) {
        EXPECT_EQ(error.code(), kStorageSpace);
        EXPECT_THAT(error.what(), HasSubstr("low storage threshold=2097152 <= usableSpace="));
    }
    replay(recorded.id, 600);
    EXPECT_THAT(state(), HasSubstr("WARNING: recording refused: low storage threshold"));
    EXPECT_THAT(errors(), IsEmpty());
    stop_well();
}

}  // namespace
}  // namespace tern::faults
