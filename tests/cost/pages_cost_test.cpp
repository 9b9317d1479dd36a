// What memory that is shared with files costs: system calls that are saved by it, and pages that
// the kernel has to map.

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "tern/logbuffer/term_cleaner.hpp"
#include "tern/platform/posix/huge_page.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/private_storage.hpp"
#include "tests/cost/counted_calls.hpp"

namespace tern::cost {
namespace {

class PagesCost : public ::testing::Test {
  protected:
    ~PagesCost() override { storage_.remove(path_); }

    platform::Platform platform_ = platform::posix::make_platform();
    platform::Storage& storage_ = platform_.storage;
    std::string path_ = "/dev/shm/tern-cost-" + std::to_string(platform_.random.next_u64());
};

/// As the archive writes what comes message by message, and a live replay reads it.
TEST_F(PagesCost, ARecordingThatIsFollowedNeedsNoSystemCallForAMessage) {
    constexpr std::int64_t kMessages = 100'000;
    std::array<std::byte, 64> frame{};
    frame[0] = std::byte{64};
    const auto writer = storage_.create(path_, {});
    writer->truncate(kMessages * std::ssize(frame));
    const auto reader = storage_.open(path_, platform::Access::read_only);
    std::array<std::byte, 64> into{};
    counted = {};
    counted.is_counting = true;
    for (std::int64_t i = 0; i < kMessages; ++i) {
        writer->write_at(i * std::ssize(frame), frame);
        ASSERT_EQ(reader->read_split_at(i * std::ssize(frame), Bytes(into).first(8),
                                        Bytes(into).subspan(8)),
                  into.size());
        ASSERT_EQ(into, frame);
    }
    counted.is_counting = false;
    EXPECT_LT(counted.file_calls, kMessages / 1'000);
}

/// As the driver does behind the subscribers, the first time round.
TEST_F(PagesCost, WhatOthersHaveWrittenIsMappedManyPagesAtOnceToBeCleaned) {
    constexpr std::int32_t kTermLength = 16 << 20;
    constexpr std::int64_t kPages = kTermLength / 4'096;
    const auto publisher = storage_.create(path_, {});  // as another process: not by our mapping
    publisher->write_at(0, std::vector<std::byte>(kTermLength, std::byte{1}));
    const auto driver = storage_.open_mapped(path_, platform::Access::read_write);
    const auto before = page_faults();
    logbuffer::clean_term(driver->bytes(), 0, kTermLength);
    EXPECT_LT(page_faults() - before, kPages / 4);
    EXPECT_EQ(driver->bytes().back(), std::byte{0});
}

TEST_F(PagesCost, AHugePageKeepsItsContentsAndIsWrittenWithoutPageFaults) {
    constexpr auto kLength = platform::Mapping::kHugePageLength;
    const auto log = storage_.create_mapped(path_, 24 << 20, {.sparse = true});
    const auto page = log->bytes().subspan(kLength, kLength);
    page.back() = std::byte{7};
    const auto job = log->huge_page_job(kLength);
    if (!job) GTEST_SKIP() << "this machine has no transparent huge pages";
    job();
    EXPECT_EQ(page.back(), std::byte{7});
    const auto before = page_faults();
    std::ranges::fill(page, std::byte{1});
    EXPECT_LT(page_faults() - before, 16) << "this test needs Linux 6.1 and a free huge page";
}

TEST_F(PagesCost, AnEmbeddedDriverGetsHugePagesOnlyWhereItAsks) {
    constexpr auto kLength = platform::Mapping::kHugePageLength;
    const auto own = platform::posix::make_private_storage(storage_, "/private");
    const auto log = own->create_mapped("/private/log", 24 << 20, {.sparse = true});
    const auto page = log->bytes().subspan(kLength, kLength);
    const auto faults_to_fill = [&] {
        const auto before = page_faults();
        std::ranges::fill(page, std::byte{1});
        return page_faults() - before;
    };
    if (!platform::posix::are_huge_pages_allowed())
        GTEST_SKIP() << "this machine has no transparent huge pages";
    page.back() = std::byte{7};
    log->huge_page_job(kLength)();
    EXPECT_EQ(page.back(), std::byte{7});
    EXPECT_LT(faults_to_fill(), 16) << "this test needs Linux 6.1 and a free huge page";
    const auto late = log->huge_page_job(kLength);
    log->release(page);
    late();
    EXPECT_GT(faults_to_fill(), 16);
}

TEST_F(PagesCost, AHugePageThatComesAfterItsRangeWasReleasedTakesNoMemory) {
    const auto log = storage_.create_mapped(path_, 24 << 20, {.sparse = true});
    const auto job = log->huge_page_job(platform::Mapping::kHugePageLength);
    if (!job) GTEST_SKIP() << "this machine has no transparent huge pages";
    log->release(log->bytes());
    job();
    EXPECT_EQ(storage_.allocated_size(path_), 0);
}

/// As driver, archive, module and container of a node do with the cluster's log.
TEST_F(PagesCost, WhatSeveralPartsOfAProcessMapIsBroughtInOnce) {
    constexpr std::int64_t kLength = 16 << 20;
    const auto driver = storage_.create_mapped(path_, kLength, {});
    std::ranges::fill(driver->bytes(), std::byte{1});
    const auto before = page_faults();
    const auto archive = storage_.open_mapped(path_, platform::Access::read_write);
    for (std::size_t page = 0; page < kLength; page += 4'096) {
        ASSERT_EQ(archive->bytes()[page], std::byte{1});
    }
    EXPECT_LT(page_faults() - before, 16);
}

}  // namespace
}  // namespace tern::cost
