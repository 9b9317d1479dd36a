// What is left of a migration that a crash has cut short.
#include "tern/archive/segment_migration.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/archive/test_support.hpp"
#include "tern/archive/testing/small_recording.hpp"
#include "tern/archive/tool/archive_directory.hpp"
#include "tern/archive/tool/catalog_file.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::archive {
namespace {

using test::kSegment;
using testing::HasSubstr;

/// Recording 0 has two segments, and recording 1 the one behind; the first has been renamed.
class HalfMoved : public testing::Test {
  protected:
    HalfMoved() {
        auto descriptor = test::sample_descriptor();
        descriptor.term_buffer_length = descriptor.segment_file_length = kSegment;
        Catalog catalog(options_, platform_);
        descriptor.start_position = 0;
        descriptor.stop_position = 2 * kSegment;
        catalog.add_recording(descriptor);
        descriptor.start_position = 2 * kSegment;
        descriptor.stop_position = 3 * kSegment;
        catalog.add_recording(descriptor);
        for (const auto* name : {"1-0.rec", "0-131072.rec", "1-262144.rec", "1-393216.rec"}) {
            test::write_file(directory_.file(name), std::vector<std::byte>(kSegment));
        }
        test::write_file(journal_, as_bytes("from 0 to 1 start 0 stop 262144\n"));
    }

    std::optional<std::string> start_archive() {
        Catalog catalog(options_, platform_);
        auto note = SegmentMigrator(catalog, platform_.storage, directory_.path(), true).finish();
        first_start_ = catalog.contains(1) ? catalog.find(1)->start_position : -1;
        return note;
    }
    void mark(std::size_t id, RecordingState state) {
        CatalogFile catalog(platform_.storage, directory_.path(), platform::Access::read_write);
        catalog.set_state(catalog.entries().at(id), state);
    }
    [[nodiscard]] bool exists(const std::string& path) const {
        return platform_.storage.exists(path);
    }

    platform::Platform platform_ = platform::posix::make_platform();
    test::TemporaryDirectory directory_;
    CatalogOptions options_{.archive_directory = directory_.path()};
    std::string journal_ = directory_.file(std::string(kMigrationFileName));
    std::int64_t first_start_ = -1;
};

TEST_F(HalfMoved, IsFinishedByTheNextStart) {
    EXPECT_THAT(start_archive().value_or(""), HasSubstr("moved 1 more"));
    EXPECT_EQ(first_start_, 0);
    EXPECT_TRUE(exists(directory_.file("1-131072.rec")));
    EXPECT_FALSE(exists(journal_));
    EXPECT_EQ(start_archive(), std::nullopt);
}

TEST_F(HalfMoved, WaitsForARecordingThatIsInvalid) {
    for (const std::size_t id : {0U, 1U}) {
        mark(id, RecordingState::invalid);
        EXPECT_THAT(start_archive().value_or(""), HasSubstr("Mark both valid"));
        EXPECT_TRUE(exists(journal_));
        EXPECT_TRUE(exists(directory_.file("0-131072.rec")));
        mark(id, RecordingState::valid);
    }
    EXPECT_THAT(start_archive().value_or(""), HasSubstr("moved 1 more"));
}

/// It would forget which files the first one has moved.
TEST_F(HalfMoved, IsNotForgottenForAnother) {
    Catalog catalog(options_, platform_);
    SegmentMigrator migrator(catalog, platform_.storage, directory_.path(), true);
    EXPECT_THROW(migrator.migrate({0, 1, 0, 2 * kSegment}), Error);
    EXPECT_TRUE(exists(journal_));
    EXPECT_TRUE(exists(directory_.file("1-0.rec")));
}

/// Nobody but the archive knows whose they are.
TEST_F(HalfMoved, ItsFilesAreNotForTools) {
    const ArchiveDirectory directory(platform_, directory_.path());
    EXPECT_THROW((void)directory.segment_files(), Error);
    (void)start_archive();
    EXPECT_EQ(directory.segment_files().at(1).bases.size(), 4U);
}

}  // namespace
}  // namespace tern::archive
