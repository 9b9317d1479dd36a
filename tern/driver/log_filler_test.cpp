// Large log buffers that are not sparse, whose memory another thread allocates (DRV-12.7).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/driver/testing/driver_world.hpp"
#include "tern/platform/sim/world.hpp"

namespace tern::driver::testing::log_filler {
namespace {

using wire::ResponseId;

constexpr std::string_view kLarge = "aeron:ipc?term-length=2m|sparse=false";
constexpr std::int64_t kLargeLength = (6 << 20) + 4096;

/// The other thread runs only in run_filler().
class FilledLogs : public ::testing::Test {
  protected:
    void cycle(int count = 20) {
        for (int i = 0; i < count; ++i) {
            clock_.now_ns += kMs;
            driver_.invoke();
        }
    }
    void run_filler() {
        for (int i = 0; i < 20; ++i) world_.scheduler().run_round();
    }
    void fill() {
        run_filler();
        cycle();
    }
    [[nodiscard]] std::size_t publications() const {
        return driver_.count(ResponseId::on_publication_ready);
    }
    [[nodiscard]] std::int64_t used() { return host_.disk().used_space("/dev/shm") - at_start_; }

    platform::sim::World world_{1};
    platform::sim::Host& host_ = world_.add_host("host");
    ManualClock clock_;
    FakeNetwork network_;
    platform::Platform real_ = platform::posix::make_platform();
    platform::Platform platform_{clock_, network_, host_.start("driver").platform().storage,
                                 real_.random, real_.system};
    TestDriver driver_{platform_, DriverWorld::small_context()};
    std::int64_t at_start_ = host_.disk().used_space("/dev/shm");
};

TEST_F(FilledLogs, DelayOnlyTheClientThatWantsOne) {
    driver_.add_publication(kLarge, 1);
    const std::int64_t later = driver_.remove(wire::CommandId::remove_publication, 99);
    driver_.client_id += 1;
    driver_.add_subscription("aeron:ipc", 1);
    cycle();
    EXPECT_EQ(driver_.count(ResponseId::on_subscription_ready), 1U);
    EXPECT_EQ(publications(), 0U);
    EXPECT_FALSE(driver_.error_for(later));
    fill();
    EXPECT_EQ(publications(), 1U);
    EXPECT_TRUE(driver_.error_for(later));
    EXPECT_EQ(used(), kLargeLength);
}

TEST_F(FilledLogs, OfSeveralLengthsAndKindsTakeTurns) {
    driver_.add_subscription("aeron:udp?endpoint=localhost:24601|sparse=false", 1);
    for (const std::string_view channel :
         {kLarge,
          std::string_view("aeron:udp?endpoint=localhost:24601|term-length=4m|sparse=false"),
          kLarge}) {
        driver_.client_id += 1;
        driver_.add_publication(channel, 1);
    }
    for (int i = 0; i < 20; ++i) fill();
    EXPECT_EQ(publications(), 3U) << driver_.error_log();
    EXPECT_EQ(driver_.count(ResponseId::on_available_image), 1U);
    EXPECT_EQ(used(), kLargeLength + 2 * ((12 << 20) + 4096));
}

TEST_F(FilledLogs, AreDeletedIfNobodyWantsThemAnyMore) {
    driver_.add_publication(kLarge, 1);
    cycle();
    driver_.client_id += 1;
    driver_.add_publication("aeron:ipc?term-length=2m", 1);
    cycle();
    fill();
    EXPECT_EQ(driver_.log_count(), 1U);
    EXPECT_FALSE(platform_.storage.exists(driver_.directory() + "/next.logbuffer"));
}

TEST_F(FilledLogs, ReportAFullFileSystemToTheClient) {
    host_.disk().options().shared_memory_capacity = at_start_ + kLargeLength - 1;
    const std::int64_t refused = driver_.add_publication(kLarge, 1);
    cycle();
    fill();
    EXPECT_TRUE(driver_.error_for(refused));
    EXPECT_EQ(used(), 0);
    host_.disk().options().shared_memory_capacity += 1;
    driver_.add_publication(kLarge, 1);
    cycle();
    fill();
    EXPECT_EQ(publications(), 1U);
}

TEST_F(FilledLogs, LeaveNothingWhenTheDriverClosesMeanwhile) {
    driver_.add_publication(kLarge, 1);
    cycle();
    driver_.close();
    run_filler();
    EXPECT_LE(used(), 0);
}

}  // namespace
}  // namespace tern::driver::testing::log_filler
