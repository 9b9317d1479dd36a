#include "tern/node/thread_team.hpp"

#include <gtest/gtest.h>
#include <sys/resource.h>

namespace tern::node {
namespace {

class ThreadTeamTest : public testing::Test, private platform::Clock {
  protected:
    /// Whether most idle cycles put the thread to sleep. `before` precedes each.
    bool sleeps(ThreadTeam::Thread thread, const std::function<void()>& before) {
        const auto count = [] {
            rusage usage{};
            getrusage(RUSAGE_THREAD, &usage);
            return usage.ru_nvcsw;
        };
        const auto idle = team_.make_idle(thread);
        const auto first = count();
        for (int i = 0; i < 10; ++i) {
            before();
            idle->idle(0);
        }
        return count() - first >= 5;
    }

    std::int64_t activity_ = -1;
    ThreadTeam team_{*this, {[this] { return activity_; }, [] { return false; }}};

  private:
    [[nodiscard]] std::int64_t nano_time() const noexcept override { return kNanosPerSecond; }
    [[nodiscard]] std::int64_t epoch_ns() const noexcept override { return 0; }
};

TEST_F(ThreadTeamTest, AThreadSleepsUnlessItHasBeenGivenWorkOrCommandsAreArriving) {
    EXPECT_TRUE(sleeps(ThreadTeam::kModule, [] {}));
    EXPECT_FALSE(
        sleeps(ThreadTeam::kService, [&] { team_.make_idle(ThreadTeam::kModule)->idle(1); }));
    EXPECT_TRUE(
        sleeps(ThreadTeam::kService, [&] { team_.make_idle(ThreadTeam::kArchive)->idle(1); }));
    EXPECT_FALSE(sleeps(ThreadTeam::kModule, [&] { ++activity_; }));
}

}  // namespace
}  // namespace tern::node
