// Requests that take away, move or bring back segments, in the way of each other and of recordings
// that begin.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/archive/error_codes.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/archive/tool/catalog_file.hpp"
#include "tests/support/archive_world.hpp"

namespace tern::testing_support {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class ArchiveSegments : public ArchiveWorld {
  protected:
    archive::Outcome outcome_of(std::int64_t correlation_id) {
        std::optional<archive::Outcome> outcome;
        await([&] { return (outcome = archive_client().async().take_outcome(correlation_id)); },
              "an answer");
        return *outcome;
    }
    /// A stream of the same term ids as all others here, that begins at `position`.
    static std::string channel_at(std::int64_t position) {
        auto uri = wire::ChannelUri::parse("aeron:ipc");
        uri.put_initial_position(position, kInitialTermId, kTermLength);
        return uri.to_string();
    }
    /// A stopped recording of exactly `length` bytes.
    Recorded record_from(std::int64_t start, std::int64_t length) {
        auto live = publish_recorded(channel_at(start));
        const std::vector<std::byte> message(1024 - wire::kDataHeaderLength);
        while (live.publication->position() < start + length) {
            await([&] { return live.publication->offer(message) > 0; }, "an offer");
        }
        stop_recording(live);
        return {live.id, start + length, live.publication->session_id(), kInitialTermId};
    }
    std::string segment_path(std::int64_t id, std::int64_t base) {
        return platform::join_path(kArchiveDirectory, archive::segment_file_name(id, base));
    }
    std::vector<std::string> files_of(std::int64_t id) {
        auto names = storage().list(kArchiveDirectory);
        std::erase_if(names, [&](const std::string& name) {
            const auto parsed = archive::parse_segment_file_name(name);
            return !parsed || parsed->recording_id != id;
        });
        return names;
    }
    bool holds_frames(std::int64_t id, std::int64_t base) {
        const auto file = storage().open(segment_path(id, base), platform::Access::read_only);
        std::array<std::byte, wire::kDataHeaderLength> header{};
        return file->read_at(0, header) == header.size() &&
               archive::read_frame_header(header).frame_length > 0;
    }
    platform::Storage& storage() { return archive_process_->platform().storage; }

    static constexpr std::int32_t kInitialTermId = 7;
    const std::int64_t segment_ = context_.segment_file_length;
};

TEST_F(ArchiveSegments, AreNotAttachedWhileTheyAreDeleted) {
    start_all();
    const auto recorded = record_from(0, 3 * segment_);
    auto& async = archive_client().async();
    const auto purge = async.purge_segments(recorded.id, 2 * segment_);
    const auto attach = async.attach_segments(recorded.id);
    EXPECT_EQ(outcome_of(purge).relevant_id, 2);
    EXPECT_THAT(outcome_of(attach).message, HasSubstr("another delete operation in progress"));
    await([&] { return has_signal(kSignalDelete, recorded.id); }, "the deletion");
    EXPECT_EQ(archive_client().get_start_position(recorded.id), 2 * segment_);
    EXPECT_EQ(archive_client().attach_segments(recorded.id), 0);
}

/// It would write to the file that is about to go.
TEST_F(ArchiveSegments, AnExtensionWaitsForTheDeletionOfTheSegmentThatItBeginsIn) {
    start_all();
    constexpr std::int64_t kStart = 1024;
    const auto recorded = record_from(kStart, 10 * 1024);
    auto& async = archive_client().async();
    const auto truncate = async.truncate_recording(recorded.id, kStart);
    const auto extend = async.extend_recording(recorded.id, "aeron:ipc", kStream,
                                               archive::SourceLocation::local, false);
    EXPECT_EQ(outcome_of(truncate).relevant_id, 1);
    EXPECT_THAT(outcome_of(extend).message, HasSubstr("due to an outstanding delete operation"));
    await([&] { return has_signal(kSignalDelete, recorded.id); }, "the deletion");
    const auto live = extend_live("aeron:ipc", recorded.id);
    offer(*live.publication, 0, 3);
    await_recorded(recorded.id, live.publication->position());
    EXPECT_TRUE(storage().exists(segment_path(recorded.id, 0)));
}

TEST_F(ArchiveSegments, OneThatCannotBeDeletedIsNamed) {
    start_driver();
    start_archive();
    std::vector<std::string> told;
    auto context = client_context();
    context.error_handler = [&](const std::exception& error) { told.emplace_back(error.what()); };
    connect(add_client(), std::move(context));
    const auto recorded = record(3);
    const auto path = segment_path(recorded.id, 0);
    storage().remove(path);
    storage().create_directories(path, platform::Visibility::shared);
    EXPECT_EQ(archive_client().purge_recording(recorded.id), 1);
    await([&] { return has_signal(kSignalDelete, recorded.id); }, "the end of the deletion");
    const auto text = testing::EndsWith("unable to delete segment file: " + path);
    EXPECT_THAT(told, ElementsAre(text));
    EXPECT_THAT(archive_errors(), Contains(text));
}

/// Whenever the migration comes while an extension of its destination begins, the data is either
/// where it was, or all in the destination.
TEST_F(ArchiveSegments, AMigrationAndAnExtensionTakeNothingFromEachOther) {
    start_all();
    auto& async = archive_client().async();
    bool was_moved = false;
    bool was_refused = false;
    for (int steps = 0; steps < 30; ++steps) {
        const auto to = record_from(0, segment_);
        archive_client().truncate_recording(to.id, segment_);  // the empty segment behind the end
        await([&] { return has_signal(kSignalDelete, to.id); }, "the truncation");
        const auto from = record_from(segment_, segment_);
        const auto subscription = archive_client().extend_recording(to.id, "aeron:ipc", kStream,
                                                                    archive::SourceLocation::local);
        const auto publication =
            aeron().async_add_exclusive_publication(channel_at(segment_), kStream);
        for (int i = 0; i < steps; ++i) step();
        const bool is_moved = outcome_of(async.migrate_segments(from.id, to.id)).ok();
        (is_moved ? was_moved : was_refused) = true;
        auto extension = aeron().find_exclusive_publication(publication);
        await(
            [&] {
                return extension || (extension = aeron().find_exclusive_publication(publication));
            },
            "the publication");
        pass(10 * kNanosPerMilli);
        ASSERT_TRUE(holds_frames(is_moved ? to.id : from.id, segment_)) << "after steps: " << steps;
        archive_client().try_stop_recording(subscription);
        extension.reset();
        pass(11 * kNanosPerSecond);  // until it is nobody's image
    }
    EXPECT_TRUE(was_moved);
    EXPECT_TRUE(was_refused);
}

/// A directory may hold a hundred thousand files of others, and the conductor does nothing else
/// while it is read.
TEST_F(ArchiveSegments, WhatIsDeletedIsFoundWithoutReadingTheDirectory) {
    start_all();
    const auto purged = record_from(0, 3 * segment_);
    const auto truncated = record_from(1024, 3 * segment_);
    const auto detached = record_from(0, 3 * segment_);
    archive_storage_->listed_names = 0;
    EXPECT_GE(archive_client().purge_recording(purged.id), 3);
    EXPECT_GE(archive_client().truncate_recording(truncated.id, 1024), 3);
    archive_client().detach_segments(detached.id, 2 * segment_);
    EXPECT_EQ(archive_client().delete_detached_segments(detached.id), 2);
    for (const auto id : {purged.id, truncated.id, detached.id}) {
        await([&] { return has_signal(kSignalDelete, id); }, "the deletion");
    }
    EXPECT_EQ(archive_storage_->listed_names, 0);
    EXPECT_THAT(files_of(purged.id), IsEmpty());
    EXPECT_THAT(files_of(truncated.id), IsEmpty());
}

/// The same, while all other recordings wait: what lies behind the end is known, or joins it.
TEST_F(ArchiveSegments, AnExtensionFindsWhatLiesBehindTheEndWithoutReadingTheDirectory) {
    start_all();
    const auto recorded = record_from(0, segment_ + 1024);
    const auto create = [&](std::int64_t base) {
        (void)storage().create(segment_path(recorded.id, base), {});
    };
    create(5 * segment_);  // by an archive that died while it truncated the recording
    remove_clients();
    close_archive();
    start_archive();
    connect(add_client());
    create(2 * segment_);  // by a recorder whose disk failed
    archive_storage_->listed_names = 0;
    const auto live = extend_live("aeron:ipc", recorded.id);
    EXPECT_EQ(archive_storage_->listed_names, 0);
    EXPECT_EQ(files_of(recorded.id).size(), 2U);
    stop_recording(live);
}

/// An operator has moved one of them away; another archive, or a crash, has left the others.
TEST_F(ArchiveSegments, DetachedOnesAreDeletedHoweverTheyLie) {
    start_all();
    for (const bool is_restarted : {false, true}) {
        const auto purged = record_from(0, 6 * segment_);
        const auto kept = record_from(0, 6 * segment_);
        for (const auto id : {purged.id, kept.id}) {
            archive_client().detach_segments(id, 4 * segment_);
            storage().remove(segment_path(id, 2 * segment_));
        }
        if (is_restarted) {
            remove_clients();
            close_archive();
            start_archive();
            connect(add_client());
        }
        EXPECT_EQ(archive_client().delete_detached_segments(kept.id), 3);
        const auto count = archive_client().purge_recording(purged.id);
        for (const auto id : {purged.id, kept.id}) {
            await([&] { return has_signal(kSignalDelete, id); }, "the deletion");
        }
        EXPECT_GE(count, 5);
        EXPECT_THAT(files_of(purged.id), IsEmpty());
        EXPECT_EQ(files_of(kept.id).front(), archive::segment_file_name(kept.id, 4 * segment_));
    }
}

TEST_F(ArchiveSegments, ADamagedStopPositionDoesNotStallTheirDeletion) {
    constexpr std::int64_t kFar = std::int64_t{3} << 52;
    start_all();
    const auto purged = record_from(0, 2 * segment_ + 1024).id;
    const auto truncated = record_from(0, 2 * segment_ + 1024).id;
    const auto shortened = record_from(0, 2 * segment_ + 1024).id;
    const auto detached = record_from(0, 2 * segment_ + 1024).id;
    remove_clients();
    close_archive();
    {
        archive::CatalogFile catalog(host_.start("tool").platform().storage, kArchiveDirectory,
                                     platform::Access::read_write);
        for (auto& entry : catalog.entries()) catalog.set_stop(entry, kFar, 0);
    }
    start_archive();
    connect(add_client());

    EXPECT_EQ(archive_client().purge_recording(purged), 3);
    EXPECT_EQ(archive_client().truncate_recording(truncated, segment_), 2);
    EXPECT_EQ(archive_client().purge_segments(shortened, kFar), 3);
    archive_client().detach_segments(detached, kFar);
    EXPECT_EQ(archive_client().delete_detached_segments(detached), 3);
    for (const auto id : {purged, truncated, shortened, detached}) {
        await([&] { return has_signal(kSignalDelete, id); }, "the deletion");
        EXPECT_EQ(files_of(id).size(), id == truncated ? 1U : 0U);
    }
    EXPECT_TRUE(holds_frames(truncated, 0));
}

}  // namespace
}  // namespace tern::testing_support
