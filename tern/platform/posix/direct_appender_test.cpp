#include "tern/platform/posix/direct_appender.hpp"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <random>
#include <thread>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/direct_buffer.hpp"
#include "tern/platform/posix/random.hpp"
#include "tern/platform/posix/storage.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::posix {
namespace {

class DirectAppenderTest : public testing::Test {
  protected:
    static constexpr std::size_t kFileLength = 3 << 20;

    void SetUp() override {
        file_->write_at(0, expected_);
        file_->sync(true);
        appender_ = file_->make_appender(false);
        if (!appender_) GTEST_SKIP() << "/tmp has no direct writes";
    }
    void TearDown() override { storage_.remove(path_); }

    /// Returns the next bytes, which the file is then expected to hold.
    ConstBytes next(std::size_t length) {
        const Bytes bytes = Bytes(expected_).subspan(std::exchange(end_, end_ + length), length);
        std::ranges::generate(bytes, [this] { return static_cast<std::byte>(random_() | 1U); });
        return bytes;
    }
    [[nodiscard]] std::int64_t end() const { return static_cast<std::int64_t>(end_); }
    [[nodiscard]] bool is_as_expected() const {
        std::vector<std::byte> found(kFileLength);
        return reader_->read_at(0, found) == kFileLength && found == expected_;
    }

    /// Returns the page faults that the write caused.
    std::int64_t count_faults_of_write(std::size_t length) {
        const auto faults = [] {
            rusage usage{};
            ::getrusage(RUSAGE_THREAD, &usage);
            return usage.ru_minflt;
        };
        const std::int64_t offset = end();
        const ConstBytes bytes = next(length);
        const auto before = faults();
        EXPECT_TRUE(appender_->write(offset, bytes));
        return faults() - before;
    }

    PosixStorage storage_;
    std::string path_ = "/tmp/tern-direct-" + std::to_string(PosixRandom{}.next_u64());
    std::unique_ptr<File> file_ = storage_.create(path_, {});
    std::unique_ptr<File> reader_ = storage_.open(path_, Access::read_only);
    std::unique_ptr<DirectAppender> appender_;
    std::vector<std::byte> expected_ = std::vector<std::byte>(kFileLength);
    std::size_t end_ = 0;
    std::mt19937 random_{71};
};

TEST_F(DirectAppenderTest, MixesWithBufferedWritesAndReads) {
    while (end_ < kFileLength / 6) {
        const std::size_t longest = random_() % 4 == 0 ? 32 << 10 : 3000;
        const std::int64_t offset = end();
        const ConstBytes bytes = next(1 + random_() % longest);
        if (random_() % 4 == 0) {
            file_->write_at(offset, bytes);
            file_->sync(false);
        } else if (random_() % 3 == 0) {
            ASSERT_TRUE(appender_->write(offset, bytes));
        } else {
            ASSERT_TRUE(appender_->start(offset, bytes));
            static_cast<void>(is_as_expected());  // This caches the pages during their write.
            appender_->finish();
        }
        ASSERT_TRUE(is_as_expected()) << "after " << bytes.size() << " bytes at " << offset;
    }
}

TEST_F(DirectAppenderTest, WritesLongBlocksIntoAHole) {
    file_->truncate(0);
    file_->truncate(kFileLength);
    for (const std::size_t length : {100U, 40'000U, (2U << 20) + 5'000, 32U, 500'001U}) {
        const std::int64_t offset = end();
        ASSERT_TRUE(appender_->write(offset, next(length)));
        ASSERT_TRUE(is_as_expected()) << "after " << length << " bytes at " << offset;
    }
}

TEST_F(DirectAppenderTest, StartsLongBlocksInReservedSpace) {
    file_->truncate(0);
    file_->truncate(kFileLength);
    ASSERT_TRUE(appender_->write(0, next(100)));
    ASSERT_TRUE(appender_->reserve(end(), 1 << 20));
    EXPECT_GE(storage_.allocated_size(path_), 1 << 20);
    for (const std::int64_t length : {DirectAppender::kMaxLength, 32L, 70'001L}) {
        ASSERT_TRUE(is_as_expected());
        const std::int64_t offset = end();
        ASSERT_TRUE(appender_->start(offset, next(static_cast<std::size_t>(length))));
        appender_->finish();
    }
    EXPECT_TRUE(is_as_expected());
}

TEST_F(DirectAppenderTest, TheNextSegmentAllocatesNothingAndGetsNoEarlierBytes) {
    for (int i = 0; i < 2; ++i) count_faults_of_write(1 << 20);
    appender_.reset();
    file_->truncate(0);
    file_->truncate(kFileLength);
    std::ranges::fill(expected_, std::byte{0});
    end_ = 0;
    appender_ = file_->make_appender(false);
    count_faults_of_write(100);
    EXPECT_TRUE(is_as_expected());
    EXPECT_LT(count_faults_of_write(1 << 20), 64);
    EXPECT_TRUE(is_as_expected());
}

TEST_F(DirectAppenderTest, OnlyALongWriteTakesAHugePage) {
    if (!are_huge_pages_allowed()) GTEST_SKIP() << "this machine has no transparent huge pages";
    const auto holder_of_the_spare_buffer = std::move(appender_);
    appender_ = file_->make_appender(false);
    const auto count_resident_pages_after = [&](std::size_t length) {
        for (int attempt = 0; attempt < 3; ++attempt) {
            const std::int64_t offset = end();
            EXPECT_TRUE(appender_->write(offset, next(length)));
        }
        appender_.reset();
        auto buffer = DirectBuffer::take();
        std::vector<unsigned char> pages(DirectBuffer::kLength / DirectAppender::kPageLength);
        EXPECT_EQ(::mincore(buffer->data(), DirectBuffer::kLength, pages.data()), 0);
        DirectBuffer::give_back(std::move(buffer));
        appender_ = file_->make_appender(false);
        return std::ranges::count_if(pages, [](unsigned char state) { return (state & 1) != 0; });
    };
    EXPECT_EQ(count_resident_pages_after(24 << 10), 6);
    EXPECT_EQ(count_resident_pages_after(32 << 10), 512) << "this test needs a free huge page";
    EXPECT_TRUE(is_as_expected());
}

TEST(DirectBuffer, IsNotSharedWithAChildProcess) {
    DirectBuffer::give_back(DirectBuffer::take());
    const pid_t child = ::fork();
    ASSERT_GE(child, 0);
    if (child == 0) {
        ::raise(SIGSTOP);
        *DirectBuffer::take()->data() = std::byte{2};
        ::_exit(0);
    }
    int status = 0;
    ::waitpid(child, &status, WUNTRACED);
    const auto buffer = DirectBuffer::take();
    *buffer->data() = std::byte{1};
    ::kill(child, SIGCONT);
    ::waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
    EXPECT_EQ(*buffer->data(), std::byte{1});
}

TEST_F(DirectAppenderTest, WakesTheThreadThatAsksForItsWrite) {
    for (const bool lists_ready : {false, true}) {
        const std::int64_t offset = end();
        ASSERT_TRUE(appender_->start(offset, next(100)));
        std::jthread([&] {
            WakeSet set(lists_ready);
            const WakeSet::Scope scope(set);
            while (appender_->is_busy()) ASSERT_TRUE(set.park(60 * kNanosPerSecond));
            appender_->finish();
            EXPECT_FALSE(set.park(1));
        }).join();
        EXPECT_TRUE(is_as_expected());
    }
}

}  // namespace
}  // namespace tern::platform::posix
