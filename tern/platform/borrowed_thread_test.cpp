#include "tern/platform/borrowed_thread.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <vector>

namespace tern::platform {
namespace {

/// Each of its duty cycles is a millisecond of its own clock, of which it is busy for a share.
class BusyAgent final : public Agent, public Clock {
  public:
    int do_work() override {
        EXPECT_FALSE(is_closed);
        busy_ns += kNanosPerMilli * percent / 100;
        now_ns_ += kNanosPerMilli;
        is_away = std::this_thread::get_id() != home_;
        return 1;
    }
    void on_close() override {
        EXPECT_EQ(std::this_thread::get_id(), home_);
        is_closed = true;
    }
    [[nodiscard]] std::string_view role_name() const override { return "busy"; }
    [[nodiscard]] std::int64_t nano_time() const noexcept override { return now_ns_; }
    [[nodiscard]] std::int64_t epoch_ns() const noexcept override { return now_ns_; }

    std::atomic<int> percent{0};
    std::atomic<bool> is_away{false};
    // Not atomic: the thread sanitizer looks at how they get from one thread to the next.
    std::int64_t busy_ns = 0;
    bool is_closed = false;

  private:
    std::int64_t now_ns_ = 0;
    std::thread::id home_ = std::this_thread::get_id();
};

/// While it lives no thread starts: its stack would be longer than addresses reach.
class NoThreads {
  public:
    NoThreads() {
        pthread_attr_t too_long;
        EXPECT_EQ(pthread_getattr_default_np(&before_), 0);
        EXPECT_EQ(pthread_attr_init(&too_long), 0);
        EXPECT_EQ(pthread_attr_setstacksize(&too_long, std::size_t{1} << 60U), 0);
        EXPECT_EQ(pthread_setattr_default_np(&too_long), 0);
        pthread_attr_destroy(&too_long);
    }
    ~NoThreads() {
        pthread_setattr_default_np(&before_);
        pthread_attr_destroy(&before_);
    }
    NoThreads(const NoThreads&) = delete;
    NoThreads& operator=(const NoThreads&) = delete;

  private:
    pthread_attr_t before_{};
};

class BorrowedThreads : public ::testing::Test {
  protected:
    /// Whether the agent comes to run there.
    bool invoke_until(bool is_away) {
        const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
        while (agent_.is_away != is_away && std::chrono::steady_clock::now() < deadline) {
            borrowed_.do_work();
            std::this_thread::yield();
        }
        return agent_.is_away == is_away;
    }

    BusyAgent agent_;
    BorrowedThread borrowed_{agent_, agent_.busy_ns, agent_, "borrowed",
                             [](const std::exception& error) { ADD_FAILURE() << error.what(); }};
};

TEST_F(BorrowedThreads, AreNotForAnAgentThatLeavesOthersTheirTime) {
    agent_.percent = 20;
    for (int cycle = 0; cycle < 1'000; ++cycle) ASSERT_EQ(borrowed_.do_work(), 1);
    EXPECT_FALSE(agent_.is_away);
}

TEST_F(BorrowedThreads, ComeAndGoWithTheWork) {
    for (int round = 0; round < 20; ++round) {
        agent_.percent = 30;
        ASSERT_TRUE(invoke_until(true));
        EXPECT_EQ(borrowed_.do_work(), 0);
        agent_.percent = 5;
        ASSERT_TRUE(invoke_until(false));
    }
}

TEST_F(BorrowedThreads, HaveEndedWhenTheAgentIsClosed) {
    agent_.percent = 100;
    ASSERT_TRUE(invoke_until(true));
    borrowed_.on_close();
    EXPECT_TRUE(agent_.is_closed);
}

TEST_F(BorrowedThreads, AreDoneWithoutWhereNoneIsToBeHad) {
    std::vector<std::string> warnings;
    BorrowedThread borrowed(
        agent_, agent_.busy_ns, agent_, "borrowed",
        [&](const std::exception& error) { warnings.emplace_back(error.what()); });
    const NoThreads no_threads;
    agent_.percent = 100;
    for (int cycle = 0; cycle < 100; ++cycle) ASSERT_EQ(borrowed.do_work(), 1);
    EXPECT_THAT(warnings, ::testing::ElementsAre(
                              ::testing::HasSubstr("could not start a dedicated thread for busy")));
}

}  // namespace
}  // namespace tern::platform
