#include "tern/archive/segment_prefill.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "tern/platform/sim/world.hpp"

namespace tern::archive {
namespace {

class SegmentPrefillTest : public testing::Test {
  protected:
    static constexpr std::int64_t kFileLength = 1 << 20;

    SegmentPrefillTest() { file_->truncate(kFileLength); }
    void append(std::int64_t length) {
        file_->write_at(end_, std::vector(static_cast<std::size_t>(length), std::byte{1}));
        end_ += length;
        prefill_.after_write(*file_, length, end_, kFileLength);
    }
    /// Writes as a member does. Returns whether the write needed no thread of its own.
    bool append_directly(std::int64_t length) {
        if (!appender_) {
            host_.disk().options().has_direct_writes = true;
            appender_ = file_->make_appender(false);
        }
        const bool is_covered = prefill_.covers(end_ + length);
        file_->write_at(end_, std::vector(static_cast<std::size_t>(length), std::byte{1}));
        end_ += length;
        if (is_covered) {
            prefill_.count(length);
        } else {
            prefill_.reserve(*appender_, length, end_, kFileLength);
            prefill_.after_write(*file_, length, end_, kFileLength);
        }
        return is_covered;
    }
    std::int64_t allocated() { return storage_.allocated_size("/segment"); }

    platform::sim::World world_{1};
    platform::sim::Host& host_ = world_.add_host("host");
    platform::Storage& storage_ = host_.start("archive").platform().storage;
    std::unique_ptr<platform::File> file_ = storage_.create("/segment", {});
    std::unique_ptr<platform::DirectAppender> appender_;
    SegmentPrefill prefill_;
    std::int64_t end_ = 0;
};

TEST_F(SegmentPrefillTest, FewSmallWritesNeedNewBlocksAndNoDataIsOverwritten) {
    int allocations = 0;
    while (end_ + 4'000 <= kFileLength) {
        const auto before = allocated();
        append(4'000);
        allocations += allocated() > before ? 1 : 0;
        ASSERT_LE(allocated(), std::min(2 * end_, end_ + SegmentPrefill::kMaxAhead) + kPageLength);
    }
    EXPECT_LT(allocations, 20);
    EXPECT_EQ(file_->size(), kFileLength);
    std::vector<std::byte> content(kFileLength);
    file_->read_at(0, content);
    EXPECT_EQ(std::ranges::count(content, std::byte{1}), end_);
}

TEST_F(SegmentPrefillTest, LargeWritesAreNotWrittenTwice) {
    for (int i = 0; i < 10; ++i) append(SegmentPrefill::kLargeWrite);
    EXPECT_EQ(allocated(), end_);
}

TEST_F(SegmentPrefillTest, LargeWritesAreNotWrittenTwiceAfterSmallOnes) {
    for (int i = 0; i < 20; ++i) append(4'000);
    for (int i = 0; i < 10; ++i) {
        append(SegmentPrefill::kLargeWrite);
        append(4'000);
    }
    EXPECT_EQ(allocated(), end_);
}

TEST_F(SegmentPrefillTest, FewLargeDirectWritesNeedNewBlocks) {
    int allocations = 0;
    while (end_ + 40'000 <= kFileLength) {
        const auto before = allocated();
        if (append_directly(40'000)) {
            ASSERT_EQ(allocated(), before);
        } else {
            ++allocations;
        }
        ASSERT_LE(allocated(), 2 * end_ + kPageLength);
    }
    EXPECT_LT(allocations, 6);
    EXPECT_EQ(file_->size(), kFileLength);
}

TEST_F(SegmentPrefillTest, SmallWritesReturnToZerosAfterLargeOnes) {
    for (int i = 0; i < 3; ++i) append_directly(100'000);
    for (int i = 0; i < SegmentPrefill::kSmallRun; ++i) ASSERT_TRUE(append_directly(4'000));
    EXPECT_FALSE(append_directly(4'000));  // This one writes the zeros.
    EXPECT_TRUE(append_directly(4'000));
}

TEST_F(SegmentPrefillTest, LargeMessagesCanUseAllOfASmallDisk) {
    host_.disk().options().capacity = 400'000;
    for (int i = 0; i < 10; ++i) ASSERT_NO_THROW(append_directly(40'000)) << i;
}

TEST_F(SegmentPrefillTest, MessagesCanUseAllOfASmallDisk) {
    host_.disk().options().capacity = 100'000;
    for (int i = 0; i < 100; ++i) ASSERT_NO_THROW(append(1'000)) << i;
}

}  // namespace
}  // namespace tern::archive
