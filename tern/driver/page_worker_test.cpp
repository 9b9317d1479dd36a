#include "tern/driver/page_worker.hpp"

#include <gtest/gtest.h>

#include <thread>

#include "tern/driver/lean_pages.hpp"
#include "tern/driver/testing/driver_world.hpp"

namespace tern::driver::testing {
namespace {

TEST(PageWorker, FreesALogOnItsOwnThreadWhenTheLastClientHasClosedIt) {
    std::thread::id freed_on;
    std::shared_ptr<void> client(&freed_on, [&](void*) { freed_on = std::this_thread::get_id(); });
    PageWorker worker(platform::posix::make_platform().storage);
    const auto tick = [&] {
        worker.free_unused();
        worker.poll();
        worker.flush();
    };
    worker.retire(client);
    tick();
    client.reset();
    EXPECT_EQ(freed_on, std::thread::id());
    tick();
    EXPECT_NE(freed_on, std::thread::id());
    EXPECT_NE(freed_on, std::this_thread::get_id());
}

class HugePagesOfALog : public ::testing::Test, public platform::Mapping {
  protected:
    static constexpr std::int64_t kPiece = 128 << 10;

    Bytes bytes() noexcept override { return {}; }
    [[nodiscard]] const std::string& path() const noexcept override { return path_; }
    void sync() override {}
    platform::BackgroundJob huge_page_job(std::int64_t offset) override {
        requested_.push_back(offset / kHugePageLength);
        return [] {};
    }

    void stream(std::int64_t pages, std::int64_t ns_per_piece) {
        for (const auto end = position_ + pages * kHugePageLength; position_ < end;) {
            clock_.now_ns += ns_per_piece;
            huge_->follow(position_ += kPiece);
        }
    }

    std::string path_;
    std::vector<std::int64_t> requested_;
    std::int64_t position_ = 0;
    ManualClock clock_;
    PageWorker worker_{platform::posix::make_platform().storage};
    std::shared_ptr<HugePages> huge_ = std::make_shared<HugePages>(*this, 8 << 20, worker_, clock_);
    LeanPages lean_{*this, 8 << 20, huge_, nullptr};
};

TEST_F(HugePagesOfALog, AreUsedOnlyWhileItsStreamIsFastAndAreFreedWhole) {
    stream(10, kSecond);
    EXPECT_TRUE(requested_.empty());
    stream(4, kMs);
    EXPECT_EQ(requested_, (std::vector<std::int64_t>{0, 1, 2}));  // The log has 12 pages.
    EXPECT_EQ(lean_.piece_start(position_ + kPiece), position_);
    stream(1, kSecond);
    EXPECT_EQ(requested_.size(), 3U);
    EXPECT_EQ(lean_.piece_start(position_ + kPiece), position_ + kPiece);
}

}  // namespace
}  // namespace tern::driver::testing
