// tern bench cluster: three members beside three of upstream's.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "lab/bench/bare_quorum.hpp"
#include "lab/bench/bare_syncs.hpp"
#include "lab/bench/bench_directory.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/calls_client.hpp"
#include "lab/bench/client_driver.hpp"
#include "lab/bench/cluster_processes.hpp"
#include "lab/bench/cluster_report.hpp"
#include "lab/bench/default_cluster.hpp"
#include "lab/bench/echo.hpp"
#include "lab/bench/load_round.hpp"
#include "lab/bench/sustained_load.hpp"
#include "lab/bench/warm_memory.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools::bench {
namespace {

struct ClusterBenchOptions {
    EchoOptions echo;
    int rounds = 3;
    double seconds = 2;
    std::int64_t commands = 300'000;
    std::int64_t bytes_in_flight = LoadClient::kDefaultBytesInFlight;
    int rate = 10'000;
    double sustained_seconds = 60;
    std::vector<std::string> only;
    std::string host_list;
    std::string ssh_config;
    RemoteHosts hosts;
    std::string directory = "/var/tmp";
    std::string baseline;
    std::string chart;
    std::vector<std::string> columns;
    std::vector<std::string> settings;
    bool syncs = false;
    bool is_alone = false;
    bool json = false;

    [[nodiscard]] bool names(std::string_view part) const {
        return std::ranges::count(only, part) > 0;
    }
    [[nodiscard]] bool has(std::string_view part) const { return only.empty() || names(part); }
    [[nodiscard]] bool is_overload() const { return names("overload"); }
    [[nodiscard]] bool restarts_members() const {
        return has("recovery") || has("catch-up") || has("close") || has("kill");
    }
    /// With --hosts, --dir need not exist on this machine.
    [[nodiscard]] std::string local_directory() const {
        return syncs && hosts.empty() ? directory : "/dev/shm";
    }
    [[nodiscard]] std::int64_t duration_ns() const {
        return static_cast<std::int64_t>(seconds * 1e9);
    }
};

/// With --sync, the members keep their data on disk, and checksum it.
ClusterSetup cluster_setup(Contender contender, const std::vector<std::string>& java,
                           const BenchDirectory& directory, const ClusterBenchOptions& options) {
    const bool is_upstream = contender == Contender::upstream;
    ClusterSetup setup{.kind = is_upstream ? ClusterKind::upstream : ClusterKind::tern,
                       .java = java,
                       .hosts = options.hosts};
    if (options.syncs) {
        setup.settings = production_settings(contender == Contender::tern_unsynced ? 0 : 1);
        // Aeron preallocates by default. Without that, a short round measures the first use of each
        // page. It would slow down Tern's starts and failovers.
        if (!options.restarts_members())
            setup.settings.emplace_back("aeron.term.buffer.sparse.file=false");
        setup.data_directory = directory.path();
    }
    if (options.syncs && is_upstream) {
        setup.java.emplace_back("--add-opens=java.base/java.util.zip=ALL-UNNAMED");
        setup.settings.insert(setup.settings.end(),
                              {"aeron.archive.record.checksum=io.aeron.archive.checksum.Crc32c",
                               "aeron.archive.replay.checksum=io.aeron.archive.checksum.Crc32c"});
    }
    if (contender == Contender::baseline) setup.program = options.baseline;
    setup.settings.insert(setup.settings.end(), options.settings.begin(), options.settings.end());
    return setup;
}

double in_mib(std::int64_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

void measure_under_load(LoadRound& load, const ClusterBenchOptions& options,
                        const ScratchProcess* leader = nullptr) {
    if (options.has("throughput")) load.measure_throughput(leader);
    if (options.has("rate")) load.measure_rate(options.rate);
    if (!options.chart.empty()) load.measure_curve();
}

/// One cluster, from its start to its end.
class ClusterRound {
  public:
    ClusterRound(Contender contender, const std::vector<std::string>& java,
                 const ClusterBenchOptions& options, const platform::Platform& platform)
        : options_(options),
          clock_(platform.clock),
          directory_(options.local_directory(), platform),
          client_directory_("/dev/shm", platform),
          cluster_(cluster_setup(contender, java, directory_, options), platform),
          driver_(client_directory_.file("client"), platform),
          client_(driver_.place(cluster_), platform) {
        client_.set_bytes_in_flight(options.bytes_in_flight);
        // Otherwise, the commands for the recovery warm up the JVM.
        if (contender == Contender::upstream && !options.has("recovery") &&
            options.echo.warm_up_messages > 0)
            client_.messages_per_second(32, 2 * kNanosPerSecond);
    }

    void measure(ClusterFigures& figures) {
        LoadRound load(
            client_, [this] { return cluster_.cpu_time_ns(); }, options_.duration_ns(), figures);
        if (options_.has("echo")) load.measure_round_trips(options_.echo);
        if (options_.has("idle")) load.measure_idle();
        if (options_.has("recovery")) figures.recovery_ms.push_back(recover());
        if (options_.names("catch-up")) figures.catch_up_ms.push_back(catch_up());
        measure_under_load(load, options_);
        figures.resident_mib.push_back(in_mib(cluster_.resident_bytes()));
        // Only a committed session survives its leader, and a reply proves the commit.
        (void)client_.round_trips({.warm_up_messages = 0, .messages = 1});
        if (options_.has("close")) figures.close_ms.push_back(close_leader());
        if (options_.has("kill")) {
            figures.kill_ms.push_back(
                milliseconds_until_answer([](ScratchProcess& leader) { leader.kill(); }));
        }
        if (options_.is_overload()) measure_overload(figures);
        client_.close();
    }

  private:
    /// Saturates the cluster. A new leader also ends the benchmark with an error.
    void measure_overload(ClusterFigures& figures) {
        constexpr std::int64_t kStepNs = 60 * kNanosPerSecond;
        const auto before = election_count();
        for (auto left_ns = options_.duration_ns(); left_ns > 0; left_ns -= kStepNs) {
            const double rate = client_.messages_per_second(1024, std::min(left_ns, kStepNs));
            fmt::print(stderr, "{:.0f} messages/s, {} elections\n", rate,
                       election_count() - before);
        }
        figures.overload_elections.push_back(static_cast<double>(election_count() - before));
    }

    std::int64_t election_count() {
        std::int64_t sum = 0;
        for (std::int32_t id = 0; id < ClusterProcesses::kSize; ++id) {
            const auto count = cluster_.counter(id, memory::counter_type::kClusterElectionCount);
            if (!count) throw Error(fmt::format("member {} is no longer running", id));
            sum += *count;
        }
        return sum;
    }

    /// Of a follower that has its whole log, and no snapshot.
    double recover() {
        (void)client_.messages_per_second(32, INT64_MAX, options_.commands);
        const auto follower = (client_.leader() + 1) % ClusterProcesses::kSize;
        return restart(follower);
    }

    /// Restarts a follower that has missed the commands, and must fetch them from the leader.
    double catch_up() {
        const auto follower = (client_.leader() + 1) % ClusterProcesses::kSize;
        return restart(follower, options_.commands);
    }

    /// Returns how long the start took, ms.
    double restart(std::int32_t id, std::int64_t missed_commands = 0) {
        const auto keep_session = [this] { client_.poll(); };
        cluster_.member(id).stop(keep_session);
        if (missed_commands > 0)
            (void)client_.messages_per_second(1024, INT64_MAX, missed_commands);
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
    BenchDirectory directory_;
    BenchDirectory client_directory_;
    ClusterProcesses cluster_;
    ClientDriver driver_;
    EchoClient client_;
};

/// What users run: a member program with --data, and calls from a default client.
void measure_calls(const std::string& threading, const ClusterBenchOptions& options,
                   const platform::Platform& platform, ClusterFigures& figures) {
    auto settings = options.settings;
    settings.push_back("tern.node.threading=" + threading);
    DefaultCluster cluster({"bench", "echo-member"}, options.directory, settings, options.hosts);
    CallsClient client(cluster.context(), platform.clock);
    client.set_bytes_in_flight(INT32_MAX);  // The client's own window is the limit.
    LoadRound load(
        client, [&] { return cluster.cpu_time_ns(); }, options.duration_ns(), figures);
    if (options.has("echo")) load.measure_round_trips(options.echo);
    if (options.has("idle")) load.measure_idle();
    measure_under_load(load, options, &cluster.leader());
    if (options.names("sustained")) {
        measure_sustained_load(cluster, client,
                               static_cast<std::int64_t>(options.sustained_seconds * 1e9),
                               platform.clock, figures);
    }
    figures.resident_mib.push_back(in_mib(cluster.resident_bytes()));
}

/// The second fastest of three hosts completes a quorum.
SyncSummary time_disks(std::size_t length, int rate, const ClusterBenchOptions& options,
                       const platform::Platform& platform) {
    if (options.hosts.empty()) {
        const BenchDirectory directory(options.directory, platform);
        return summarize_syncs(
            time_bare_syncs(directory, length, options.duration_ns(), platform, rate));
    }
    for (const auto& host : options.hosts)
        host->send({"bare-syncs", length, options.duration_ns(), rate});
    std::vector<SyncSummary> disks;
    for (const auto& host : options.hosts) {
        const auto reply = host->receive(options.duration_ns());
        disks.push_back({reply.at(0), reply.at(1), reply.at(2)});
    }
    std::ranges::sort(disks, {}, &SyncSummary::mean_us);
    return disks.at(1);
}

/// Throughput is that of appending as much as the client keeps in flight, with one sync each.
void measure_bare_disk(const ClusterBenchOptions& options, const platform::Platform& platform,
                       ClusterFigures& figures) {
    if (options.has("echo")) {
        const auto times = time_disks(kBareLogHeaders + 32, 0, options, platform);
        figures.p50_us.push_back(times.p50_us);
        figures.p99_us.push_back(times.p99_us);
    }
    if (options.has("rate")) {
        const auto times =
            time_disks(kBareLogHeaders + LoadRound::kRateLength, options.rate, options, platform);
        figures.rate_p50_us.push_back(times.p50_us);
        figures.rate_p99_us.push_back(times.p99_us);
    }
    if (options.has("throughput")) {
        const auto length = static_cast<std::size_t>(options.bytes_in_flight);
        const double bytes_per_second =
            static_cast<double>(length) * 1e6 / time_disks(length, 0, options, platform).mean_us;
        figures.small_per_second.push_back(bytes_per_second / (kBareLogHeaders + 32));
        figures.large_per_second.push_back(bytes_per_second / (kBareLogHeaders + 1024));
    }
}

void measure_bare_quorum(const ClusterBenchOptions& options, const platform::Platform& platform,
                         ClusterFigures& figures) {
    const BenchDirectory directory(options.local_directory(), platform);
    if (options.has("throughput")) {
        const auto batching =
            start_bare_quorum(directory, platform, options.hosts, {.is_batching = true});
        batching->set_bytes_in_flight(options.bytes_in_flight);
        figures.small_per_second.push_back(
            batching->messages_per_second(32, options.duration_ns()));
        figures.large_per_second.push_back(
            batching->messages_per_second(1024, options.duration_ns()));
        constexpr std::size_t kCallLength = 64;  // with the call's header and alignment
        const std::int64_t bytes_of_calls = cluster::CallOptions().max_calls *
                                            std::int64_t{kCallLength + LoadClient::kEchoOverhead};
        batching->set_bytes_in_flight(bytes_of_calls);
        figures.like_calls_per_second.push_back(
            batching->messages_per_second(kCallLength, options.duration_ns()));
        if (options.hosts.empty()) {
            const BenchDirectory other(options.local_directory(), platform);
            const auto working = start_bare_quorum(other, platform, {},
                                                   {.is_batching = true, .works_like_calls = true});
            working->set_bytes_in_flight(bytes_of_calls);
            figures.small_with_work_per_second.push_back(
                working->messages_per_second(kCallLength, options.duration_ns()));
            working->set_bytes_in_flight(options.bytes_in_flight);
            figures.large_with_work_per_second.push_back(
                working->messages_per_second(1024, options.duration_ns()));
        }
    }
    const auto client = start_bare_quorum(directory, platform, options.hosts);
    LoadRound load(
        *client, [] { return 0; }, options.duration_ns(), figures);
    if (options.has("echo")) load.measure_round_trips(options.echo);
    if (options.has("rate")) load.measure_rate(options.rate);
    if (options.has("idle")) load.measure_idle();
    figures.idle_cpu_percent.clear();
    figures.cpu_us.clear();  // The members are threads of this process, so it was not measured.
}

std::vector<Contender> contenders(const ClusterBenchOptions& options) {
    if (options.is_overload()) return {Contender::tern};
    std::vector<Contender> all;
    if (!options.is_alone) all.push_back(Contender::upstream);
    all.push_back(Contender::tern);
    if (!options.baseline.empty()) all.push_back(Contender::baseline);
    if (options.syncs) {
        all.insert(all.end(),
                   {Contender::calls_single, Contender::calls_shared, Contender::bare_quorum,
                    Contender::bare_disk, Contender::tern_unsynced});
    }
    if (options.names("sustained")) all = {Contender::calls_single, Contender::calls_shared};
    const auto is_wanted = [&](Contender each) {
        return std::ranges::count(options.columns, to_string(each)) > 0;
    };
    if (std::ranges::count_if(all, is_wanted) != std::ssize(options.columns))
        throw ConfigurationError(
            "each --column must name another column of this run, such as 'calls single'");
    if (!options.columns.empty()) std::erase_if(all, std::not_fn(is_wanted));
    return all;
}

/// Copies the programs to the hosts, and replaces their paths with those of the copies.
std::vector<std::unique_ptr<RemoteHost>> connect_to_hosts(ClusterBenchOptions& options,
                                                          UpstreamFiles& upstream,
                                                          const platform::Platform& platform) {
    std::vector<std::unique_ptr<RemoteHost>> hosts;
    if (options.host_list.empty()) return hosts;
    RemoteSetup setup{options.ssh_config, options.directory, {}};
    setup.files["tern"] = fmt::format("/proc/{}/exe", platform.system.process_id());
    const auto copy = [&](std::string& path, const std::string& name) {
        if (!path.empty()) setup.files[name] = std::exchange(path, "./" + name);
    };
    copy(upstream.jar, "aeron.jar");
    copy(upstream.classes, "classes.jar");
    copy(options.baseline, "baseline");
    for (const HostEntry& entry : parse_hosts(options.host_list)) {
        fmt::print(stderr, "copying the programs to {}\n", entry.destination);
        hosts.push_back(std::make_unique<RemoteHost>(entry, setup));
    }
    return hosts;
}

void check_cluster_options(const ClusterBenchOptions& options) {
    if (const auto error = BenchDirectory::error_of_parent(options.directory);
        !error.empty() && options.host_list.empty()) {
        throw ConfigurationError("--dir: " + error);
    }
    if ((options.is_overload() || options.names("sustained")) && options.only.size() > 1) {
        throw ConfigurationError("overload and sustained cannot be combined with another --only");
    }
}

void measure_clusters(ClusterBenchOptions options) {
    check_cluster_options(options);
    const platform::Platform platform = platform::posix::make_platform();
    UpstreamFiles upstream;
    if (std::ranges::count(contenders(options), Contender::upstream) > 0)
        upstream = UpstreamFiles::from_environment(platform);
    const auto hosts = connect_to_hosts(options, upstream, platform);
    options.hosts = hosts;
    const auto java = upstream.java();
    // A path that cannot be written fails now, and not after all rounds.
    const auto chart = options.chart.empty()
                           ? nullptr
                           : platform.storage.create(options.chart, {.exclusive = false});
    ClusterReport report{{Contender::upstream, {}}, {Contender::tern, {}}};
    for (int round = 0; round < options.rounds; ++round) {
        for (const Contender contender : contenders(options)) {
            fmt::print(stderr, "round {} of {}: {}\n", round + 1, options.rounds,
                       to_string(contender));
            if (contender >= Contender::calls_single) {
                measure_calls(contender == Contender::calls_single ? "single" : "shared", options,
                              platform, report[contender]);
            } else if (contender == Contender::bare_disk) {
                measure_bare_disk(options, platform, report[contender]);
            } else if (contender == Contender::bare_quorum) {
                measure_bare_quorum(options, platform, report[contender]);
            } else {
                ClusterRound(contender, java, options, platform).measure(report[contender]);
            }
        }
    }
    if (chart) chart->write_at(0, as_bytes(draw_cluster_chart(report)));
    if (options.json) return print_cluster_json(report);
    print_cluster_table(report, options.syncs);
}

}  // namespace

void add_cluster_bench(Command& bench) {
    add_bench_agent(bench);
    auto options = std::make_shared<ClusterBenchOptions>();
    Command command = bench.add_command(
        "cluster",
        "Measure a three-member cluster's latency, throughput, failover, memory and recovery");
    command.add_option("--rounds", options->rounds, "Number of rounds; each restarts every member")
        .positive()
        .show_default();
    command
        .add_option("--only", options->only,
                    "Run only this part; may be repeated. Catch-up, overload and sustained run "
                    "only when named")
        .one_at_a_time()
        .one_of({"recovery", "catch-up", "echo", "idle", "throughput", "rate", "close", "kill",
                 "overload", "sustained"});
    command
        .add_option(
            "--sustain", options->sustained_seconds,
            "Seconds of sustained load, which continues until every member has purged its log")
        .in_range(0.1, 3600.0)
        .show_default();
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
                    "Duration of each idle, throughput, fixed-rate and overload measurement")
        .in_range(0.1, 3600.0)
        .show_default();
    command
        .add_option("--commands", options->commands,
                    "Number of commands that recovery replays or catch-up fetches, such as 10m")
        .as_count()
        .positive()
        .show_default();
    command
        .add_option("--in-flight", options->bytes_in_flight,
                    "Most bytes that await a reply in a throughput measurement, such as 1m")
        .as_size()
        .in_range(4 << 10, 1 << 20)
        .show_default();
    command.add_option("--rate", options->rate, "Messages per second at the fixed rate")
        .in_range(1, 1'000'000)
        .show_default();
    command.add_flag("--sync", options->syncs,
                     "Sync and checksum the log on disk, and use the default heartbeat timeout");
    command
        .add_option("--dir", options->directory,
                    "Parent directory for the members' data with --sync")
        .show_default();
    command
        .add_option("--hosts", options->host_list,
                    "Run the members on three hosts over ssh; each is [USER@]HOST[=ADDRESS]")
        .value_name("A,B,C");
    command.add_option("--ssh-config", options->ssh_config, "Configuration file for ssh")
        .needs("--hosts");
    command.add_option("--baseline", options->baseline,
                       "Also measure this tern program, such as an earlier release");
    command.add_option("--chart", options->chart,
                       "Also measure latency at rising fixed rates, and draw it in this SVG file");
    command
        .add_option("-D", options->settings,
                    "Set one property in all members of Aeron and Tern; may be repeated")
        .value_name("NAME=VALUE")
        .one_at_a_time();
    command.add_option("--column", options->columns, "Measure only this column; may be repeated")
        .one_at_a_time();
    command.add_flag("--alone", options->is_alone,
                     "Measure only Tern, which does not need Aeron's jar");
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer("Example: ./dev bench cluster --rounds 1 --only echo");
    command.run([options] { measure_clusters(*options); });
}

}  // namespace tern::tools::bench
