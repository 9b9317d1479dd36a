#include "tern/driver/pages_ahead.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace tern::driver {
namespace {

/// A log that counts how often each of its pages was brought in.
class PagesOfALog : public ::testing::Test, public platform::Mapping {
  protected:
    static constexpr std::int64_t kPage = 4096;
    static constexpr std::int32_t kTerm = 8 << 20;
    static constexpr std::int64_t kLog = 3 * std::int64_t{kTerm};

    Bytes bytes() noexcept override { return memory_; }
    const std::string& path() const noexcept override { return path_; }
    void sync() override {}
    bool is_in_place() const override { return true; }
    void bring_in(Bytes part) noexcept override {
        const std::int64_t offset = part.data() - memory_.data();
        ASSERT_LE(offset + std::ssize(part), kLog);
        longest_ = std::max(longest_, std::ssize(part));
        for (std::int64_t at = 0; at < std::ssize(part); at += kPage) ++page_at(offset + at);
    }
    int& page_at(std::int64_t position) {
        return pages_[static_cast<std::size_t>(position % kLog / kPage)];
    }

    std::string path_;
    std::vector<std::byte> memory_ = std::vector<std::byte>(kLog);
    std::vector<int> pages_ = std::vector<int>(kLog / kPage);
    std::int64_t longest_ = 0;
    PagesAhead ahead_{*this, kTerm};
};

TEST_F(PagesOfALog, that_has_a_few_messages_take_no_memory) {
    for (const std::int64_t position : {0, 0, 64, 64, 128, 128}) ahead_.follow(position);
    EXPECT_EQ(longest_, 0);
}

TEST_F(PagesOfALog, are_there_before_a_slow_stream_one_at_a_time_and_once) {
    constexpr std::int64_t kStart = 5 * std::int64_t{kTerm} + 96;
    for (std::int64_t position = kStart; position < kStart + 2 * kLog; position += 128) {
        ASSERT_TRUE(position < kStart + kPage || page_at(position) == 1) << position;
        ahead_.follow(position);
    }
    EXPECT_EQ(longest_, kPage);
}

TEST_F(PagesOfALog, are_a_bounded_way_ahead_of_a_burst) {
    constexpr std::int64_t kBurst = 4 << 20;
    ahead_.follow(0);
    for (int i = 0; i < 100; ++i) ahead_.follow(kBurst);
    EXPECT_EQ(longest_, PagesAhead::kMaxStep);
    EXPECT_EQ(page_at(kBurst + PagesAhead::kMaxLead - 1), 1);
    EXPECT_EQ(page_at(kBurst + PagesAhead::kMaxLead), 0);
}

TEST_F(PagesOfALog, are_not_those_that_a_fast_writer_is_faulting_in) {
    constexpr std::int64_t kBlock = 1 << 20;
    std::int64_t contended = 0;
    for (std::int64_t position = 0; position < kLog; position += kBlock) {
        const auto block = std::span(&page_at(position), kBlock / kPage);
        const auto before = std::ranges::count(block, 1);
        // The conductor is as fast as the writer, which is filling this block.
        for (int i = 0; i < kBlock / PagesAhead::kMaxStep; ++i) ahead_.follow(position);
        contended += std::ranges::count(block, 1) - before;
    }
    EXPECT_GT(std::ranges::count(pages_, 1), kLog / kPage / 2);
    EXPECT_LT(contended, kLog / kPage / 10);
}

TEST_F(PagesOfALog, have_no_gap_after_a_burst_near_the_end_of_the_file) {
    constexpr std::int64_t kPosition = kLog - 3 * kPage;
    ahead_.follow(kPosition - kTerm / 2);
    for (int i = 0; i < 100; ++i) ahead_.follow(kPosition);
    for (auto at = kPosition; at < kPosition + PagesAhead::kMaxLead; at += kPage) {
        ASSERT_EQ(page_at(at), 1) << at;
    }
}

TEST_F(PagesOfALog, report_work_until_at_most_one_is_left) {
    std::int64_t position = 0;
    for (std::int64_t i = 0; position < kLog; ++i) {
        position += (i * 7919) % (i % 50 == 0 ? 40 * kPage : 3 * kPage);
        // The stream sometimes moves on before a batch is complete.
        if (ahead_.follow(position) > 0 && i % 3 == 0) continue;
        while (ahead_.follow(position) > 0) continue;
        ASSERT_EQ(ahead_.follow(position), 0) << position;
    }
}

TEST_F(PagesOfALog, report_work_while_a_batch_wraps_around_the_end_of_the_file) {
    for (std::int64_t stride = kPage; stride < 9 * kPage; stride += kPage / 2) {
        auto pages = PagesAhead::endless(*this, kTerm, nullptr, nullptr);
        for (std::int64_t position = kLog - 100 * kPage; position < kLog; position += stride) {
            while (pages.follow(position) > 0) continue;
            ASSERT_EQ(pages.follow(position), 0) << stride << ' ' << position;
        }
    }
}

TEST_F(PagesOfALog, keep_a_polling_thread_awake_only_while_it_brings_them_in) {
    ahead_.set_polled();
    ahead_.follow(0);
    EXPECT_EQ(ahead_.follow(4 * kPage), 0);
    EXPECT_EQ(longest_, 0);
    EXPECT_EQ(ahead_.follow(4 * kPage), 1);
    EXPECT_EQ(page_at(8 * kPage), 1);
}

TEST_F(PagesOfALog, whose_position_is_garbage_are_left_alone) {
    for (const std::int64_t position : {INT64_MIN, INT64_MAX, INT64_MIN, INT64_MAX}) {
        ahead_.follow(position);
    }
    EXPECT_EQ(longest_, 0);
}

}  // namespace
}  // namespace tern::driver
