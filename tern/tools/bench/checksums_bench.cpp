// tern bench checksums: a cluster with default checksums beside one without.
//
// Both clusters run at once and are loaded in turn, so that the two halves of a pair meet the same
// noise. Pairs from the same processes share their leader and memory layout and are therefore not
// independent. The confidence interval comes from the rounds, each of which starts new processes.

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <vector>

#include "tern/archive/checksum_file.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/bench/bench_directory.hpp"
#include "tern/tools/bench/benches.hpp"
#include "tern/tools/bench/client_driver.hpp"
#include "tern/tools/bench/ratio_estimate.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools::bench {
namespace {

struct ChecksumsOptions {
    std::string directory = "/var/tmp";
    std::string only;
    std::string baseline;
    int rounds = 12;
    int pairs = 8;
    double seconds = 0.2;
    std::int64_t warm_up_messages = 200'000;  ///< enough to touch every page of the log's terms
    bool json = false;
};

/// One quantity, with a geometric mean for each round.
struct PairedValues {
    std::vector<double> with;
    std::vector<double> without;

    [[nodiscard]] RatioEstimate ratio() const {
        std::vector<double> ratios(with.size());
        for (std::size_t i = 0; i < with.size(); ++i) ratios[i] = with[i] / without[i];
        return estimate_ratio(ratios);
    }
};

struct ChecksumsCase {
    int sync_level = 0;
    std::size_t message_length = 0;
    PairedValues per_second{};
    PairedValues cpu_us{};
};

/// One of the two clusters of a round, with its client.
class ChecksumsSide {
  public:
    ChecksumsSide(bool has_checksums, int sync_level, const std::string& parent,
                  const std::string& baseline, const platform::Platform& platform)
        : platform_(platform),
          directory_(parent, platform),
          cluster_(setup(has_checksums, sync_level, baseline), platform) {
        // The default is part of what is measured, so it is checked and not set.
        const auto file =
            platform::join_path(cluster_.archive_directory(0), archive::kChecksumFileName);
        if (platform.storage.exists(file) != has_checksums) {
            throw Error(fmt::format(
                "the cluster should run {} checksums, but does not; remove the checksum settings "
                "from the environment{}",
                has_checksums ? "with" : "without",
                baseline.empty() ? ""
                                 : ", and give --baseline a program without default checksums"));
        }
    }

    void connect() {
        driver_ =
            std::make_unique<ClientDriver>(cluster_.member(0).directory() + "/client", platform_);
        client_ = std::make_unique<EchoClient>(driver_->place(cluster_), platform_);
    }

    /// `other` keeps its session meanwhile.
    void warm_up(ChecksumsSide& other, std::int64_t messages, std::int64_t slice_ns) {
        while (client_->answered() < messages) {
            client_->messages_per_second(1024, slice_ns);
            other.client_->poll();
        }
    }

    void measure(std::size_t message_length, std::int64_t slice_ns) {
        const auto answered = client_->answered();
        const auto cpu_ns = cluster_.cpu_time_ns();
        per_second_.push_back(client_->messages_per_second(message_length, slice_ns));
        cpu_us_.push_back(static_cast<double>(cluster_.cpu_time_ns() - cpu_ns) / 1e3 /
                          static_cast<double>(client_->answered() - answered));
    }

    /// Appends the means of the measurements since the last call.
    void report(std::vector<double>& per_second, std::vector<double>& cpu_us) {
        per_second.push_back(geometric_mean(per_second_));
        cpu_us.push_back(geometric_mean(cpu_us_));
        per_second_.clear();
        cpu_us_.clear();
    }

  private:
    [[nodiscard]] ClusterSetup setup(bool has_checksums, int sync_level,
                                     const std::string& baseline) const {
        ClusterSetup setup{.settings = production_settings(sync_level),
                           .data_directory = directory_.path()};
        if (has_checksums) return setup;
        if (baseline.empty()) {
            setup.settings.emplace_back("tern.archive.frame.checksums=false");
        } else {
            setup.program = baseline;  // An earlier release would refuse the setting.
        }
        return setup;
    }

    platform::Platform platform_;
    BenchDirectory directory_;
    ClusterProcesses cluster_;
    std::unique_ptr<ClientDriver> driver_;
    std::unique_ptr<EchoClient> client_;
    std::vector<double> per_second_;
    std::vector<double> cpu_us_;
};

/// Adds one round to the cases, which have the same sync level.
void measure_checksums_round(const ChecksumsOptions& options, int round,
                             std::span<ChecksumsCase> cases, const platform::Platform& platform) {
    const int sync_level = cases.front().sync_level;
    const std::string parent = sync_level == 0 ? "/dev/shm" : options.directory;
    const auto slice_ns = static_cast<std::int64_t>(options.seconds * 1e9);
    // The clusters take turns at being started, warmed up and measured first.
    const bool is_with_first = round % 2 == 0;
    ChecksumsSide first(is_with_first, sync_level, parent, options.baseline, platform);
    ChecksumsSide second(!is_with_first, sync_level, parent, options.baseline, platform);
    first.connect();
    second.connect();
    first.warm_up(second, options.warm_up_messages, slice_ns);
    second.warm_up(first, options.warm_up_messages, slice_ns);
    for (ChecksumsCase& each : cases) {
        for (int pair = 0; pair < options.pairs; ++pair) {
            (pair % 2 == 0 ? first : second).measure(each.message_length, slice_ns);
            (pair % 2 == 0 ? second : first).measure(each.message_length, slice_ns);
        }
        (is_with_first ? first : second).report(each.per_second.with, each.cpu_us.with);
        (is_with_first ? second : first).report(each.per_second.without, each.cpu_us.without);
        fmt::print(stderr,
                   "round {} of {}: sync level {}, {} B: {:.0f} messages/s with checksums, {:.0f} "
                   "without\n",
                   round + 1, options.rounds, sync_level, each.message_length,
                   each.per_second.with.back(), each.per_second.without.back());
    }
}

void print_checksums_table(const std::vector<ChecksumsCase>& cases) {
    fmt::print("\n{:<44}{:>12}{:>12}{:>8}  {:<16}{}\n", "geometric mean of rounds", "without",
               "with", "ratio", "95 % interval", "target");
    for (const ChecksumsCase& each : cases) {
        const auto print = [&](const char* name, const PairedValues& values, const char* target) {
            const auto ratio = values.ratio();
            fmt::print(
                "{:<44}{:>12.2f}{:>12.2f}{:>8.3f}  {:.3f} to {:.3f}{}\n",
                fmt::format("sync level {}, {} B, {}", each.sync_level, each.message_length, name),
                geometric_mean(values.without), geometric_mean(values.with), ratio.mean, ratio.low,
                ratio.high, target);
        };
        print("messages/s", each.per_second, "  >= 0.95");
        print("CPU us per message", each.cpu_us, "");
    }
}

void print_checksums_json(const std::vector<ChecksumsCase>& cases) {
    const auto to_json = [](const PairedValues& values) {
        const auto ratio = values.ratio();
        return nlohmann::ordered_json{{"with", values.with},
                                      {"without", values.without},
                                      {"ratio", ratio.mean},
                                      {"ratio_low", ratio.low},
                                      {"ratio_high", ratio.high}};
    };
    nlohmann::ordered_json json;
    for (const ChecksumsCase& each : cases) {
        json["cases"].push_back({{"sync_level", each.sync_level},
                                 {"message_bytes", each.message_length},
                                 {"messages_per_second", to_json(each.per_second)},
                                 {"cpu_us_per_message", to_json(each.cpu_us)}});
    }
    fmt::print("{}\n", json.dump());
}

void measure_checksums(const ChecksumsOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    std::vector<ChecksumsCase> cases;
    for (const int sync_level : {1, 0}) {
        if (options.only == (sync_level == 0 ? "synced" : "unsynced")) continue;
        std::array<ChecksumsCase, 2> lengths{{{.sync_level = sync_level, .message_length = 32},
                                              {.sync_level = sync_level, .message_length = 1024}}};
        for (int round = 0; round < options.rounds; ++round) {
            measure_checksums_round(options, round, lengths, platform);
        }
        cases.insert(cases.end(), lengths.begin(), lengths.end());
    }
    (options.json ? print_checksums_json : print_checksums_table)(cases);
}

}  // namespace

void add_checksums_bench(Command& bench) {
    auto options = std::make_shared<ChecksumsOptions>();
    Command command = bench.add_command(
        "checksums", "Measure what the default checksums cost a three-member cluster");
    command
        .add_option("--dir", options->directory,
                    "Parent directory for the members' data at sync level 1")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command
        .add_option("--only", options->only,
                    "Measure only at sync level 1 in --dir, or at level 0 in /dev/shm")
        .one_of({"synced", "unsynced"});
    command.add_option("--rounds", options->rounds, "Number of rounds; each starts new clusters")
        .in_range(2, 1000)
        .show_default();
    command
        .add_option("--pairs", options->pairs,
                    "Pairs of measurements for each round and message length")
        .in_range(1, 100)
        .show_default();
    command.add_option("--seconds", options->seconds, "Duration of each measurement")
        .in_range(0.05, 1.0)
        .show_default();
    command
        .add_option("--warm-up", options->warm_up_messages,
                    "Warm-up messages of 1 KiB, which are not measured")
        .not_negative()
        .show_default();
    command.add_option(
        "--baseline", options->baseline,
        "Compare with this tern program, such as a release without default checksums");
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer("Example: ./dev bench checksums --dir /data --only synced");
    command.run([options] { measure_checksums(*options); });
}

}  // namespace tern::tools::bench
