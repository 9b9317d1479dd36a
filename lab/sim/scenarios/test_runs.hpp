#pragma once
// Runs of a scenario for its tests, all of the same duration.

#include <gtest/gtest.h>

#include <cstdint>
#include <string_view>

#include "lab/sim/scenarios/scenario.hpp"
#include "tests/support/soak_number.hpp"

namespace tern::sim {

/// These seeds are fixed in `./dev test`, and fresh in `./dev release-check`.
inline std::uint64_t further_seed(int index) {
    return support::soak_number("TERN_FIRST_SEED", 1'000) + static_cast<std::uint64_t>(index);
}

struct TestRuns {
    std::string_view scenario;
    std::int64_t duration_ns;

    [[nodiscard]] Report play(std::uint64_t seed) const {
        return sim::play(*find_scenario(scenario), {.seed = seed, .duration_ns = duration_ns});
    }
    void expect_good(std::uint64_t seed) const {
        const Report report = play(seed);
        EXPECT_TRUE(report.is_good()) << describe(*find_scenario(scenario), report);
    }
    /// Whether one of the seeds from 1 to `last_seed` finds something wrong.
    [[nodiscard]] bool find_a_fault(std::uint64_t last_seed) const {
        for (std::uint64_t seed = 1; seed <= last_seed; ++seed) {
            if (!play(seed).is_good()) return true;
        }
        return false;
    }
};

}  // namespace tern::sim
