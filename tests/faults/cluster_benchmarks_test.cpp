// Runs the cluster benchmarks at their smallest sizes. Speeds are not checked.

#include <gtest/gtest.h>

#include <array>
#include <csignal>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "lab/bench/latency_chart.hpp"
#include "lab/bench/ratio_estimate.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::support {
namespace {

class ClusterBenchmarks : public ::testing::Test {
  protected:
    /// Returns the result, which follows the progress lines.
    nlohmann::json run(std::vector<std::string> words) {
        words.insert(words.end(), {"--json", "--dir", scratch_.path()});
        const std::string output = expect_exit(*start_tern(words), 0);
        EXPECT_TRUE(std::filesystem::is_empty(scratch_.path()));
        return nlohmann::json::parse(output.substr(output.find("\n{") + 1));
    }

    ScratchDirectory scratch_{platform::posix::make_platform()};
};

TEST_F(ClusterBenchmarks, CallsComparesASettingOrAProgramWithTheBaseline) {
    const auto result = run({"bench", "calls", "--rounds", "2", "--pairs", "1", "--seconds", "0.05",
                             "-Dtern.cluster.log.format=3"});
    const auto& cpu = result.at("32 B, CPU time of a call, us");
    EXPECT_EQ(cpu.at("baseline").size(), 2U);
    EXPECT_EQ(cpu.at("this").size(), 2U);
    EXPECT_LE(cpu.at("ratio_low").get<double>(), cpu.at("ratio").get<double>());
    const auto missing = expect_exit(*start_tern({"bench", "calls", "--dir", scratch_.path(),
                                                  "--baseline", scratch_.path() + "/no-such-tern"}),
                                     1);
    EXPECT_TRUE(missing.contains("no-such-tern")) << missing;
}

TEST_F(ClusterBenchmarks, JoinComparesAnInstallationWithACopyAndALoad) {
    const auto result = run({"bench", "join", "--state", "2m", "--rounds", "1"});
    const auto value = [&](const char* name) { return result.at(name).at(0).get<double>(); };
    EXPECT_NEAR(value("ratio"), value("join_ms") / (value("copy_ms") + value("load_ms")), 1e-6);
    EXPECT_GT(value("longest_wait_in_join_ms"), 0);
    EXPECT_GT(value("longest_wait_without_join_ms"), 0);
}

TEST_F(ClusterBenchmarks, SnapshotComparesOneFollowerWithAllMembers) {
    const auto result = run({"bench", "snapshot", "--state", "2m", "--rounds", "1"});
    for (const char* name :
         {"bare_quorum_ms", "bare_writing_ms", "in_background_ms", "on_follower_ms", "on_all_ms"}) {
        EXPECT_GT(result.at(name).at(0).get<double>(), 0) << name;
    }
}

TEST_F(ClusterBenchmarks, ClusterMeasuresLatencyAtAFixedRateWithSyncing) {
    const auto result = run({"bench", "cluster", "--alone", "--sync", "--only", "rate", "--rate",
                             "500", "--seconds", "0.2", "--rounds", "1"});
    for (const char* name : {"tern", "tern unsynced", "bare disk", "bare quorum"}) {
        const auto median_us = result.at(name).at("fixed rate 288 B p50, us").at(0).get<double>();
        EXPECT_GT(median_us, 0) << name;
        EXPECT_GE(result.at(name).at("fixed rate 288 B p99, us").at(0).get<double>(), median_us);
    }
}

TEST_F(ClusterBenchmarks, ClusterMeasuresThroughputWithAGivenAmountInFlight) {
    const auto result = run({"bench", "cluster", "--alone", "--sync", "--only", "throughput",
                             "--in-flight", "1m", "--seconds", "0.1", "--rounds", "1"});
    for (const char* name :
         {"tern", "tern unsynced", "bare disk", "bare quorum", "calls single", "calls shared"}) {
        EXPECT_GT(result.at(name).at("1 KiB, messages/s").at(0).get<double>(), 0) << name;
    }
}

TEST_F(ClusterBenchmarks, ClusterRunsTheBaselineProgramAsItsOwnContender) {
    const auto output =
        expect_exit(*start_tern({"bench", "cluster", "--alone", "--only", "echo", "--messages", "1",
                                 "--warm-up", "0", "--rounds", "1", "--baseline",
                                 scratch_.path() + "/no-such-tern"}),
                    1);
    EXPECT_TRUE(output.contains("round 1 of 1: baseline")) << output;
    EXPECT_TRUE(output.contains("no-such-tern")) << output;
}

TEST(SocketsBenchmark, WaitsForAnEchoThatStartsLater) {
    const std::string endpoint = free_endpoint(platform::posix::make_platform());
    const auto ping =
        start_tern({"bench", "sockets", endpoint, "--messages", "20", "--warm-up", "1", "--json"});
    const auto echo = start_tern({"bench", "sockets", "--echo", endpoint});
    const auto result = nlohmann::json::parse(expect_exit(*ping, 0));
    EXPECT_GT(result.at("p50_us").get<double>(), 0);
    EXPECT_GE(result.at("p99_us").get<double>(), result.at("p50_us").get<double>());
    echo->signal(SIGTERM);
    expect_exit(*echo, 0);
}

TEST_F(ClusterBenchmarks, FailoverOutlastsAFrozenLeader) {
    const auto result = run({"bench", "failover", "--rounds", "1", "--overload", "1"});
    EXPECT_EQ(result["frozen_host_ms"].size(), 1U);
    EXPECT_GT(result["overload_commands_per_second"], 0);
}

TEST(LatencyChart, PlacesPointsOnLogarithmicAxesAndNamesOnlyMeasuredSystems) {
    const std::string svg = tools::bench::draw_latency_chart(
        {{.name = "Absent", .points = {}},
         {.name = "Measured", .points = {{1e3, 100, 1e4}, {1e4, 1e3, 1e4}, {1e5, 1e4, 1e4}}}});
    EXPECT_TRUE(svg.contains("points='80,360 340,202 600,44 '")) << svg;
    EXPECT_TRUE(svg.contains(">Measured<"));
    EXPECT_FALSE(svg.contains("Absent"));
}

TEST(RatioEstimate, IsTheGeometricMeanWithStudentsInterval) {
    // The logarithms to base 2 are 1, 1, 1, -1, -1, -1: their standard error is 1 / sqrt(5).
    const auto estimate = tools::bench::estimate_ratio(std::array{2.0, 2.0, 2.0, 0.5, 0.5, 0.5});
    EXPECT_NEAR(estimate.mean, 1, 1e-9);
    EXPECT_NEAR(estimate.high, 2.219, 0.01);  // 2 ^ (2.571 / sqrt(5))
    EXPECT_NEAR(estimate.low, 1 / 2.219, 0.01);
}

}  // namespace
}  // namespace tern::support
