// Every seed that has ever failed, a whole minute each. The parts that were wrong have tests of
// their own: scenarios grow, and their seeds then draw something else. `git log -S SEED -- docs`
// finds the commit that tells what a seed had found.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/scenario.hpp"

namespace tern::sim {
namespace {

struct Regression {
    const char* scenario;
    std::uint64_t seed;
};

constexpr Regression kRegressions[] = {
    {"accidents", 235544158},
    {"archive", 1},
    {"archive", 4},
    {"archive", 10},
    {"archive", 1025},
    {"archive", 880000017},
    {"archive", 880000162},
    {"archive", 900000164},
    {"archive", 900000169},
    {"archive", 920000099},
    {"archive", 930000095},
    {"archive", 930000220},
    {"archive", 930000369},
    {"archive", 950000251},
    {"archive", 950000303},
    {"archive", 960000578},
    {"archive", 970000049},
    {"archive", 980001344},
    {"archive", 1000000461},
    {"archive", 2240000262},
    {"calls", 122527746},
    {"channels", 1007001094},
    {"channels", 1007001446},
    {"channels", 1007001954},
    {"cluster", 1},
    {"cluster", 55},
    {"cluster", 490},
    {"cluster", 448108909356},
    {"cluster", 880000653},
    {"members", 930902},
    {"members", 940824},
    {"members", 942074},
    {"members", 960078},
    {"members", 961088},
    {"members", 964406},
    {"members", 123000299},
    {"membership", 122527767},
    {"membership", 235543869},
    {"persistent", 21},
    {"persistent", 27},
    {"persistent", 5038},
    {"persistent", 5092},
    {"persistent", 5096},
    {"persistent", 7019},
    {"persistent", 7022},
    {"persistent", 1120000087},
    {"persistent", 1120000332},
    {"persistent", 1120000693},
    {"minority", 5391},
    {"persistent", 1180000182},
    {"persistent", 1190000213},
    {"persistent", 2210000474},
    {"persistent", 2220000049},
    {"queries", 443443656},
    {"queries", 2127030310},
    {"replication", 1130000366},
    {"replication", 2200000510},
    {"replication", 2200000807},
    {"replication", 2200001917},
    {"shutdown", 183},
    {"streams", 1},
    {"streams", 11},
    {"streams", 17},
    {"streams", 41},
    {"streams", 355337025455},
    {"streams", 31446552912},
};

class Regressions : public ::testing::TestWithParam<Regression> {};

TEST_P(Regressions, AreGood) {
    const Scenario& scenario = *find_scenario(GetParam().scenario);
    const Report report = play(scenario, {.seed = GetParam().seed, .duration_ns = 60'000'000'000});
    EXPECT_TRUE(report.is_good()) << describe(scenario, report);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Regressions, ::testing::ValuesIn(kRegressions),
                         [](const auto& test) {
                             return test.param.scenario + std::to_string(test.param.seed);
                         });

}  // namespace
}  // namespace tern::sim
