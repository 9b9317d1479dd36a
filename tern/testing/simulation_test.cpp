#include "tern/testing/simulation.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/testing/observed_log.hpp"
#include "tern/testing/test_services.hpp"

namespace tern::testkit {
namespace {

using ::testing::HasSubstr;

struct PlantedMistake {
    const char* name;
    Mistake mistake;
    const char* entry;
    const char* cause;
};

class KitFinds : public ::testing::TestWithParam<PlantedMistake> {};

TEST_P(KitFinds, TheMistakeAndNamesItsCause) {
    const SimulationResult result = simulate(box_office_options(GetParam().mistake));
    ASSERT_FALSE(result.passed());
    const std::string report = result.report();
    RecordProperty("report", report);
    EXPECT_THAT(report, HasSubstr(fmt::format("Seed {} found a fault in the service",
                                              result.histories.back().seed)));
    EXPECT_THAT(report, HasSubstr(fmt::format("log position {}, ", result.failure->log_position)));
    EXPECT_THAT(result.failure->entry, HasSubstr(GetParam().entry)) << report;
    EXPECT_THAT(report, HasSubstr(GetParam().cause));
}

INSTANTIATE_TEST_SUITE_P(
    Mistakes, KitFinds,
    ::testing::Values(
        PlantedMistake{"WallClock", Mistake::wall_clock, "\"book\"", "reads the wall clock"},
        PlantedMistake{"UnseededRandom", Mistake::unseeded_random, "\"book\"", "a random number"},
        PlantedMistake{"AddressOrder", Mistake::address_order, "\"list\"", "ordered by address"},
        PlantedMistake{"UnsavedField", Mistake::unsaved_field, "\"book\"", "missing from save()"},
        PlantedMistake{"StateInRoleChange", Mistake::state_in_role_change, "just before",
                       "on_role_change changes the state"},
        PlantedMistake{"OnlyLeaderReplies", Mistake::only_leader_replies, "\"book\"",
                       "cluster().role()"},
        PlantedMistake{"MemberId", Mistake::member_id, "\"book\"", "cluster().member_id()"},
        PlantedMistake{"BackgroundWork", Mistake::background_work, "just before",
                       "do_background_work changes"},
        PlantedMistake{"WrongLoad", Mistake::wrong_load, "just before", "load() does not restore"},
        PlantedMistake{"Exception", Mistake::exception, "\"bye\"", "threw \"no\\x1b way\""}),
    [](const auto& test) { return test.param.name; });

TEST(Simulation, PassesACorrectServiceAndReturnsItsHistory) {
    for (const int members : {3, 5}) {
        SimulationOptions options = box_office_options(Mistake::none);
        options.members = members;
        options.seeds = members == 3 ? 2 : 1;
        const SimulationResult result = simulate(options);
        ASSERT_TRUE(result.passed()) << result.report();
        ASSERT_EQ(std::ssize(result.histories), options.seeds);
        for (const History& history : result.histories) {
            const auto count = [&](LogEntry::Kind kind, std::string_view message = {}) {
                return std::ranges::count_if(history.log, [&](const AppliedEntry& applied) {
                    return applied.entry.kind == kind && applied.entry.message.starts_with(message);
                });
            };
            EXPECT_GT(count(LogEntry::Kind::timer), 0);
            EXPECT_GT(count(LogEntry::Kind::offered_message), 0);
            EXPECT_GT(count(LogEntry::Kind::new_term), 1);
            EXPECT_GT(history.restarts_from_snapshot, 0);
            EXPECT_EQ(dynamic_cast<BoxOffice&>(*history.final_service).sold(),
                      count(LogEntry::Kind::command, "book"));
            EXPECT_GT(std::ranges::count(history.client_events, ClientEvent::Kind::reply,
                                         &ClientEvent::kind),
                      0);
        }
    }
}

TEST(Simulation, RepeatsASeedExactly) {
    const auto trace_of = [](std::uint64_t seed) {
        std::string trace;
        SimulationOptions options = box_office_options(Mistake::none);
        options.first_seed = seed;
        options.seeds = 1;
        options.duration = std::chrono::seconds(1);
        options.trace = [&](std::string_view line) { trace += line; };
        EXPECT_TRUE(simulate(options).passed());
        return trace;
    };
    const std::string first = trace_of(7);
    EXPECT_THAT(first, HasSubstr("command \"book\""));
    EXPECT_TRUE(first == trace_of(7));
}

TEST(Simulation, BlamesTheTestForABadCommand) {
    SimulationOptions options = box_office_options(Mistake::none);
    options.command = [](CommandRequest& request) {
        return std::string(kMaxSimulatedMessageLength + (request.number < 3 ? 0 : 1), 'x');
    };
    const SimulationResult result = simulate(options);
    EXPECT_THAT(result.report(), HasSubstr("a fault in the test"));
    EXPECT_THAT(result.report(), HasSubstr("8161 bytes"));
}

TEST(Simulation, RejectsOptionsWithWhichItWouldCheckNothing) {
    SimulationOptions options = box_office_options(Mistake::none);
    options.seeds = 0;
    EXPECT_THROW((void)simulate(options), ConfigurationError);
    options.seeds = 1;
    options.service = [shared = std::make_shared<BoxOffice>()] { return shared; };
    EXPECT_THROW((void)simulate(options), ConfigurationError);
}

TEST(Simulation, BlamesTernForAPlantedFaultInTheContainer) {
    const PlantedFault planted(Fault::service_snapshot_misses_sessions);
    const SimulationResult result = simulate(box_office_options(Mistake::none));
    EXPECT_THAT(result.report(), HasSubstr("a fault in Tern"));
    EXPECT_THAT(result.report(), HasSubstr("that no member wrote"));
}

TEST(ObservedLog, BlamesTheServiceForAnotherOutcomeAndTernForAnotherEntry) {
    const LogEntry entry{.point = {96, 0}, .message = "a"};
    const auto culprit_of = [&](const LogEntry& second, const Outcome& outcome) {
        History history;
        ObservedLog log(history);
        log.applied(0, cluster::Role::leader, entry, {});
        log.applied(1, cluster::Role::follower, second, outcome);
        log.finish();
        return log.failure() ? std::optional(log.failure()->culprit) : std::nullopt;
    };
    EXPECT_EQ(culprit_of(entry, {}), std::nullopt);
    EXPECT_EQ(culprit_of(entry, {.state = "x"}), Failure::Culprit::service);
    EXPECT_EQ(culprit_of(entry, {.outputs = {{}}}), Failure::Culprit::service);
    EXPECT_EQ(culprit_of({.point = {96, 0}, .message = "b"}, {}), Failure::Culprit::tern);
}

TEST(ObservedLog, ForgetsEntriesThatAMemberAppliedDuringAnElectionAndLostInARestart) {
    History history;
    ObservedLog log(history);
    const LogEntry committed{.point = {96, 0}, .message = "committed"};
    log.applied(0, cluster::Role::follower, {.point = {96, 0}, .message = "truncated"}, {});
    log.applied(1, cluster::Role::leader, committed, {});
    log.started(0, nullptr);
    log.applied(0, cluster::Role::follower, committed, {});
    log.finish();
    EXPECT_FALSE(log.failure());
    ASSERT_EQ(history.log.size(), 1);
    EXPECT_EQ(history.log.front().entry, committed);
}

}  // namespace
}  // namespace tern::testkit
