// tern bench join: an empty member joins a loaded cluster. The baseline is a plain replication of
// the snapshot between two archives, plus the time in which a restarted member loads it.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "lab/bench/archive_process.hpp"
#include "lab/bench/bench_directory.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/kv_load.hpp"
#include "tern/archive/client/archive_client.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/wire/archive_schema.hpp"

namespace tern::tools::bench {
namespace {

struct JoinOptions {
    std::string directory = "/var/tmp";
    std::string joiner_directory;
    std::vector<std::string> settings;
    std::int64_t state_bytes = 1'000'000'000;
    int rate = 1000;
    int rounds = 3;
    bool json = false;
};

/// One value for each round.
struct JoinFigures {
    std::vector<double> join_ms;
    std::vector<double> copy_ms;
    std::vector<double> load_ms;
    std::vector<double> ratio;
    std::vector<double> join_wait_ms;
    std::vector<double> quiet_wait_ms;
    std::vector<double> copy_wait_ms;
};

struct JoinRow {
    const char* key;
    const char* name;
    std::vector<double> JoinFigures::*values;
    const char* target;
};
constexpr std::array kJoinRows{
    JoinRow{"join_ms", "join, ms", &JoinFigures::join_ms, ""},
    JoinRow{"copy_ms", "plain copy of the snapshot, ms", &JoinFigures::copy_ms, ""},
    JoinRow{"load_ms", "load of the snapshot at a restart, ms", &JoinFigures::load_ms, ""},
    JoinRow{"ratio", "join / (copy + load)", &JoinFigures::ratio, "  <= 2"},
    JoinRow{"longest_wait_in_join_ms", "longest client wait during the join, ms",
            &JoinFigures::join_wait_ms, "  <= 100"},
    JoinRow{"longest_wait_without_join_ms", "longest client wait without a join, ms",
            &JoinFigures::quiet_wait_ms, ""},
    JoinRow{"longest_wait_in_copy_ms", "longest client wait during the plain copy, ms",
            &JoinFigures::copy_wait_ms, ""},
};

class JoinBench {
  public:
    JoinBench(const JoinOptions& options, const platform::Platform& platform)
        : options_(options),
          platform_(platform),
          directory_(options.directory, platform),
          joiner_directory_(
              options.joiner_directory.empty() ? options.directory : options.joiner_directory,
              platform),
          cluster_({.service = "kv", .settings = settings(), .data_directory = directory_.path()},
                   platform) {
        fmt::print(stderr, "writing a state of {} bytes\n", options.state_bytes);
        leader_ = fill();
        joiner_ = (leader_ + 1) % ClusterProcesses::kSize;
        fmt::print(stderr, "taking a snapshot\n");
        take_snapshot();
        load_ = std::make_unique<KvLoad>(cluster_, options.rate, platform);
        stop_and_wipe_joiner();
        cluster_.set_data_directory(joiner_, joiner_directory_.file("member"));
    }

    void measure_round(int round, JoinFigures& figures) {
        const auto note = [&](std::vector<double> JoinFigures::*values, double value) {
            fmt::print(stderr, "round {} of {}: {}: {:.2f}\n", round + 1, options_.rounds,
                       std::ranges::find(kJoinRows, values, &JoinRow::values)->name, value);
            (figures.*values).push_back(value);
        };
        const auto note_ms = [&](std::vector<double> JoinFigures::*values, std::int64_t ns) {
            note(values, static_cast<double>(ns) / 1e6);
        };
        const Period joined = join();
        note_ms(&JoinFigures::join_ms, joined.duration_ns);
        note_ms(&JoinFigures::join_wait_ms, joined.longest_wait_ns);
        settle();
        pass(joined.duration_ns);
        note_ms(&JoinFigures::quiet_wait_ms, load_->take_longest_wait_ns());
        const std::int64_t load_ns = restart();
        note_ms(&JoinFigures::load_ms, load_ns);
        stop_and_wipe_joiner();
        const Period copied = copy();
        note_ms(&JoinFigures::copy_ms, copied.duration_ns);
        note_ms(&JoinFigures::copy_wait_ms, copied.longest_wait_ns);
        note(&JoinFigures::ratio, static_cast<double>(joined.duration_ns) /
                                      static_cast<double>(copied.duration_ns + load_ns));
    }

  private:
    static constexpr std::int64_t kTimeoutSeconds = 600;

    struct Period {
        std::int64_t duration_ns;
        std::int64_t longest_wait_ns;
    };
    Period end_period(std::int64_t begin_ns) {
        return {now_ns() - begin_ns, load_->take_longest_wait_ns()};
    }

    [[nodiscard]] std::vector<std::string> settings() const {
        auto all = production_settings(1);
        all.insert(all.end(), options_.settings.begin(), options_.settings.end());
        return all;
    }

    /// Returns the leader.
    std::int32_t fill() {
        KvLoad load(cluster_, options_.rate, platform_);
        load.fill(options_.state_bytes);
        return load.leader();
    }

    /// Also waits until the members have read the snapshot back, which would disturb a round.
    void take_snapshot() {
        ScratchProcess tool("cluster-tool", platform_);
        tool.start({"/proc/self/exe", "cluster-tool", cluster_.cluster_directory(leader_),
                    "snapshot", fmt::format("-Daeron.cluster.tool.timeout={}s", kTimeoutSeconds)});
        for (std::int32_t id = 0; id < ClusterProcesses::kSize; ++id) {
            await(id, "its snapshot", [&] {
                return is(id, cluster::kSnapshotComparisonTypeId, cluster::ComparisonResult::equal);
            });
        }
        tool.await_end();
    }

    Period join() {
        settle();
        const std::int64_t begin_ns = now_ns();
        cluster_.start(joiner_);
        await(joiner_, "it to become a voter", [&] { return is_joiner_serving(); });
        const Period period = end_period(begin_ns);
        if (snapshot_of(joiner_).log_position != snapshot_of(leader_).log_position ||
            !is(joiner_, memory::counter_type::kClusterSnapshotCount, 0)) {
            throw Error("the member joined by replaying the log, and did not install the snapshot");
        }
        return period;
    }

    /// Returns the time until the service has its snapshot, without the election and the replay.
    std::int64_t restart() {
        cluster_.member(joiner_).stop([&] { load_->step(); });
        settle();
        const std::int64_t begin_ns = now_ns();
        cluster_.start(joiner_);
        await(joiner_, "it to load its snapshot", [&] { return has_joiner_loaded(); });
        const std::int64_t duration_ns = now_ns() - begin_ns;
        await(joiner_, "it to follow the leader", [&] { return is_joiner_serving(); });
        return duration_ns;
    }

    /// Replicates the other follower's snapshot into an archive on the joiner's file system.
    Period copy() {
        const std::int32_t source = ClusterProcesses::kSize - leader_ - joiner_;
        const BenchDirectory directory(joiner_directory_.path(), platform_);
        auto archive_settings = settings();
        archive_settings.insert(archive_settings.begin(), "tern.archive.frame.checksums=true");
        archive_settings.insert(archive_settings.begin(), {"aeron.threading.mode=SHARED",
                                                           "aeron.archive.threading.mode=SHARED"});
        const ArchiveProcess process(DriverKind::tern, directory.path(), archive_settings, {},
                                     platform_);
        bool has_ended = false;
        std::int64_t copied_bytes = 0;
        archive::ArchiveClientContext context;
        context.aeron_directory = process.aeron_directory();
        context.on_signal = [&](const archive::RecordingSignal& signal) {
            using Signal = wire::archive::RecordingSignal;
            const auto kind = static_cast<Signal>(signal.signal);
            if (kind == Signal::sync) copied_bytes = signal.position;
            if (kind == Signal::replicate_end) has_ended = true;
        };
        const auto client =
            archive::ArchiveClient::connect(context, platform_, [&](int) { load_->step(); });
        settle();
        const std::int64_t begin_ns = now_ns();
        client->replicate(snapshot_of(source).recording_id, context.control_request_stream_id,
                          cluster_.archive_channel(source));
        await(source, "the copy of its snapshot", [&] {
            client->poll_for_recording_signals();
            return has_ended;
        });
        if (copied_bytes < options_.state_bytes) {
            throw Error("the plain copy of the snapshot ended before it was complete");
        }
        return end_period(begin_ns);
    }

    void stop_and_wipe_joiner() {
        cluster_.member(joiner_).stop([&] { load_->step(); });
        platform_.storage.remove_all(cluster_.archive_directory(joiner_));
        platform_.storage.remove_all(cluster_.cluster_directory(joiner_));
    }

    /// Lets the effects of the previous step pass, and starts a new period for the longest wait.
    void settle() {
        pass(kNanosPerSecond);
        load_->take_longest_wait_ns();
    }

    void pass(std::int64_t duration_ns) {
        const std::int64_t end_ns = now_ns() + duration_ns;
        await(leader_, "the load to end", [&] { return now_ns() >= end_ns; });
    }

    /// Keeps up the load, if there is one, and fails if the member exits.
    void await(std::int32_t id, const char* what, const std::function<bool()>& condition) {
        constexpr std::int64_t kCheckIntervalNs = 10 * kNanosPerMilli;
        std::int64_t check_ns = 0;
        const auto step = [&] {
            if (load_) load_->step();
            if (now_ns() < check_ns) return false;
            check_ns = now_ns() + kCheckIntervalNs;
            return condition();
        };
        cluster_.member(id).await(step, what, kTimeoutSeconds);
    }

    [[nodiscard]] bool has_joiner_loaded() {
        return is(joiner_, memory::counter_type::kConsensusModuleState,
                  cluster::ModuleState::active);
    }
    [[nodiscard]] bool is_joiner_serving() {
        return has_joiner_loaded() &&
               is(joiner_, memory::counter_type::kClusterElectionState,
                  cluster::ElectionState::closed) &&
               is(joiner_, cluster::kRecoveryStageTypeId, cluster::RecoveryStage::voter);
    }
    [[nodiscard]] bool is(std::int32_t id, std::int32_t counter_type, auto value) {
        return cluster_.counter(id, counter_type) == static_cast<std::int64_t>(value);
    }

    /// The service's part of the member's latest snapshot.
    [[nodiscard]] cluster::RecordingLogEntry snapshot_of(std::int32_t id) const {
        const cluster::RecordingLog log(platform_.storage, cluster_.cluster_directory(id),
                                        cluster::RecordingLog::Open::read_only, 0);
        for (const auto& entry : log.latest_snapshots(1)) {
            if (entry.service_id == 0) return entry;
        }
        throw Error(fmt::format("member {} has no snapshot", id));
    }

    [[nodiscard]] std::int64_t now_ns() const { return platform_.clock.nano_time(); }

    const JoinOptions& options_;
    platform::Platform platform_;
    BenchDirectory directory_;
    BenchDirectory joiner_directory_;
    ClusterProcesses cluster_;
    std::unique_ptr<KvLoad> load_;
    std::int32_t leader_ = 0;
    std::int32_t joiner_ = 0;
};

void print_join_table(const JoinFigures& figures) {
    fmt::print("\n{:<48}{:>10}{:>10}{:>10}  target\n", "over all rounds", "median", "lowest",
               "highest");
    for (const JoinRow& row : kJoinRows) {
        const auto& values = figures.*row.values;
        fmt::print("{:<48}{:>10.2f}{:>10.2f}{:>10.2f}{}\n", row.name, median(values),
                   std::ranges::min(values), std::ranges::max(values), row.target);
    }
}

void print_join_json(const JoinFigures& figures) {
    nlohmann::ordered_json json;
    for (const JoinRow& row : kJoinRows) json[row.key] = figures.*row.values;
    fmt::print("{}\n", json.dump());
}

void measure_join(const JoinOptions& options) {
    if (options.state_bytes > KvLoad::kMaxStateBytes) {
        throw ConfigurationError(fmt::format("--state is too large: the kv service holds {} bytes",
                                             KvLoad::kMaxStateBytes));
    }
    JoinBench bench(options, platform::posix::make_platform());
    JoinFigures figures;
    for (int round = 0; round < options.rounds; ++round) bench.measure_round(round, figures);
    (options.json ? print_join_json : print_join_table)(figures);
}

}  // namespace

void add_join_bench(Command& bench) {
    auto options = std::make_shared<JoinOptions>();
    Command command = bench.add_command(
        "join", "Measure how long an empty member takes to join, and how long clients wait");
    command.add_option("--state", options->state_bytes, "Size of the state in bytes, such as 100m")
        .as_count()
        .positive()
        .show_default();
    command.add_option("--dir", options->directory, "Parent directory for the members' data")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command
        .add_option("--joiner-dir", options->joiner_directory,
                    "Parent directory for the joining member's data, if it is not --dir")
        .check(BenchDirectory::error_of_parent);
    command.add_option("--rate", options->rate, "Commands per second that the client sends")
        .in_range(100, 100'000)
        .show_default();
    command.add_option("-D", options->settings, "A setting for all members, as NAME=VALUE")
        .value_name("NAME=VALUE");
    command.add_option("--rounds", options->rounds, "Number of joins").positive().show_default();
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer(
        "The members run at sync level 1, and need about seven times the state's size on disk.\n\n"
        "Example: ./dev bench join --dir /data --joiner-dir /dev/shm");
    command.run([options] { measure_join(*options); });
}

}  // namespace tern::tools::bench
