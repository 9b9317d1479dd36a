#include "tern/cluster/spare_file.hpp"

#include <gtest/gtest.h>

#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/testing/temporary_directory.hpp"
#include "tern/cluster/whole_file.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::cluster {
namespace {

class SpareFile : public ::testing::Test {
  protected:
    SpareFile() {
        MemberStateFile(storage_, path_).save(MemberState{.member_id = 2, .identity = {1, 1}});
        add_term(0);
    }
    void add_term(std::int64_t id) {
        RecordingLog log(storage_, path_, RecordingLog::Open::create_or_read_write, 0);
        log.add_checksums();
        log.append_term(7, id, 0, 0);
    }
    void damage(std::string_view name, std::int64_t offset = 16) {
        storage_.open(platform::join_path(path_, name), platform::Access::read_write)
            ->write_at(offset, as_bytes("damage"));
    }
    std::size_t restore() { return restore_from_spare_file(storage_, path_).size(); }

    platform::Platform platform_ = platform::posix::make_platform();
    platform::Storage& storage_ = platform_.storage;
    testing::TemporaryDirectory directory_;
    std::string path_ = directory_.path();
};

TEST_F(SpareFile, RestoresBothFilesAndTakesTheVote) {
    write_spare_file(storage_, path_);
    EXPECT_EQ(restore(), 0U);
    damage(kRecordingLogFileName);
    write_spare_file(storage_, path_);  // It must not copy the damage.
    damage(kMemberStateFileName);
    EXPECT_EQ(restore(), 2U);
    EXPECT_NE(RecordingLog(storage_, path_, RecordingLog::Open::read_only, 0).find_term(0),
              nullptr);
    const MemberState expected{
        .member_id = 2, .identity = {1, 1}, .standing = rules::Standing::incomplete};
    EXPECT_EQ(MemberStateFile(storage_, path_).state(), expected);
}

TEST_F(SpareFile, IsNotNeededByADirectoryOfAnEarlierRelease) {
    EXPECT_EQ(restore(), 0U);
    EXPECT_FALSE(storage_.exists(platform::join_path(path_, kSpareFileName)));
}

TEST_F(SpareFile, IsIgnoredAfterAnEarlierReleaseHasGoneOnWithoutIt) {
    write_spare_file(storage_, path_);
    add_term(1);
    damage(kMemberStateFileName);
    EXPECT_EQ(restore(), 0U);
    EXPECT_TRUE(MemberStateFile(storage_, path_).is_damaged());
}

TEST_F(SpareFile, IsIgnoredIfItIsDamagedItself) {
    write_spare_file(storage_, path_);
    damage(kSpareFileName, 100);
    damage(kMemberStateFileName);
    EXPECT_EQ(restore(), 0U);
}

}  // namespace
}  // namespace tern::cluster
