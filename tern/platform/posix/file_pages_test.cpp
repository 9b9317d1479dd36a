// Files that are written and read a few bytes at a time, as a recording that somebody follows. Most
// of it goes through mapped pages; nobody may notice but by the clock.

#include "tern/platform/posix/file_pages.hpp"

#include <gtest/gtest.h>
#include <sys/mount.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "tern/platform/posix/random.hpp"
#include "tern/platform/posix/storage.hpp"

namespace tern::platform::posix {
namespace {

constexpr std::int64_t kFrame = 96;  // does not divide a page
using Frame = std::array<std::byte, kFrame>;

Frame frame_at(std::int64_t offset) {
    Frame frame;
    frame.fill(std::byte{0x5a});
    store(frame.data(), offset + 1);
    return frame;
}

class FilePagesTest : public testing::Test {
  protected:
    void SetUp() override { storage_.create_directories(root_, Visibility::shared); }
    void TearDown() override {
        if (is_mounted_) ::umount2(root_.c_str(), MNT_DETACH);
        storage_.remove_all(root_);
    }
    std::unique_ptr<File> make_segment(std::int64_t length) {
        auto file = storage_.create(path_, {});
        file->truncate(length);
        return file;
    }

    PosixStorage storage_;
    std::string root_ = "/tmp/tern-pages-" + std::to_string(PosixRandom{}.next_u64());
    std::string path_ = root_ + "/segment";
    bool is_mounted_ = false;
};

TEST_F(FilePagesTest, WhatIsWrittenIsThereForEverybodyAtOnce) {
    constexpr std::int64_t kLength = 3 * FilePages::kWindowLength;
    const auto writer = make_segment(kLength);
    const auto follower = storage_.open(path_, Access::read_only);
    std::int64_t end = 0;
    for (; end + kFrame <= kLength; end += kFrame) {
        writer->write_at(end, frame_at(end));
        Frame found{};
        const auto head = Bytes(found).first(8);
        ASSERT_EQ(follower->read_split_at(end, head, Bytes(found).subspan(8)), found.size());
        ASSERT_EQ(found, frame_at(end)) << "at " << end;
    }
    std::vector<std::byte> whole(kLength);  // by a system call
    ASSERT_EQ(storage_.open(path_, Access::read_only)->read_at(0, whole), whole.size());
    for (std::int64_t at = 0; at < end; at += kFrame) {
        ASSERT_TRUE(std::ranges::equal(
            ConstBytes(whole).subspan(static_cast<std::size_t>(at), kFrame), frame_at(at)));
    }
    Frame found;
    EXPECT_EQ(follower->read_at(kLength - 10, found), 10U) << "no more than the file has";
}

TEST_F(FilePagesTest, AFileThatSomebodyCutsIsNoCrash) {
    const auto writer = make_segment(FilePages::kWindowLength);
    const auto follower = storage_.open(path_, Access::read_only);
    Frame found;
    std::int64_t end = 0;
    for (; end < 100 * kFrame; end += kFrame) {
        writer->write_at(end, frame_at(end));
        ASSERT_EQ(follower->read_at(end, found), found.size());
    }
    storage_.open(path_, Access::read_write)->truncate(0);
    EXPECT_EQ(follower->read_at(end, found), 0U);
    writer->write_at(end, frame_at(end));  // makes it longer again
    EXPECT_EQ(follower->read_at(end, found), found.size());
    EXPECT_EQ(found, frame_at(end));
}

TEST_F(FilePagesTest, AFullDiskIsToldWhereItIsFull) {
    if (::mount("none", root_.c_str(), "tmpfs", 0, "size=256k") != 0) {
        GTEST_SKIP() << "no right to mount a tmpfs: " << std::strerror(errno);
    }
    is_mounted_ = true;
    const auto writer = make_segment(FilePages::kWindowLength);
    std::int64_t end = 0;
    int error = 0;
    while (error == 0 && end < 300'000) {
        try {
            writer->write_at(end, frame_at(end));
            end += kFrame;
        } catch (const StorageError& failure) {
            error = failure.error_number();
        }
    }
    EXPECT_EQ(error, ENOSPC);
    EXPECT_GT(end, 200'000);
    Frame found;
    ASSERT_EQ(writer->read_at(end - kFrame, found), found.size());
    EXPECT_EQ(found, frame_at(end - kFrame));
}

/// Nobody's mistakes are hidden by the handler that makes this safe.
TEST_F(FilePagesTest, AMissingPageElsewhereEndsTheProcess) {
    GTEST_FLAG_SET(death_test_style, "threadsafe");
    const auto writer = make_segment(FilePages::kWindowLength);
    for (std::int64_t end = 0; end < 100 * kFrame; end += kFrame) {
        writer->write_at(end, frame_at(end));
    }
    const auto mapping = storage_.open_mapped(path_, Access::read_write);
    writer->truncate(0);
    storage_.remove_all(root_);  // The child process has its own, and dies before TearDown.
    const volatile std::byte* const gone = mapping->bytes().data();
    EXPECT_DEATH(static_cast<void>(*gone), "");
}

}  // namespace
}  // namespace tern::platform::posix
