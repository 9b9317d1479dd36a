// Implements expect_to_work() for the tests in this directory.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "lab/sim/scenarios/members_story.hpp"

namespace tern::sim {
namespace {

std::uint64_t story_setting(const char* name, std::uint64_t fallback) {
    const char* text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): one thread
    return text != nullptr ? std::stoull(text) : fallback;
}

}  // namespace

void expect_to_work(void (*story)(Run& run), std::uint64_t seeds) {
    const auto& test = *testing::UnitTest::GetInstance()->current_test_info();
    const auto first = story_setting("TERN_FIRST_SEED", 1);
    const auto end =
        first +
        story_setting("TERN_SEEDS", seeds > 0 ? seeds : story_setting("TERN_USUAL_SEEDS", 3));
    RunOptions options;
    if (story_setting("TERN_TRACE", 0) != 0) {
        options.trace = [](std::string_view line) { fmt::print("{}\n", line); };
    }
    for (options.seed = first; options.seed < end; ++options.seed) {
        const Report report = play({"", "", "", story}, options);
        EXPECT_TRUE(report.is_good())
            << describe(test.name(), report)
            << fmt::format(
                   "to reproduce with a full trace: TERN_FIRST_SEED={} TERN_SEEDS=1 TERN_TRACE=1 "
                   "sim_tests --gtest_filter='{}.{}'\n",
                   options.seed, test.test_suite_name(), test.name());
    }
}

}  // namespace tern::sim
