// tern bench failover: how long a silent failure of the leader interrupts a client, and whether
// overload is mistaken for one.

#include <fmt/format.h>

#include <csignal>
#include <nlohmann/json.hpp>

#include "lab/bench/bench_directory.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/client_driver.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/node/profile.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools::bench {
namespace {

struct FailoverOptions {
    std::string directory = "/var/tmp";
    int rounds = 15;
    int overload_s = 60;
    bool has_disk = false;
    bool json = false;
};

void require_program(std::vector<std::string> arguments) {
    constexpr std::int64_t kTimeoutNs = 60 * kNanosPerSecond;
    platform::posix::ProcessOptions options;
    options.arguments = std::move(arguments);
    options.output = platform::posix::Output::pipe;
    platform::posix::Process process(options);
    const auto output = process.read_all(kTimeoutNs);
    if (process.wait(kTimeoutNs) != 0)
        throw Error(options.arguments.front() + " failed: " + output);
}

/// Runs one program now, and another to undo it at the end of the scope.
class UndoneLater {
  public:
    UndoneLater(std::vector<std::string> action, std::vector<std::string> undo)
        : undo_(std::move(undo)) {
        require_program(std::move(action));
    }
    ~UndoneLater() {
        try {
            require_program(undo_);
        } catch (const std::exception& failure) {
            std::fputs(failure.what(), stderr);
        }
    }
    UndoneLater(const UndoneLater&) = delete;
    UndoneLater& operator=(const UndoneLater&) = delete;

  private:
    std::vector<std::string> undo_;
};

std::vector<std::string> data_directory_settings() {
    Properties defaults;
    node::derive_safe_defaults(defaults);
    auto settings = production_settings(1);
    for (const std::string name :
         {"aeron.cluster.leader.heartbeat.timeout", "aeron.cluster.leader.heartbeat.interval",
          "tern.cluster.suspicion.timeout", "tern.cluster.snapshot.log.length",
          "tern.cluster.retention.snapshots", "tern.cluster.lean.sessions"}) {
        settings.push_back(name + "=" + defaults.get(name, ""));
    }
    return settings;
}

class FailoverCluster {
  public:
    FailoverCluster(const std::string& directory, platform::Platform platform)
        : platform_(platform),
          cluster_({.settings = data_directory_settings(), .data_directory = directory}, platform) {
    }

    double freeze_host_ms() {
        settle();
        auto& leader = cluster_.member(client_.leader());
        leader.signal(SIGSTOP);
        const auto wait_ns = client_.await_new_leader();
        leader.signal(SIGCONT);
        return static_cast<double>(wait_ns) / 1e6;
    }

    /// `mount` holds the data of member 0.
    double freeze_disk_ms(const std::string& mount) {
        settle();
        if (client_.leader() != 0) {
            require_program({"/proc/self/exe", "cluster-tool", cluster_.cluster_directory(0),
                             "transfer-leadership", "0"});
            (void)client_.await_new_leader();
            settle();
        }
        const UndoneLater frozen({"fsfreeze", "-f", mount}, {"fsfreeze", "-u", mount});
        return static_cast<double>(client_.await_new_leader()) / 1e6;
    }

    /// Returns the commands per second. Throws if there is an election.
    double overload(int seconds) {
        constexpr std::int64_t kBytesInFlight = 8 << 20;
        const auto term = [&] {
            return cluster_.counter(0, memory::counter_type::kClusterLeadershipTermId);
        };
        const auto first_term = term();
        client_.set_bytes_in_flight(kBytesInFlight);
        double sum = 0;
        for (int second = 1; second <= seconds; ++second) {
            sum += client_.messages_per_second(1024, kNanosPerSecond);
            if (term() != first_term)
                throw Error("overload has caused an election: " + cluster_.member(0).log_tail());
            if (second % 10 == 0) fmt::print(stderr, "overload: {} of {} s\n", second, seconds);
        }
        return sum / seconds;
    }

  private:
    void settle() {
        const auto end_ns = platform_.clock.nano_time() + kNanosPerSecond;
        while (platform_.clock.nano_time() < end_ns) client_.poll();
        for (std::int32_t id = 0; id < ClusterProcesses::kSize; ++id)
            cluster_.await_in_office(id, [&] { client_.poll(); });
        (void)client_.round_trips({.warm_up_messages = 0, .messages = 10});
    }

    platform::Platform platform_;
    ClusterProcesses cluster_;
    ClientDriver driver_{cluster_.member(0).directory() + "/client", platform_};
    EchoClient client_{driver_.place(cluster_), platform_};
};

std::vector<double> measure_freezes_ms(const FailoverOptions& options, bool of_disk) {
    const auto platform = platform::posix::make_platform();
    const BenchDirectory directory(options.directory, platform);
    const auto mount = directory.file("member-0");
    std::optional<UndoneLater> mounted;
    if (of_disk) {
        platform.storage.create_directories(mount, platform::Visibility::owner_only);
        require_program({"mkfs.ext4", "-q", directory.file("image"), "1G"});
        mounted.emplace(
            std::vector<std::string>{"mount", "-o", "loop,noatime", directory.file("image"), mount},
            std::vector<std::string>{"umount", mount});
    }
    FailoverCluster cluster(directory.path(), platform);
    std::vector<double> waits_ms;
    for (int round = 1; round <= options.rounds; ++round) {
        waits_ms.push_back(of_disk ? cluster.freeze_disk_ms(mount) : cluster.freeze_host_ms());
        fmt::print(stderr, "round {} of {}: {:.0f} ms\n", round, options.rounds, waits_ms.back());
    }
    return waits_ms;
}

void run_failover_bench(const FailoverOptions& options) {
    nlohmann::json report;
    for (const bool of_disk : {false, true}) {
        if (of_disk && !options.has_disk) continue;
        const auto waits = measure_freezes_ms(options, of_disk);
        report[of_disk ? "frozen_disk_ms" : "frozen_host_ms"] = waits;
        if (!options.json)
            fmt::print(
                "frozen {}, ms without a reply: median {:.0f}, highest {:.0f} (target <= 750)\n",
                of_disk ? "disk" : "host", median(waits), std::ranges::max(waits));
    }
    const auto platform = platform::posix::make_platform();
    const BenchDirectory directory(options.directory, platform);
    const double rate = FailoverCluster(directory.path(), platform).overload(options.overload_s);
    report["overload_commands_per_second"] = rate;
    fmt::print("{}\n",
               options.json
                   ? report.dump()
                   : fmt::format("no election in {} s at {:.0f} commands of 1 KiB per second",
                                 options.overload_s, rate));
}

}  // namespace

void add_failover_bench(Command& bench) {
    auto options = std::make_shared<FailoverOptions>();
    Command command =
        bench.add_command("failover", "Measure how long a frozen leader interrupts a client");
    command.add_option("--dir", options->directory, "Parent directory for the members' data")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command.add_option("--rounds", options->rounds, "Number of failovers of each kind")
        .positive()
        .show_default();
    command.add_flag("--disk", options->has_disk,
                     "Also freeze a loop-mounted disk, which needs root");
    command
        .add_option("--overload", options->overload_s,
                    "Seconds of saturating writes, which must cause no election")
        .positive()
        .show_default();
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.run([options] { run_failover_bench(*options); });
}

}  // namespace tern::tools::bench
