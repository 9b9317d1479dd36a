// tern bench snapshot: how long clients wait for each kind of snapshot, and for a bare quorum.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <functional>
#include <future>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "lab/bench/bare_quorum.hpp"
#include "lab/bench/bench_directory.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/kv_load.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools::bench {
namespace {

struct SnapshotOptions {
    std::string directory = "/var/tmp";
    std::vector<std::string> settings;
    std::vector<std::string> only;
    std::int64_t state_bytes = 1'000'000'000;
    int rounds = 3;
    bool json = false;
};

class SnapshotBench {
  public:
    SnapshotBench(const SnapshotOptions& options, const std::string& mode,
                  const platform::Platform& platform)
        : platform_(platform),
          directory_(options.directory, platform),
          cluster_({.service = "kv",
                    .settings = settings(options, mode),
                    .data_directory = directory_.path()},
                   platform),
          load_(cluster_, kPutsPerSecond, platform) {
        fmt::print(stderr, "writing a state of {} bytes\n", options.state_bytes);
        load_.fill(options.state_bytes);
        // A snapshot that has begun in the meantime holds only a part of the state.
        snapshots_ = fewest_snapshots();
        await_next_snapshot();
        load_.take_longest_wait_ns();
    }

    /// Covers a whole cycle, so that the copies, their verification and the deletion of older data
    /// are included.
    double wait_in_cycle_ms() {
        await_next_snapshot();
        return take_wait_ms();
    }

    /// The schedule starts no snapshot so soon after the last one.
    double wait_on_all_ms() {
        ScratchProcess tool("cluster-tool", platform_);
        tool.start({"/proc/self/exe", "cluster-tool", cluster_.cluster_directory(load_.leader()),
                    "snapshot", fmt::format("-Daeron.cluster.tool.timeout={}s", kTimeoutSeconds)});
        await_next_snapshot();
        const double wait_ms = take_wait_ms();
        tool.await_end();
        return wait_ms;
    }

  private:
    static constexpr std::int64_t kTimeoutSeconds = 600;
    static constexpr std::int64_t kPutsPerSecond = 1000;

    static std::vector<std::string> settings(const SnapshotOptions& options,
                                             const std::string& mode) {
        auto all = production_settings(1);
        all.insert(all.end(),
                   {mode, "tern.cluster.scrub.rate=128m", "tern.cluster.snapshot.read.only=true",
                    "tern.cluster.snapshot.interval=3s", "tern.cluster.retention.snapshots=1"});
        all.insert(all.end(), options.settings.begin(), options.settings.end());
        return all;
    }

    double take_wait_ms() { return static_cast<double>(load_.take_longest_wait_ns()) / 1e6; }

    void await_next_snapshot() {
        await("every member to have the snapshot",
              [&] { return fewest_snapshots() > snapshots_ && is_everybody_following(); });
        snapshots_ = fewest_snapshots();
    }

    /// The member that took the snapshot may first have to catch up.
    bool is_everybody_following() {
        const auto commit = [&](std::int32_t id) {
            return cluster_.counter(id, memory::counter_type::kClusterCommitPosition).value_or(0);
        };
        const auto [least, most] = std::minmax({commit(0), commit(1), commit(2)});
        return most - least < kMaxLagBytes &&
               count_members(memory::counter_type::kConsensusModuleState,
                             cluster::ModuleState::active) == ClusterProcesses::kSize &&
               count_members(memory::counter_type::kClusterElectionState,
                             cluster::ElectionState::closed) == ClusterProcesses::kSize;
    }
    static constexpr std::int64_t kMaxLagBytes = 4096;

    std::int64_t fewest_snapshots() {
        std::int64_t fewest = INT64_MAX;
        for (std::int32_t id = 0; id < ClusterProcesses::kSize; ++id) {
            fewest = std::min(
                fewest,
                cluster_.counter(id, memory::counter_type::kClusterSnapshotCount).value_or(0));
        }
        return fewest;
    }

    int count_members(std::int32_t counter_type, auto value) {
        int count = 0;
        for (std::int32_t id = 0; id < ClusterProcesses::kSize; ++id) {
            if (cluster_.counter(id, counter_type) == static_cast<std::int64_t>(value)) ++count;
        }
        return count;
    }

    /// Keeps up the load.
    void await(const char* what, const std::function<bool()>& condition) {
        std::int64_t check_ns = 0;
        const auto step = [&] {
            load_.step();
            if (platform_.clock.nano_time() < check_ns) return false;
            check_ns = platform_.clock.nano_time() + 10 * kNanosPerMilli;
            return condition();
        };
        cluster_.member(load_.leader()).await(step, what, kTimeoutSeconds);
    }

    platform::Platform platform_;
    BenchDirectory directory_;
    ClusterProcesses cluster_;
    KvLoad load_;
    std::int64_t snapshots_ = 0;  // that every member has
};

struct SnapshotRow {
    const char* key;
    const char* name;
    const char* mode;  // the setting that selects it; empty for the bare quorum
    double (SnapshotBench::*measure)();
    double (*measure_bare)(const SnapshotOptions&, const platform::Platform&) = nullptr;
    std::vector<double> values{};
};

/// The bare quorum has no snapshots. It runs for about as long as the members take to write theirs.
double longest_bare_wait_ms(const SnapshotOptions& options, const platform::Platform& platform) {
    constexpr std::int64_t kNanosPerByte = 4;
    const BenchDirectory directory(options.directory, platform);
    const auto duration_ns = std::max(kNanosPerByte * options.state_bytes, 100 * kNanosPerMilli);
    const auto waits =
        start_bare_quorum(directory, platform)->latencies_at_rate(32, 1000, duration_ns);
    return static_cast<double>(waits.back()) / 1e6;
}

/// Meanwhile, two threads write and sync as many bytes as the followers' snapshots have.
double longest_bare_wait_beside_writes_ms(const SnapshotOptions& options,
                                          const platform::Platform& platform) {
    const BenchDirectory directory(options.directory, platform);
    const auto quorum = start_bare_quorum(directory, platform);
    const std::vector<std::byte> block(std::size_t{1} << 20, std::byte{1});
    const auto write = [&](const char* name) {
        const auto file = platform.storage.create(directory.file(name), {});
        for (std::int64_t at = 0; at < options.state_bytes; at += std::ssize(block)) {
            file->write_at(at, block);
            file->sync(false);
        }
    };
    std::array writers{std::async(std::launch::async, write, "first"),
                       std::async(std::launch::async, write, "second")};
    std::int64_t longest_ns = 0;
    for (auto& writer : writers) {
        do {
            longest_ns = std::max(longest_ns,
                                  quorum->latencies_at_rate(32, 1000, 100 * kNanosPerMilli).back());
        } while (writer.wait_for(std::chrono::seconds(0)) != std::future_status::ready);
        writer.get();
    }
    return static_cast<double>(longest_ns) / 1e6;
}

std::vector<SnapshotRow> chosen_snapshot_rows(const SnapshotOptions& options) {
    constexpr const char* kOnOne = "tern.cluster.snapshot.on.follower=true";
    std::vector<SnapshotRow> rows{
        {"bare_quorum_ms", "the bare quorum", "", nullptr, longest_bare_wait_ms},
        {"bare_writing_ms", "the bare quorum beside writes", "", nullptr,
         longest_bare_wait_beside_writes_ms},
        {"in_background_ms", "a snapshot on all followers",
         "tern.cluster.snapshot.background.length=1", &SnapshotBench::wait_in_cycle_ms},
        {"on_follower_ms", "a snapshot on one follower", kOnOne, &SnapshotBench::wait_in_cycle_ms},
        {"on_all_ms", "a snapshot on all members", kOnOne, &SnapshotBench::wait_on_all_ms}};
    for (const auto& key : options.only) {
        if (std::ranges::count(rows, key, [](const auto& row) { return std::string(row.key); }) ==
            0)
            throw ConfigurationError(
                fmt::format("--only {}: there is no such row; --help lists them", key));
    }
    std::erase_if(rows, [&](const SnapshotRow& row) {
        return !options.only.empty() && std::ranges::count(options.only, std::string(row.key)) == 0;
    });
    return rows;
}

void measure_snapshots(const SnapshotOptions& options) {
    if (options.state_bytes > KvLoad::kMaxStateBytes) {
        throw ConfigurationError(fmt::format("--state is too large: the kv service holds {} bytes",
                                             KvLoad::kMaxStateBytes));
    }
    const auto platform = platform::posix::make_platform();
    auto rows = chosen_snapshot_rows(options);
    std::optional<SnapshotBench> bench;
    std::string_view mode;
    for (auto& row : rows) {
        if (std::exchange(mode, row.mode) != row.mode) bench.emplace(options, row.mode, platform);
        for (int round = 1; round <= options.rounds; ++round) {
            row.values.push_back(bench ? (*bench.*row.measure)()
                                       : row.measure_bare(options, platform));
            fmt::print(stderr, "{}, round {} of {}: {:.1f} ms\n", row.name, round, options.rounds,
                       row.values.back());
        }
    }
    if (options.json) {
        nlohmann::ordered_json json;
        for (const auto& row : rows) json[row.key] = row.values;
        return fmt::print("{}\n", json.dump());
    }
    fmt::print("\n{:<36}{:>10}{:>10}{:>10}\n", "longest client wait, ms", "median", "lowest",
               "highest");
    for (const auto& row : rows) {
        fmt::print("{:<36}{:>10.1f}{:>10.1f}{:>10.1f}\n", row.name, median(row.values),
                   std::ranges::min(row.values), std::ranges::max(row.values));
    }
}

}  // namespace

void add_snapshot_bench(Command& bench) {
    auto options = std::make_shared<SnapshotOptions>();
    Command command = bench.add_command("snapshot", "Measure how long clients wait for a snapshot");
    command.add_option("--state", options->state_bytes, "Size of the state in bytes, such as 100m")
        .as_count()
        .positive()
        .show_default();
    command.add_option("--dir", options->directory, "Parent directory for the members' data")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command.add_option("-D", options->settings, "A setting for all members, as NAME=VALUE")
        .value_name("NAME=VALUE");
    command.add_option("--rounds", options->rounds, "Number of snapshots of each kind")
        .positive()
        .show_default();
    command.add_option("--only", options->only,
                       "Measure this row: bare_quorum_ms, bare_writing_ms, in_background_ms, "
                       "on_follower_ms or on_all_ms");
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer(
        "The members run at sync level 1, and need about twenty times the state's size on disk.\n\n"
        "Example: ./dev bench snapshot --dir /data");
    command.run([options] { measure_snapshots(*options); });
}

}  // namespace tern::tools::bench
