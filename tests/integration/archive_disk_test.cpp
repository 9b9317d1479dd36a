// What an archive's clients are told when its disk is full, or gives back what was not written.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>

#include "tern/archive/segment_file.hpp"
#include "tests/support/archive_world.hpp"

namespace tern::testing_support {
namespace {

using platform::sim::DiskOperation;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

constexpr std::int32_t kStorageSpace = 11;

class ArchiveDisk : public ArchiveWorld {
  protected:
    ArchiveDisk() {
        context_.low_storage_space_threshold = 0;
        context_.replay_checksum = context_.record_checksum = archive::Checksum::crc32c;
    }
    struct Told {
        std::int32_t code;
        std::string text;
    };
    void start() {
        start_driver();
        start_archive();
        auto context = client_context();
        context.error_handler = [this](const std::exception& error) {
            const auto* told = dynamic_cast<const Error*>(&error);
            told_.push_back({told != nullptr ? told->code() : -1, error.what()});
        };
        connect(add_client(), std::move(context));
    }
    void await_told(std::int32_t code, const std::string& text) {
        await([&] { return !told_.empty(); }, "the client to be told");
        EXPECT_EQ(told_.front().code, code) << told_.front().text;
        EXPECT_THAT(told_.front().text, HasSubstr(text));
        EXPECT_THAT(told_, SizeIs(1));
        EXPECT_THAT(archive_errors(), testing::ElementsAre(HasSubstr(text)));
    }
    /// All that is used, and so much.
    void leave_room(std::int64_t bytes) {
        host_.disk().options().capacity = host_.disk().used_space("/") + bytes;
    }
    std::string segment_path(std::int64_t id, std::int64_t base) {
        return platform::join_path(kArchiveDirectory, archive::segment_file_name(id, base));
    }
    /// Publishes until the recording has ended.
    std::int64_t fill(Live& live, int& messages) {
        await(
            [&] {
                while (live.publication->offer(stream_message(messages)) > 0) ++messages;
                if (live.publication->position() > 32 << 20)
                    throw Error("the recording goes on far beyond the disk's capacity");
                return has_signal(kSignalStop, live.id);
            },
            "the stop signal");
        return archive_client().get_stop_position(live.id);
    }
    void expect_prefix(std::int64_t id, std::int64_t stop, int messages) {
        auto subscription =
            subscribe_replay(archive_client().start_replay(id, "aeron:ipc", kReplayStream));
        StreamCheck check;
        client::FragmentAssembler<> assembler(
            [&](ConstBytes message, const client::Header&) { check(message); });
        std::int64_t position = 0;
        await(
            [&] {
                subscription->poll(assembler, 100);
                if (const auto image = subscription->image_at(0)) position = image->position();
                return position == stop || HasFailure();
            },
            fmt::format("the replay up to {}", stop));
        EXPECT_LE(check.next, messages);
        EXPECT_GT(check.next, 0);
    }
    void expect_it_goes_on() {
        host_.disk().options().capacity = platform::sim::DiskOptions::kBoundless;
        replay(record(20).id, 20);
    }

    std::vector<Told> told_;
};

TEST_F(ArchiveDisk, ThatIsFullEndsARecordingBehindItsLastWholeBlock) {
    start();
    auto live = start_recording();
    leave_room(300'000);
    int messages = 0;
    const auto stop = fill(live, messages);
    await_told(kStorageSpace, "No space left on device");
    EXPECT_THAT(told_.front().text, HasSubstr("error: ERROR - "));
    EXPECT_GT(stop, 100'000);
    EXPECT_LE(stop, 300'000 + 2 * context_.segment_file_length);
    expect_prefix(live.id, stop, messages);
    expect_it_goes_on();
    close_archive();
    start_archive();
    connect(add_client());
    EXPECT_EQ(archive_client().get_stop_position(live.id), stop);
    expect_prefix(live.id, stop, messages);
    EXPECT_THAT(archive_errors(), IsEmpty());
}

TEST_F(ArchiveDisk, WithoutRoomForTheNextSegmentEndsTheRecordingBeforeIt) {
    start();
    auto live = start_recording();
    host_.disk().fail_next(DiskOperation::create, segment_path(live.id, 128 * 1024), ENOSPC);
    int messages = 0;
    const auto stop = fill(live, messages);
    await_told(kStorageSpace, "No space left on device");
    EXPECT_LT(stop, context_.segment_file_length);
    expect_prefix(live.id, stop, messages);
    offer(*live.publication, messages, 200);  // which nobody holds back
    expect_it_goes_on();
}

TEST_F(ArchiveDisk, WithoutRoomForTheCatalogBeginsNoRecording) {
    context_.catalog_capacity = 256;
    start();
    const auto first = record(3);
    leave_room(100);
    auto publication = aeron().add_exclusive_publication("aeron:ipc", kStream);
    const auto subscription =
        archive_client().start_recording("aeron:ipc", kStream, archive::SourceLocation::local);
    await_told(kStorageSpace, "archive.catalog");
    EXPECT_EQ(archive_client().list_recordings(0, 10, [](const auto&) {}), 1);
    EXPECT_FALSE(archive_client().try_stop_recording(subscription)) << "nobody holds its publisher";
    publication.reset();
    pass(11 * kNanosPerSecond);
    replay(first.id, 3);
    expect_it_goes_on();
}

TEST_F(ArchiveDisk, ThatIsNearlyFullTakesNoMoreRecordings) {
    context_.low_storage_space_threshold = 1'000'000;
    start();
    const auto before = record(3);
    leave_room(1'000'000);
    try {
        archive_client().start_recording("aeron:ipc", kStream, archive::SourceLocation::local);
        ADD_FAILURE() << "a recording is begun";
    } catch (const archive::ArchiveError& error) {
        EXPECT_EQ(error.code(), kStorageSpace);
        EXPECT_THAT(error.what(),
                    HasSubstr("low storage threshold=1000000 <= usableSpace=1000000"));
    }
    EXPECT_THROW(archive_client().extend_recording(before.id, "aeron:ipc", kStream,
                                                   archive::SourceLocation::local),
                 archive::ArchiveError);
    EXPECT_THAT(archive_->event_log().events().back().text,
                HasSubstr("WARNING: recording refused: low storage threshold"));
    EXPECT_THAT(archive_errors(), IsEmpty());
    replay(before.id, 3);
    expect_it_goes_on();
}

/// Each of these ends the replay, with an error that its client is told, once.
class DamagedSegment : public ArchiveDisk {
  protected:
    void expect_error(const std::function<void(std::int64_t id)>& damage, const std::string& text) {
        start();
        const auto recorded = record(200);
        ASSERT_GT(recorded.stop, 2 * context_.segment_file_length);
        damage(recorded.id);
        auto subscription = subscribe_replay(
            archive_client().start_replay(recorded.id, "aeron:ipc", kReplayStream));
        await([&] { return subscription->is_connected(); }, "the replay");
        StreamCheck check;
        client::FragmentAssembler<> assembler(
            [&](ConstBytes message, const client::Header&) { check(message); });
        await(
            [&] {
                subscription->poll(assembler, 10);
                return !subscription->is_connected();
            },
            "the replay's end");
        EXPECT_GT(check.next, 20);
        await_told(0, text);
    }
    platform::Storage& storage() { return host_.start("vandal").platform().storage; }
};

TEST_F(DamagedSegment, ABitOfAPayloadIsFoundByItsChecksum) {
    expect_error(
        [this](std::int64_t id) {
            const auto file =
                storage().open(segment_path(id, 128 * 1024), platform::Access::read_write);
            std::array<std::byte, 1> byte{};
            ASSERT_EQ(file->read_at(50'000, byte), 1U);
            byte[0] ^= std::byte{4};
            file->write_at(50'000, byte);
        },
        "CRC checksum mismatch at position=");
}

TEST_F(DamagedSegment, pain_1900_AShortSegmentEndsTheReplay) {
    expect_error(
        [this](std::int64_t id) {
            storage()
                .open(segment_path(id, 128 * 1024), platform::Access::read_write)
                ->truncate(50'000);
        },
        "unexpected end of recording at position=");
}

TEST_F(DamagedSegment, pain_1900_AHoleInASegmentEndsTheReplay) {
    expect_error(
        [this](std::int64_t id) {
            const auto file =
                storage().open(segment_path(id, 128 * 1024), platform::Access::read_write);
            file->truncate(50'000);
            file->truncate(128 * 1024);
        },
        "at position=");
}

TEST_F(DamagedSegment, pain_1900_AMissingSegmentEndsTheReplay) {
    expect_error([this](std::int64_t id) { storage().remove(segment_path(id, 128 * 1024)); },
                 "recording segment not found");
}

/// Pain 1812: upstream does not start, and asks for its tool to be run.
TEST_F(ArchiveDisk, pain_1812_ATornLastFrameIsCutOffAndTold) {
    start();
    auto live = start_recording();
    offer(*live.publication, 0, 30);
    const auto end = live.publication->position();
    await_recorded(live.id, end);
    kill_archive();
    live.publication->close();
    // The last page of the last frame never came to the disk.
    const auto file = host_.start("vandal").platform().storage.open(segment_path(live.id, 0),
                                                                    platform::Access::read_write);
    const auto page = (end - 1) / 4096 * 4096;
    file->truncate(page);
    file->truncate(context_.segment_file_length);
    pass(11 * kNanosPerSecond);
    start_archive();
    connect(add_client());
    const auto stop = archive_client().get_stop_position(live.id);
    EXPECT_GT(stop, 0);
    EXPECT_LE(stop, page);
    expect_prefix(live.id, stop, 29);
    bool is_told = false;
    for (const auto& event : archive_->event_log().events()) {
        is_told = is_told || event.text.find("was only partly written") != std::string::npos;
    }
    EXPECT_TRUE(is_told);
}

}  // namespace
}  // namespace tern::testing_support
