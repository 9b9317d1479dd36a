// Archives of the simulator die after every kind of change of their disks; upstream has to accept
// what they leave once they have started again.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/scenario.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/upstream_verify.hpp"

namespace tern::support {
namespace {

/// Without syncs a power failure may take what the catalog tells of (docs/durability.md).
bool may_have_lost_data(const std::string& drawn) {
    return drawn.find("sync levels 0") != std::string::npos &&
           drawn.find("power fails") != std::string::npos;
}

TEST(SimulatedDisks, AreGoodForUpstreamAfterAnyDeath) {
    constexpr std::uint64_t kSeeds = 60;
    const auto platform = platform::posix::make_platform();
    int judged = 0;
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
        ScratchDirectory scratch(platform);
        scratch.expect_damage();  // some are; the others are judged here
        const auto report = sim::play(*sim::find_scenario("durability"),
                                      {.seed = seed, .disks_directory = scratch.path()});
        ASSERT_TRUE(report.is_good()) << "seed " << seed;
        if (may_have_lost_data(report.drawn_options)) continue;
        ++judged;
        EXPECT_EQ(complaints_of_upstream(scratch.path() + "/host/archive"), "")
            << "seed " << seed << ": " << report.drawn_options;
    }
    EXPECT_GT(judged, 20);
}

}  // namespace
}  // namespace tern::support
