// tern bench defaults: three --data members and embedded clients, with no setting changed.

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <map>
#include <string>
#include <vector>

#include "lab/bench/bare_quorum.hpp"
#include "lab/bench/bench_directory.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/default_cluster.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/node/embedded_client.hpp"
#include "tern/platform/posix/descriptor_limit.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools::bench {
namespace {

constexpr double kBytesPerMib = 1 << 20;

struct DefaultsOptions {
    int rounds = 5;
    double seconds = 2;
    int sessions = 1000;
    std::string directory = "/var/tmp";
    bool as_json = false;
};

/// The values of each figure, one for each round.
using DefaultsFigures = std::map<std::string, std::vector<double>>;

double quantile_of(std::vector<double> values, double share) {
    std::ranges::sort(values);
    return values.at(static_cast<std::size_t>(share * static_cast<double>(values.size() - 1)));
}

class DefaultsRound {
  public:
    DefaultsRound(const std::vector<std::string>& program, const DefaultsOptions& options,
                  DefaultsFigures& figures)
        : options_(options), figures_(figures), cluster_(program, options.directory) {}

    void measure_member(const std::string& name) {
        std::int64_t finished = 0;
        const auto client = node::exactly_once_client(
            context_, {.on_result = [&](const cluster::CallResult& result) {
                if (result.status != cluster::CallStatus::ok)
                    throw Error(std::string(result.error));
                ++finished;
            }});
        client->call(command_);
        std::vector<double> latencies;
        repeat([&] { latencies.push_back(timed_call(*client)); });
        figures_["call p50, us: " + name].push_back(quantile_of(latencies, 0.5));
        figures_["call p99, us: " + name].push_back(quantile_of(latencies, 0.99));
        const double seconds = repeat([&] {
            while (client->call_async(command_)) {
            }
            if (client->poll() == 0) platform::posix::yield_thread();
        });
        figures_["32-byte calls/s: " + name].push_back(static_cast<double>(finished) / seconds);
        client->call(command_);
        rest(*client);
        const std::int64_t cpu_ns = cluster_.cpu_time_ns();
        const double idle_ns = rest(*client) * 1e9;
        figures_["idle CPU, %: " + name].push_back(
            static_cast<double>(cluster_.cpu_time_ns() - cpu_ns) / idle_ns / 3 * 100);
    }

    /// The client has first sent and received more than its log buffers hold.
    void measure_idle_client() {
        const double before = own_resident_mib();
        const auto client = node::exactly_once_client(context_);
        for (int i = 0; i < 1000; ++i) client->call(std::string(std::size_t{64} << 10, 'x'));
        rest(*client);
        const std::clock_t cpu = std::clock();
        const double seconds = rest(*client) + rest(*client);
        figures_["idle client: CPU, %"].push_back(static_cast<double>(std::clock() - cpu) /
                                                  CLOCKS_PER_SEC / seconds * 100);
        figures_["idle client: memory, MiB"].push_back(own_resident_mib() - before);
    }

    void measure_idle_sessions() {
        ScratchProcess& leader = cluster_.leader();
        const std::int64_t before = leader.resident_bytes();
        const std::int64_t free_before = platform_.storage.free_space(leader.directory());
        const node::ClientDriver driver({}, platform_);
        auto crowd = cluster_.connect(driver, options_.sessions);
        repeat([&] { DefaultCluster::poll(crowd); });
        figures_["idle sessions: leader's added memory, MiB"].push_back(
            static_cast<double>(leader.resident_bytes() - before) / kBytesPerMib);
        figures_["idle sessions: added to /dev/shm, MiB"].push_back(
            static_cast<double>(free_before - platform_.storage.free_space(leader.directory())) /
            kBytesPerMib);
    }

    void measure_beside_idle_sessions() {
        const auto client = node::exactly_once_client(context_);
        DefaultCluster::Crowd none;
        figures_["one client alone: p50, us"].push_back(median_call(*client, none));
        // Another setting gives the crowd its own driver, which leaves the CPUs to the others.
        Properties properties;
        properties.set("aeron.shared.idle.strategy", "sleep-ms");
        const node::ClientDriver driver(properties, platform_);
        auto crowd = cluster_.connect(driver, options_.sessions - 1);
        // The streams to the followers, which redirected the clients, linger for several seconds.
        constexpr std::int64_t kSettlingNsPerSession = 12 * kNanosPerMilli;
        const auto settled_ns =
            platform_.clock.nano_time() + options_.sessions * kSettlingNsPerSession;
        while (platform_.clock.nano_time() < settled_ns) median_call(*client, crowd);
        figures_["one client beside idle sessions: p50, us"].push_back(median_call(*client, crowd));
    }

    /// Each of the others asks for a MiB of echoes, and reads none.
    void measure_stopped_readers() {
        const node::ClientDriver driver({}, platform_);
        const auto client = node::exactly_once_client(context_);
        client->call(command_);
        auto crowd = cluster_.connect(driver, std::min(100, options_.sessions));
        const std::string message(std::size_t{32} << 10, 'x');
        double longest_us = 0;
        const auto call = [&] { longest_us = std::max(longest_us, timed_call(*client)); };
        for (int i = 0; i < 32; ++i) {
            for (auto& stopped : crowd) {
                static_cast<void>(stopped.offer(as_bytes(message)));
                call();
            }
        }
        repeat(call);
        figures_["beside stopped readers: longest call, ms"].push_back(longest_us / 1000);
    }

  private:
    double median_call(cluster::ExactlyOnceClient& client, DefaultCluster::Crowd& crowd) const {
        std::vector<double> latencies;
        repeat([&] {
            DefaultCluster::poll(crowd);
            for (int i = 0; i < 100; ++i) latencies.push_back(timed_call(client));
        });
        return quantile_of(latencies, 0.5);
    }

    /// Returns the seconds that it took.
    double repeat(const std::function<void()>& action) const {
        const std::int64_t begin_ns = platform_.clock.nano_time();
        double seconds = 0;
        while (seconds < options_.seconds) {
            if (platform::posix::ShutdownSignal::of_process().is_raised())
                throw Error("interrupted");
            action();
            seconds = static_cast<double>(platform_.clock.nano_time() - begin_ns) / 1e9;
        }
        return seconds;
    }
    double rest(cluster::ExactlyOnceClient& client) const {
        return repeat([&] {
            client.poll();
            platform::posix::park_thread(100 * kNanosPerMilli);
        });
    }
    double timed_call(cluster::ExactlyOnceClient& client) const {
        const std::int64_t begin_ns = platform_.clock.nano_time();
        client.call(command_);
        return static_cast<double>(platform_.clock.nano_time() - begin_ns) / 1e3;
    }

    [[nodiscard]] double own_resident_mib() const {
        return static_cast<double>(
                   resident_bytes_of(platform_.system.process_id(), platform_.storage)) /
               kBytesPerMib;
    }

    const DefaultsOptions& options_;
    DefaultsFigures& figures_;
    platform::Platform platform_ = platform::posix::make_platform();
    DefaultCluster cluster_;
    const cluster::ClusterClientContext& context_ = cluster_.context();
    std::string command_ = std::string(32, 'x');
};

double bare_round_trip_us(int idle_sessions, const std::string& parent) {
    const auto platform = platform::posix::make_platform();
    const BenchDirectory directory(parent, platform);
    const auto times = start_bare_quorum(directory, platform, {}, {.idle_sessions = idle_sessions})
                           ->round_trips({.warm_up_messages = 200, .messages = 1000});
    return static_cast<double>(times.at(times.size() / 2)) / 1e3;
}

void measure_defaults(const DefaultsOptions& options) {
    const std::vector<std::string> own{"bench", "echo-member"};
    const std::vector<std::string> built_in{"node", "--service", "echo"};
    platform::posix::raise_descriptor_limit();
    DefaultsFigures figures;
    // Only the first client shows its memory, because later ones reuse the heap.
    DefaultsRound(own, options, figures).measure_idle_client();
    DefaultsRound(own, options, figures).measure_idle_sessions();
    for (int round = 1; round <= options.rounds; ++round) {
        fmt::print(stderr, "round {} of {}\n", round, options.rounds);
        DefaultsRound(built_in, options, figures).measure_member("tern node");
        DefaultsRound(own, options, figures).measure_member("run_member");
        DefaultsRound(own, options, figures).measure_stopped_readers();
        DefaultsRound(own, options, figures).measure_beside_idle_sessions();
        figures["bare quorum alone: p50, us"].push_back(bare_round_trip_us(0, options.directory));
        figures["bare quorum beside idle sessions: p50, us"].push_back(
            bare_round_trip_us(options.sessions, options.directory));
    }
    if (options.as_json) return fmt::print("{}\n", to_line(nlohmann::ordered_json(figures)));
    fmt::print("{:<44}{:>12}{:>12}{:>12}\n", "figure", "median", "lowest", "highest");
    for (const auto& [name, values] : figures) {
        fmt::print("{:<44}{:>12.2f}{:>12.2f}{:>12.2f}\n", name, quantile_of(values, 0.5),
                   quantile_of(values, 0), quantile_of(values, 1));
    }
}

}  // namespace

void add_defaults_bench(Command& bench) {
    auto options = std::make_shared<DefaultsOptions>();
    Command command =
        bench.add_command("defaults", "Measure members and clients with their default settings");
    command.add_option("--rounds", options->rounds, "Number of rounds; each starts new clusters")
        .in_range(1, 1000)
        .show_default();
    command.add_option("--seconds", options->seconds, "Duration of each measurement")
        .in_range(0.01, 60.0)
        .show_default();
    command.add_option("--sessions", options->sessions, "Number of idle sessions")
        .in_range(1, 1000)
        .show_default();
    command.add_option("--dir", options->directory, "Parent directory for the members' data")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command.add_flag("--json", options->as_json, "Print all rounds as one JSON object");
    command.footer("Example: ./dev bench defaults --rounds 1");
    command.run([options] { measure_defaults(*options); });
}

}  // namespace tern::tools::bench
