#include "tern/cluster/service/fatal_entries.hpp"

#include <gtest/gtest.h>

#include "tern/platform/sim/world.hpp"

namespace tern::cluster {
namespace {

class EntryThatKills : public ::testing::Test {
  protected:
    EntryThatKills() { storage_.create_directories("/data", platform::Visibility::shared); }

    /// Starts a member, which dies in the entry if it runs it.
    bool is_run(std::int64_t term_id, bool has_caller, std::int64_t time_ms = 0) {
        FatalEntries entries(storage_, "/data");
        entries.on_term(term_id - 1, term_id);
        return entries.begin(7, time_ms, has_caller);
    }

    platform::sim::World world_{1};
    platform::Storage& storage_ = world_.add_host("host").start("member").platform().storage;
};

TEST_F(EntryThatKills, IsDroppedOnlyAfterTwoDeathsIfItHasNoCaller) {
    EXPECT_TRUE(is_run(0, false));
    EXPECT_FALSE(is_run(5, true));
    EXPECT_TRUE(is_run(5, false));
    EXPECT_FALSE(is_run(6, false));
}

TEST_F(EntryThatKills, IsRunAgainOnlyIfItWasLoggedMuchLater) {
    constexpr std::int64_t kHourMs = 3'600'000;
    EXPECT_TRUE(is_run(0, true, kHourMs));
    EXPECT_FALSE(is_run(5, true, 0));  // The next leader's clock is behind.
    EXPECT_TRUE(is_run(5, true, 2 * kHourMs));
    EXPECT_FALSE(is_run(7, true, 2 * kHourMs));
}

}  // namespace
}  // namespace tern::cluster
