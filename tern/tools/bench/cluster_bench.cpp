// tern bench cluster: three members beside three of upstream's.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <sstream>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/bench/bench_directory.hpp"
#include "tern/tools/bench/benches.hpp"
#include "tern/tools/bench/client_driver.hpp"
#include "tern/tools/bench/cluster_processes.hpp"
#include "tern/tools/bench/echo.hpp"
#include "tern/tools/bench/warm_memory.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/text.hpp"

namespace tern::tools::bench {
namespace {

struct ClusterBenchOptions {
    EchoOptions echo;
    int rounds = 3;
    double seconds = 2;
    std::int64_t commands = 300'000;
    int rate = 10'000;
    std::string only;
    std::string directory = "/var/tmp";
    bool syncs = false;
    bool is_alone = false;
    bool json = false;
};

/// One value a round.
struct ClusterFigures {
    std::vector<double> recovery_ms;
    std::vector<double> p50_us;
    std::vector<double> p99_us;
    std::vector<double> cpu_us;
    std::vector<double> resident_mib;
    std::vector<double> rate_p50_us;
    std::vector<double> rate_p99_us;
    std::vector<double> small_per_second;
    std::vector<double> small_cpu_us;
    std::vector<double> large_per_second;
    std::vector<double> large_cpu_us;
    std::vector<double> close_ms;
    std::vector<double> kill_ms;
};

struct ClusterRow {
    const char* part;  ///< for --only
    const char* name;
    std::vector<double> ClusterFigures::*values;
    const char* wanted;
    const char* wanted_with_sync = "";
};
constexpr std::array kClusterRows{
    ClusterRow{"echo", "round trip 32 B p50, us", &ClusterFigures::p50_us, "<= 0.3", "<= 0.4"},
    ClusterRow{"echo", "round trip 32 B p99, us", &ClusterFigures::p99_us, "<= 0.2", "<= 0.25"},
    ClusterRow{"echo", "CPU time of a round trip, us", &ClusterFigures::cpu_us, ""},
    ClusterRow{"echo", "resident memory, MiB", &ClusterFigures::resident_mib, "<= 0.2"},
    ClusterRow{"recovery", "start with a log, ms", &ClusterFigures::recovery_ms, "<= 0.33"},
    ClusterRow{"throughput", "32 B, messages/s", &ClusterFigures::small_per_second, ">= 5", ">= 5"},
    ClusterRow{"throughput", "32 B, CPU time of a message, us", &ClusterFigures::small_cpu_us, ""},
    ClusterRow{"throughput", "1 KiB, messages/s", &ClusterFigures::large_per_second, ">= 4",
               ">= 5"},
    ClusterRow{"throughput", "1 KiB, CPU time of a message, us", &ClusterFigures::large_cpu_us, ""},
    ClusterRow{"rate", "fixed rate 288 B p50, us", &ClusterFigures::rate_p50_us, ""},
    ClusterRow{"rate", "fixed rate 288 B p99, us", &ClusterFigures::rate_p99_us, "", "<= 0.25"},
    ClusterRow{"close", "leader closed, ms", &ClusterFigures::close_ms, "<= 50 ms"},
    ClusterRow{"kill", "leader killed, ms", &ClusterFigures::kill_ms, "<= 250 ms", "<= 250 ms"},
};

/// With `directory`, both kinds keep their data there, and sync and checksum it.
ClusterSetup cluster_setup(ClusterKind kind, const std::vector<std::string>& java,
                           const BenchDirectory* directory) {
    ClusterSetup setup{.kind = kind, .java = java};
    if (directory == nullptr) return setup;
    setup.settings = production_settings(1);
    setup.data_directory = directory->path();
    if (kind == ClusterKind::upstream) {
        setup.java.emplace_back("--add-opens=java.base/java.util.zip=ALL-UNNAMED");
        setup.settings.insert(setup.settings.end(),
                              {"aeron.archive.record.checksum=io.aeron.archive.checksum.Crc32c",
                               "aeron.archive.replay.checksum=io.aeron.archive.checksum.Crc32c"});
    }
    return setup;
}

/// One cluster, from its start to its end.
class ClusterRound {
  public:
    ClusterRound(ClusterKind kind, const std::vector<std::string>& java,
                 const ClusterBenchOptions& options, const platform::Platform& platform)
        : options_(options),
          clock_(platform.clock),
          directory_(options.syncs ? std::make_unique<BenchDirectory>(options.directory, platform)
                                   : nullptr),
          cluster_(cluster_setup(kind, java, directory_.get()), platform),
          driver_(cluster_.member(0).directory() + "/client", platform),
          client_(driver_.place(cluster_), platform) {}

    void measure(ClusterFigures& figures) {
        if (has("echo")) measure_echo(figures);  // first: the memory should be that of few messages
        if (has("recovery")) figures.recovery_ms.push_back(recover());
        if (has("throughput")) {
            measure_throughput(32, figures.small_per_second, figures.small_cpu_us);
            measure_throughput(1024, figures.large_per_second, figures.large_cpu_us);
        }
        if (has("rate")) measure_rate(figures);
        if (has("close")) figures.close_ms.push_back(close_leader());
        if (has("kill")) {
            figures.kill_ms.push_back(
                milliseconds_until_answer([](ScratchProcess& leader) { leader.kill(); }));
        }
        client_.close();
    }

  private:
    [[nodiscard]] bool has(std::string_view part) const {
        return options_.only.empty() || options_.only == part;
    }

    void measure_echo(ClusterFigures& figures) {
        auto echo = options_.echo;
        (void)client_.round_trips({.warm_up_messages = echo.warm_up_messages, .messages = 0});
        echo.warm_up_messages = 0;
        const auto cpu_ns = cluster_.cpu_time_ns();
        const auto round_trips = client_.round_trips(echo);
        figures.cpu_us.push_back(static_cast<double>(cluster_.cpu_time_ns() - cpu_ns) / 1e3 /
                                 static_cast<double>(echo.messages));
        figures.p50_us.push_back(static_cast<double>(percentile(round_trips, 0.5)) / 1e3);
        figures.p99_us.push_back(static_cast<double>(percentile(round_trips, 0.99)) / 1e3);
        figures.resident_mib.push_back(static_cast<double>(cluster_.resident_bytes()) /
                                       (1024 * 1024));
    }

    void measure_throughput(std::size_t length, std::vector<double>& per_second,
                            std::vector<double>& cpu_us) {
        const auto duration_ns = static_cast<std::int64_t>(options_.seconds * 1e9);
        const auto answered = client_.answered();
        const auto cpu_ns = cluster_.cpu_time_ns();
        per_second.push_back(client_.messages_per_second(length, duration_ns));
        cpu_us.push_back(static_cast<double>(cluster_.cpu_time_ns() - cpu_ns) / 1e3 /
                         static_cast<double>(client_.answered() - answered));
    }

    void measure_rate(ClusterFigures& figures) {
        constexpr std::size_t kLength = 288;
        const auto duration_ns = static_cast<std::int64_t>(options_.seconds * 1e9);
        (void)client_.latencies_at_rate(kLength, options_.rate, duration_ns);  // warm-up
        const auto latencies = client_.latencies_at_rate(kLength, options_.rate, duration_ns);
        figures.rate_p50_us.push_back(static_cast<double>(percentile(latencies, 0.5)) / 1e3);
        figures.rate_p99_us.push_back(static_cast<double>(percentile(latencies, 0.99)) / 1e3);
    }

    /// Of a follower that has its whole log, and no snapshot.
    double recover() {
        (void)client_.messages_per_second(32, INT64_MAX, options_.commands);
        const auto follower = (client_.leader() + 1) % ClusterProcesses::kSize;
        return restart(follower);
    }

    /// Returns how long the start took, ms.
    double restart(std::int32_t id) {
        const auto keep_session = [this] { client_.poll(); };
        cluster_.member(id).stop(keep_session);
        warm_memory(0);
        const auto begin_ns = clock_.nano_time();
        cluster_.start(id);
        cluster_.await_in_office(id, keep_session);
        return milliseconds_since(begin_ns);
    }

    double close_leader() {
        const auto leader = client_.leader();
        const double elapsed =
            milliseconds_until_answer([](ScratchProcess& process) { process.terminate(); });
        restart(leader);
        return elapsed;
    }

    template <typename End>
    double milliseconds_until_answer(End&& end) {
        ScratchProcess& leader = cluster_.member(client_.leader());
        const auto begin_ns = clock_.nano_time();
        end(leader);
        client_.await_new_leader();
        return milliseconds_since(begin_ns);
    }

    [[nodiscard]] double milliseconds_since(std::int64_t begin_ns) const {
        return static_cast<double>(clock_.nano_time() - begin_ns) / 1e6;
    }

    const ClusterBenchOptions& options_;
    platform::Clock& clock_;
    std::unique_ptr<BenchDirectory> directory_;
    ClusterProcesses cluster_;
    ClientDriver driver_;
    EchoClient client_;
};

using ClusterReport = std::array<ClusterFigures, 2>;  // of upstream, of ours

void print_cluster_table(const ClusterReport& report, bool syncs) {
    fmt::print("\n{:<34}{:>12}{:>12}{:>8}  {}\n", "median of rounds", "upstream", "tern", "ratio",
               "target");
    for (const ClusterRow& row : kClusterRows) {
        const auto& upstream = report[0].*row.values;
        const auto& own = report[1].*row.values;
        if (own.empty()) continue;
        const double value = median(own);
        if (upstream.empty()) {
            fmt::print("{:<34}{:>12}{:>12.1f}\n", row.name, "", value);
        } else {
            fmt::print("{:<34}{:>12.1f}{:>12.1f}{:>8.2f}  {}\n", row.name, median(upstream), value,
                       value / median(upstream), syncs ? row.wanted_with_sync : row.wanted);
        }
    }
}

void print_cluster_json(const ClusterReport& report) {
    nlohmann::ordered_json json;
    for (const auto kind : {ClusterKind::upstream, ClusterKind::tern}) {
        auto& figures = json[std::string(to_string(kind))];
        for (const ClusterRow& row : kClusterRows) {
            figures[row.name] = report[static_cast<std::size_t>(kind)].*row.values;
        }
    }
    fmt::print("{}\n", json.dump());
}

void measure_clusters(const ClusterBenchOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    std::vector<std::string> java;
    if (!options.is_alone) java = UpstreamFiles::from_environment(platform).java();
    ClusterReport report;
    for (int round = 0; round < options.rounds; ++round) {
        for (const auto kind : {ClusterKind::upstream, ClusterKind::tern}) {
            if (options.is_alone && kind == ClusterKind::upstream) continue;
            fmt::print(stderr, "round {} of {}: {}\n", round + 1, options.rounds, to_string(kind));
            ClusterRound(kind, java, options, platform)
                .measure(report[static_cast<std::size_t>(kind)]);
        }
    }
    if (options.json) return print_cluster_json(report);
    print_cluster_table(report, options.syncs);
}

}  // namespace

void add_cluster_bench(Command& bench) {
    auto options = std::make_shared<ClusterBenchOptions>();
    Command command = bench.add_command(
        "cluster",
        "Measure a three-member cluster's latency, throughput, failover, memory and recovery");
    command.add_option("--rounds", options->rounds, "Number of rounds; each restarts every member")
        .positive()
        .show_default();
    command.add_option("--only", options->only, "Run only this part; echo also measures memory")
        .one_of({"recovery", "echo", "throughput", "rate", "close", "kill"});
    command.add_option("--messages", options->echo.messages, "Round trips per round")
        .positive()
        .show_default();
    command
        .add_option("--warm-up", options->echo.warm_up_messages,
                    "Warm-up round trips, which are not measured")
        .not_negative()
        .show_default();
    command
        .add_option("--seconds", options->seconds,
                    "Duration of each throughput and fixed-rate measurement")
        .in_range(0.1, 600.0)
        .show_default();
    command
        .add_option("--commands", options->commands,
                    "Number of commands in the log that recovery replays, such as 10m")
        .as_count()
        .positive()
        .show_default();
    command.add_option("--rate", options->rate, "Messages per second at the fixed rate")
        .in_range(1, 1'000'000)
        .show_default();
    command.add_flag("--sync", options->syncs,
                     "Sync and checksum the log on disk, and use the default heartbeat timeout");
    command
        .add_option("--dir", options->directory,
                    "Parent directory for the members' data with --sync")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command.add_flag("--alone", options->is_alone,
                     "Measure only Tern, which does not need Aeron's jar");
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer("Example: ./dev bench cluster --rounds 1 --only echo");
    command.run([options] { measure_clusters(*options); });
}

}  // namespace tern::tools::bench
