// The archive dies after every single change of its disk in turn, in each of some ways.
//
// A case is one way of dying and every kPart-th change, so that the cases can share processors.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <tuple>

#include "lab/sim/scenarios/durability.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr int kParts = 4;
constexpr std::uint32_t kAll = virtual_world::kPpm;
using archive::Checksum;

struct NamedDeath {
    const char* name;
    Death death;
};

const NamedDeath kDeaths[] = {
    {"Kill", {false, false, 0, 0, Checksum::none, {}}},
    {"KillWhileItSyncs", {false, false, 2, 2, Checksum::crc32, {}}},
    {"KillBeforeAPowerFailure", {false, true, 1, 1, Checksum::none, {kAll, 0, kAll, kAll}}},
    // What was not synced is lost; is lost in part; is torn.
    {"PowerFailureAtLevel1", {true, true, 1, 1, Checksum::none, {kAll, 0, kAll, kAll}}},
    {"PowerFailureAtLevel2", {true, true, 2, 2, Checksum::none, {kAll / 2, 0, kAll / 2, kAll / 2}}},
    {"PowerFailureWithChecksums",
     {true, false, 1, 2, Checksum::crc32c, {kAll / 4, kAll, kAll / 2, kAll / 4}}},
    {"PowerFailureWithTheCatalogSynced", {true, true, 0, 1, Checksum::none, {kAll, 0, kAll, kAll}}},
};

struct Outcome {
    int changes;
    std::string violations;  // empty: none
};

Outcome die(const NamedDeath& named, int change) {
    // What the disk keeps is by chance.
    const auto seed = static_cast<std::uint64_t>(named.death.is_of_host ? change : 1);
    Run run({.seed = seed});
    Outcome outcome{};
    try {
        outcome.changes = play_death(run, named.death, change);
    } catch (const RunEnded&) {
        outcome.changes = change;
    }
    for (const auto& violation : run.violations()) outcome.violations += violation + "\n";
    if (!run.is_violated()) return outcome;
    outcome.violations +=
        fmt::format("{}: seed {}, change {}; the story:\n", named.name, seed, change);
    for (const auto& event : run.last_events()) outcome.violations += event + "\n";
    return outcome;
}

class EveryWrite : public ::testing::TestWithParam<std::tuple<int, int>> {};

TEST_P(EveryWrite, IsSurvived) {
    const auto& named = kDeaths[std::get<0>(GetParam())];
    for (int change = 1 + std::get<1>(GetParam());; change += kParts) {
        const auto outcome = die(named, change);
        EXPECT_EQ(outcome.violations, "");
        if (outcome.changes == change) continue;
        EXPECT_GT(outcome.changes, 50);
        return;
    }
}

INSTANTIATE_TEST_SUITE_P(Deaths, EveryWrite,
                         ::testing::Combine(::testing::Range(0,
                                                             static_cast<int>(std::size(kDeaths))),
                                            ::testing::Range(0, kParts)),
                         [](const auto& test) {
                             return fmt::format("{}{}", kDeaths[std::get<0>(test.param)].name,
                                                std::get<1>(test.param));
                         });

#ifdef TERN_PLANTED_FAULTS
struct Planted {
    Fault fault;
    const char* death;
};

class EveryWriteFinds : public ::testing::TestWithParam<Planted> {};

TEST_P(EveryWriteFinds, APlantedFault) {
    const auto [fault, name] = GetParam();
    const PlantedFault planted(fault);
    const auto& named = *std::ranges::find(kDeaths, std::string_view(name), &NamedDeath::name);
    for (int change = 1;; ++change) {
        const auto outcome = die(named, change);
        if (!outcome.violations.empty()) return;
        if (outcome.changes < change) break;
    }
    FAIL() << to_string(fault) << " is survived";
}

INSTANTIATE_TEST_SUITE_P(
    Some, EveryWriteFinds,
    ::testing::Values(Planted{Fault::recording_not_synced, "PowerFailureAtLevel1"},
                      Planted{Fault::catalog_not_synced, "PowerFailureAtLevel1"},
                      Planted{Fault::new_segment_not_in_directory, "PowerFailureAtLevel1"},
                      Planted{Fault::position_told_before_sync, "PowerFailureAtLevel1"},
                      Planted{Fault::last_segment_not_recovered, "Kill"},
                      Planted{Fault::stale_tail_left, "Kill"},
                      Planted{Fault::torn_tail_trusted, "Kill"},
                      Planted{Fault::zeros_not_written_down, "Kill"},
                      Planted{Fault::lost_page_trusted, "PowerFailureAtLevel2"},
                      Planted{Fault::replaced_catalog_lost, "Kill"},
                      Planted{Fault::migration_not_finished, "Kill"},
                      Planted{Fault::recovered_end_not_synced, "KillBeforeAPowerFailure"}),
    [](const auto& test) { return std::string(to_string(test.param.fault)); });
#endif

}  // namespace
}  // namespace tern::sim
