#include "tern/platform/lending_runner.hpp"

#include <gtest/gtest.h>
#include <sys/eventfd.h>

#include <atomic>
#include <functional>
#include <thread>

#include "tern/platform/posix/clock.hpp"

namespace tern::platform {
namespace {

/// The test's thread is the host. Time moves only when a test moves it.
class LendingRunnerTest : public testing::Test, protected Clock, protected Agent {
  protected:
    void SetUp() override { runner_.start(); }
    void TearDown() override { runner_.close(); }

    /// Sends one request, and returns whether the host has served it.
    bool is_served_by_host(bool is_visiting = true, bool is_welcome = true) {
        const int wanted = served_ + 1;
        ::eventfd_write(requests_.get(), 1);
        const auto end_ns = posix::PosixClock().nano_time() + 60 * kNanosPerSecond;
        while (served_ < wanted && posix::PosixClock().nano_time() < end_ns) {
            const posix::WakeSet::Scope scope(host_);
            host_.poll();
            if (is_visiting) runner_.visit(is_welcome);
            std::this_thread::yield();
        }
        EXPECT_EQ(served_, wanted);
        return server_.load() == std::this_thread::get_id();
    }
    /// The own thread may serve a request at one of its ticks, so this tries several.
    bool is_lent(bool is_welcome = true) {
        int count = 0;
        for (int i = 0; i < 100; ++i) count += is_served_by_host(true, is_welcome) ? 1 : 0;
        return count > 50;
    }
    /// The own thread keeps serving until it has had a CPU and noticed the loan. If it serves many
    /// requests in one slice, they count as a batch, which only the passing of time ends.
    bool becomes_lent() {
        const auto end_ns = posix::PosixClock().nano_time() + 60 * kNanosPerSecond;
        while (posix::PosixClock().nano_time() < end_ns) {
            if (is_lent()) return true;
            now_ns_ += kNanosPerSecond;
        }
        return false;
    }

    int do_work() override {
        posix::WakeSet::of_this_thread().add(requests_.get());
        if (eventfd_t count = 0; ::eventfd_read(requests_.get(), &count) != 0) return 0;
        now_ns_ += cost_ns_;
        server_ = std::this_thread::get_id();
        const int work = work_;
        ++served_;
        return work;
    }
    void on_close() override { closer_ = std::this_thread::get_id(); }
    [[nodiscard]] std::string_view role_name() const override { return "guest"; }
    [[nodiscard]] std::int64_t nano_time() const noexcept override { return now_ns_; }
    [[nodiscard]] std::int64_t epoch_ns() const noexcept override { return 0; }

    std::atomic<std::int64_t> now_ns_{kNanosPerSecond};
    std::atomic<std::int64_t> cost_ns_{0};
    std::atomic<int> work_{1};
    std::atomic<int> served_{0};
    std::atomic<std::thread::id> server_;
    std::atomic<std::thread::id> closer_;
    posix::FileDescriptor requests_{::eventfd(0, EFD_NONBLOCK)};
    posix::WakeSet host_{true};
    LendingRunner runner_{*this, *this,
                          [](const std::exception& error) { FAIL() << error.what(); }};
};

TEST_F(LendingRunnerTest, ServesOnTheHostsThreadOnlyWhileItIsWelcome) {
    EXPECT_FALSE(is_served_by_host(false));
    EXPECT_TRUE(becomes_lent());
    EXPECT_FALSE(is_lent(false));
    EXPECT_TRUE(becomes_lent());
}

TEST_F(LendingRunnerTest, GoesOnWhenTheHostStopsVisiting) {
    EXPECT_TRUE(becomes_lent());
    EXPECT_FALSE(is_served_by_host(false));
}

TEST_F(LendingRunnerTest, LeavesTheHostUnderLoadAndReturnsAfterIt) {
    cost_ns_ = 50 * kNanosPerMilli;
    EXPECT_FALSE(is_lent());
    cost_ns_ = 0;
    // The time would count as load if it passed during a duty cycle.
    for (int periods = 0; !is_lent(); now_ns_ += kNanosPerSecond) ASSERT_LT(++periods, 20);
}

TEST_F(LendingRunnerTest, ServesBatchesOnItsOwnThread) {
    work_ = 1'000;
    EXPECT_FALSE(is_lent());
    work_ = 1;
    EXPECT_TRUE(becomes_lent());
}

TEST_F(LendingRunnerTest, ClosesOnItsOwnThreadAndToleratesLaterVisits) {
    EXPECT_TRUE(becomes_lent());
    runner_.close();
    EXPECT_NE(closer_.load(), std::this_thread::get_id());
    ::eventfd_write(requests_.get(), 1);
    const posix::WakeSet::Scope scope(host_);
    EXPECT_EQ(runner_.visit(true), 0);
    EXPECT_FALSE(host_.park(0)) << "a closed agent must not keep its host awake";
}

}  // namespace
}  // namespace tern::platform
