// tern bench calls: what a release or a setting costs exactly-once calls. Two clusters run at the
// same time and are loaded in short turns, so that a noisy machine affects both alike.

#include <fmt/format.h>

#include <array>
#include <memory>
#include <nlohmann/json.hpp>

#include "lab/bench/benches.hpp"
#include "lab/bench/calls_client.hpp"
#include "lab/bench/default_cluster.hpp"
#include "lab/bench/load_round.hpp"
#include "lab/bench/ratio_estimate.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::tools::bench {
namespace {

struct CallsBenchOptions {
    std::string baseline = "/proc/self/exe";
    std::vector<std::string> settings;
    std::string directory = "/var/tmp";
    int rounds = 10;
    int pairs = 10;
    double seconds = 0.1;
    bool json = false;
};

struct CallsRow {
    const char* name;
    std::vector<double> ClusterFigures::*figure;
    std::array<std::vector<double>, 2> rounds{};  // the baseline's means, and this program's
};

class CallsSide {
  public:
    CallsSide(bool is_baseline, const CallsBenchOptions& options, platform::Clock& clock)
        : cluster_({"bench", "echo-member"}, options.directory,
                   is_baseline ? std::vector<std::string>() : options.settings, {},
                   is_baseline ? options.baseline : "/proc/self/exe"),
          client_(cluster_.context(), clock),
          turn_ns_(static_cast<std::int64_t>(options.seconds * 1e9)) {
        client_.set_bytes_in_flight(INT32_MAX);  // The client's own window is the limit.
    }

    /// `is_saturated` selects throughput instead of single round trips.
    void take_turn(bool is_saturated, ClusterFigures& figures) {
        constexpr int kRoundTrips = 200;
        LoadRound load(
            client_, [this] { return cluster_.cpu_time_ns(); }, turn_ns_, figures);
        if (is_saturated) return load.measure_throughput();
        load.measure_round_trips({.warm_up_messages = kRoundTrips / 10, .messages = kRoundTrips});
        load.measure_rate(1000);
    }

  private:
    DefaultCluster cluster_;
    CallsClient client_;
    std::int64_t turn_ns_;
};

/// The two sides take turns at being started and measured first.
std::array<ClusterFigures, 2> measure_calls_round(const CallsBenchOptions& options, int round,
                                                  platform::Clock& clock) {
    const auto side_at = [](int turn) { return static_cast<std::size_t>(turn % 2); };
    std::array<std::optional<CallsSide>, 2> sides;
    for (const int turn : {round, round + 1})
        sides.at(side_at(turn)).emplace(side_at(turn) == 0, options, clock);
    std::array<ClusterFigures, 2> figures;
    for (const bool is_saturated : {false, true}) {
        ClusterFigures warm_up;
        for (auto& side : sides) side->take_turn(is_saturated, warm_up);
        for (int pair = 0; pair < options.pairs; ++pair) {
            for (const int turn : {round + pair, round + pair + 1})
                sides.at(side_at(turn))->take_turn(is_saturated, figures.at(side_at(turn)));
        }
    }
    return figures;
}

void print_calls_rows(const std::vector<CallsRow>& rows, bool is_json) {
    nlohmann::ordered_json json;
    if (!is_json) {
        fmt::print("\n{:<40}{:>12}{:>12}{:>8}  95 % interval\n", "geometric mean of rounds",
                   "baseline", "this", "ratio");
    }
    for (const CallsRow& row : rows) {
        const auto& [baseline, own] = row.rounds;
        std::vector<double> ratios = own;
        for (std::size_t i = 0; i < ratios.size(); ++i) ratios[i] /= baseline[i];
        const auto [mean, low, high] = estimate_ratio(ratios);
        json[row.name] = {{"baseline", baseline},
                          {"this", own},
                          {"ratio", mean},
                          {"ratio_low", low},
                          {"ratio_high", high}};
        if (is_json) continue;
        fmt::print("{:<40}{:>12.2f}{:>12.2f}{:>8.3f}  {:.3f} to {:.3f}\n", row.name,
                   geometric_mean(baseline), geometric_mean(own), mean, low, high);
    }
    if (is_json) fmt::print("{}\n", json.dump());
}

void compare_calls(const CallsBenchOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    std::vector<CallsRow> rows{
        {"round trip 32 B p50, us", &ClusterFigures::p50_us},
        {"round trip 32 B p99, us", &ClusterFigures::p99_us},
        {"CPU time of a round trip, us", &ClusterFigures::cpu_us},
        {"1,000 calls/s, CPU time of a call, us", &ClusterFigures::rate_cpu_us},
        {"32 B, calls/s", &ClusterFigures::small_per_second},
        {"32 B, CPU time of a call, us", &ClusterFigures::small_cpu_us},
        {"1 KiB, calls/s", &ClusterFigures::large_per_second},
        {"1 KiB, CPU time of a call, us", &ClusterFigures::large_cpu_us}};
    for (int round = 0; round < options.rounds; ++round) {
        fmt::print(stderr, "round {} of {}\n", round + 1, options.rounds);
        const auto figures = measure_calls_round(options, round, platform.clock);
        for (CallsRow& row : rows) {
            for (std::size_t side = 0; side < figures.size(); ++side)
                row.rounds.at(side).push_back(geometric_mean(figures.at(side).*row.figure));
        }
    }
    print_calls_rows(rows, options.json);
}

}  // namespace

void add_calls_bench(Command& bench) {
    auto options = std::make_shared<CallsBenchOptions>();
    Command command = bench.add_command(
        "calls", "Measure what a release or a setting costs the calls to a three-member cluster");
    command.add_option("--baseline", options->baseline,
                       "Compare with the members of this tern program");
    command
        .add_option("-D", options->settings,
                    "Set one property in the members, but not in the baseline's; may be repeated")
        .value_name("NAME=VALUE")
        .one_at_a_time();
    command.add_option("--dir", options->directory, "Parent directory for the members' data")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command.add_option("--rounds", options->rounds, "Number of rounds; each starts new clusters")
        .in_range(2, 1000)
        .show_default();
    command.add_option("--pairs", options->pairs, "Pairs of measurements in each round")
        .in_range(1, 100)
        .show_default();
    command.add_option("--seconds", options->seconds, "Duration of each throughput measurement")
        .in_range(0.05, 1.0)
        .show_default();
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer("Example: ./dev bench calls");
    command.run([options] { compare_calls(*options); });
}

}  // namespace tern::tools::bench
