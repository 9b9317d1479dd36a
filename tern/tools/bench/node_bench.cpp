// tern bench node: a node of one member beside upstream's.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "tern/base/duration.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/bench/benches.hpp"
#include "tern/tools/bench/echo.hpp"
#include "tern/tools/bench/node_process.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools::bench {
namespace {

constexpr std::array kNodeKinds{NodeKind::upstream_shared, NodeKind::tern_shared,
                                NodeKind::tern_single};

struct NodeBenchOptions {
    EchoOptions echo;
    int rounds = 5;
    bool json = false;
};

/// One value a round.
struct NodeFigures {
    std::vector<double> p50_us;
    std::vector<double> p99_us;
    std::vector<double> start_ms;
    std::vector<double> resident_mib;
};

void measure_round(NodeKind kind, const UpstreamFiles& upstream, const NodeBenchOptions& options,
                   platform::Platform platform, NodeFigures& figures) {
    NodeProcess node(kind, upstream, platform);
    EchoClient client(
        {.aeron_directory = node.aeron_directory(), .ingress_endpoints = node.ingress_endpoints()},
        platform);
    const auto round_trips = client.round_trips(options.echo);
    client.close();
    figures.p50_us.push_back(static_cast<double>(percentile(round_trips, 0.5)) / 1e3);
    figures.p99_us.push_back(static_cast<double>(percentile(round_trips, 0.99)) / 1e3);
    figures.start_ms.push_back(static_cast<double>(node.start_to_leader_ns()) / 1e6);
    figures.resident_mib.push_back(static_cast<double>(node.resident_bytes()) / (1024 * 1024));
    node.stop();
}

struct NodeRow {
    const char* name;
    std::vector<double> NodeFigures::*values;
};
constexpr std::array kNodeRows{NodeRow{"echo round trip p50, us", &NodeFigures::p50_us},
                               NodeRow{"echo round trip p99, us", &NodeFigures::p99_us},
                               NodeRow{"start to leader, ms", &NodeFigures::start_ms},
                               NodeRow{"resident memory, MiB", &NodeFigures::resident_mib}};

void print_node_table(const std::array<NodeFigures, kNodeKinds.size()>& figures) {
    fmt::print("\n{:<26}{:>18}{:>18}{:>8}{:>18}{:>8}\n", "median of rounds",
               to_string(kNodeKinds[0]), to_string(kNodeKinds[1]), "ratio",
               to_string(kNodeKinds[2]), "ratio");
    for (const NodeRow& row : kNodeRows) {
        const double upstream = median(figures[0].*row.values);
        const double shared = median(figures[1].*row.values);
        const double single = median(figures[2].*row.values);
        fmt::print("{:<26}{:>18.1f}{:>18.1f}{:>8.2f}{:>18.1f}{:>8.2f}\n", row.name, upstream,
                   shared, shared / upstream, single, single / upstream);
    }
}

void print_node_json(const std::array<NodeFigures, kNodeKinds.size()>& figures) {
    nlohmann::ordered_json report;
    for (std::size_t i = 0; i < kNodeKinds.size(); ++i) {
        auto& node = report[std::string(to_string(kNodeKinds[i]))];
        for (const NodeRow& row : kNodeRows) node[row.name] = figures[i].*row.values;
    }
    fmt::print("{}\n", report.dump());
}

void run(const NodeBenchOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    const auto upstream = UpstreamFiles::from_environment(platform);
    std::array<NodeFigures, kNodeKinds.size()> figures;
    for (int round = 0; round < options.rounds; ++round) {
        for (std::size_t i = 0; i < kNodeKinds.size(); ++i) {
            fmt::print(stderr, "round {} of {}: {}\n", round + 1, options.rounds,
                       to_string(kNodeKinds[i]));
            measure_round(kNodeKinds[i], upstream, options, platform, figures[i]);
        }
    }
    (options.json ? print_node_json : print_node_table)(figures);
}

}  // namespace

void add_node_bench(Command& bench) {
    auto options = std::make_shared<NodeBenchOptions>();
    Command command = bench.add_command(
        "node", "Measure a single-member cluster's latency, startup time and memory");
    command.add_option("--rounds", options->rounds, "Number of rounds; each restarts every node")
        .positive()
        .show_default();
    command.add_option("--messages", options->echo.messages, "Round trips per round")
        .positive()
        .show_default();
    command
        .add_option("--warm-up", options->echo.warm_up_messages,
                    "Warm-up round trips, which are not measured")
        .not_negative()
        .show_default();
    command.add_option("--length", options->echo.message_length, "Message length in bytes")
        .in_range(8, 1024)
        .show_default();
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer("Example: ./dev bench node --rounds 3 --messages 10000");
    command.run([options] { run(*options); });
}

}  // namespace tern::tools::bench
