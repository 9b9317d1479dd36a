// tern bench network: round trips between two hosts, by upstream's driver, by ours, and by ours
// past the kernel; and how much ours carries each way. The hosts are network namespaces with a
// virtual cable between them. On each is one thread that does all, driver and client, and spins: it
// takes two processors.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "lab/bench/benches.hpp"
#include "lab/bench/scratch_process.hpp"
#include "tern/base/duration.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/wire/data_header.hpp"

namespace tern::tools::bench {
namespace {

using Words = std::vector<std::string>;

constexpr std::int64_t kSetUpPatienceNs = 10 * kNanosPerSecond;

struct NetworkBenchOptions {
    int rounds = 5;
    std::int64_t warm_up = 100'000;
    std::int64_t messages = 100'000;
    std::size_t length = 32;
    bool json = false;
};

/// Two hosts; gone with this object.
class Cable {
  public:
    explicit Cable(std::int64_t pid)
        : hosts_{fmt::format("tern-{}-a", pid), fmt::format("tern-{}-b", pid)} {
        try {
            set_up();
        } catch (...) {
            tear_down();
            throw;
        }
    }
    ~Cable() { tear_down(); }
    Cable(const Cable&) = delete;
    Cable& operator=(const Cable&) = delete;

    [[nodiscard]] const std::string& host(std::size_t index) const { return hosts_.at(index); }
    [[nodiscard]] static std::string address(std::size_t index) {
        return fmt::format("10.77.1.{}", index + 1);
    }

  private:
    void set_up() const {
        for (const std::string& host : hosts_) run({"netns", "add", host});
        run({"link", "add", "eth0", "netns", hosts_[0], "type", "veth", "peer", "name", "eth0",
             "netns", hosts_[1]});
        for (std::size_t i = 0; i < hosts_.size(); ++i) {
            run({"-n", host(i), "address", "add", address(i) + "/24", "dev", "eth0"});
            run({"-n", host(i), "link", "set", "lo", "up"});
            run({"-n", host(i), "link", "set", "eth0", "up"});
        }
    }
    void tear_down() const noexcept {
        for (const std::string& host : hosts_) {
            try {
                run({"netns", "delete", host});
            } catch (const Error&) {  // it was never made
            }
        }
    }
    static void run(Words words) {
        platform::posix::ProcessOptions options;
        options.arguments = {"ip"};
        options.arguments.insert(options.arguments.end(), words.begin(), words.end());
        options.output = platform::posix::Output::pipe;
        platform::posix::Process process(options);
        const std::string said = process.read_all(kSetUpPatienceNs);
        if (process.wait(kSetUpPatienceNs) != 0) {
            throw Error(fmt::format(
                "could not connect two network namespaces, which requires root: ip {}: {}",
                fmt::join(words, " "), said));
        }
    }

    std::array<std::string, 2> hosts_;
};

struct Way {
    const char* name;
    bool is_upstream;
    const char* interfaces;  ///< whose streams go past the kernel
    bool is_busy_polling = false;
    bool is_bare = false;  ///< Sockets without a driver.
};
constexpr std::array kWays{
    Way{"upstream", true, ""}, Way{"tern", false, ""}, Way{"tern, busy poll", false, "", true},
    Way{"tern, AF_XDP", false, "eth0"}, Way{"bare sockets", false, "", false, true}};

constexpr std::array kNetworkColumns{"p50_us", "p99_us", "32_B_million_per_s", "1_KiB_MB_per_s"};
/// Of one way, a value for each round; upstream's has round trips only.
using NetworkFigures = std::array<std::vector<double>, kNetworkColumns.size()>;

Words joined(Words words, const Words& more) {
    words.insert(words.end(), more.begin(), more.end());
    return words;
}

/// One way over the cable: a program on the near host talks to one on the far host.
class NetworkRound {
  public:
    NetworkRound(const Way& way, const Cable& cable, const NetworkBenchOptions& options,
                 const platform::Platform& platform)
        : way_(way), cable_(cable), options_(options), platform_(platform) {}

    void measure(NetworkFigures& figures) const {
        const nlohmann::json times = round_trips();
        figures[0].push_back(times.at("p50_us"));
        figures[1].push_back(times.at("p99_us"));
        if (way_.is_upstream || way_.is_bare) return;
        figures[2].push_back(stream(32, 10'000'000).at("messages_per_s").get<double>() / 1e6);
        figures[3].push_back(stream(1024, 500'000).at("bytes_per_s").get<double>() / 1e6);
    }

  private:
    static constexpr std::size_t kNear = 0;
    static constexpr std::size_t kFar = 1;

    [[nodiscard]] nlohmann::json round_trips() const {
        ScratchProcess pong(fmt::format("{}: pong", way_.name), platform_);
        ScratchProcess ping(fmt::format("{}: ping", way_.name), platform_);
        const std::string messages = fmt::to_string(options_.messages);
        const std::string warm_up = fmt::to_string(options_.warm_up);
        const std::string length = fmt::to_string(options_.length);
        if (way_.is_upstream) {
            const Words both{channel_to(kFar), channel_to(kNear), messages, warm_up, length};
            start(pong, kFar, joined(upstreams("pong", pong), both));
            start(ping, kNear, joined(upstreams("ping", ping), both));
        } else if (way_.is_bare) {
            const Words bare{this_program(), "bench", "sockets", Cable::address(kFar) + ":20123"};
            const auto datagram = fmt::to_string(sizeof(wire::DataHeader) + options_.length);
            start(pong, kFar, joined(bare, {"--echo"}));
            start(ping, kNear,
                  joined(bare, {"--json", "--messages", messages, "--warm-up", warm_up, "--length",
                                datagram}));
        } else {
            const Words back{"-C", channel_to(kNear)};
            start(pong, kFar, joined(ours("pong", pong), back));
            start(ping, kNear,
                  joined(joined(ours("ping", ping), back),
                         {"-m", messages, "-w", warm_up, "-L", length}));
        }
        ping.await_end();
        pong.stop();
        return summary_of(ping);
    }

    /// As its subscriber tells it.
    [[nodiscard]] nlohmann::json stream(std::size_t length, std::int64_t count) const {
        ScratchProcess subscriber(fmt::format("{}: subscriber", way_.name), platform_);
        ScratchProcess publisher(fmt::format("{}: publisher", way_.name), platform_);
        const std::string messages = fmt::to_string(count);
        start(subscriber, kFar, joined(ours("subscribe", subscriber), {"-m", messages}));
        start(publisher, kNear,
              joined(ours("publish", publisher),
                     {"-m", messages, "-L", fmt::to_string(length), "--linger", "30"}));
        subscriber.await_end();
        publisher.kill();  // It lingers, because a slow subscriber may still need its data.
        return summary_of(subscriber);
    }

    [[nodiscard]] std::string this_program() const {
        return fmt::format("/proc/{}/exe", platform_.system.process_id());
    }
    [[nodiscard]] Words ours(const char* program, const ScratchProcess& process) const {
        return joined({this_program(), program},
                      {"--driver", "--dir", process.directory() + "/aeron", "--json", "--idle",
                       "spin", "-c", channel_to(kFar)});
    }
    [[nodiscard]] Words upstreams(const char* side, const ScratchProcess& process) const {
        return joined(UpstreamFiles::from_environment(platform_).java(),
                      {"RoundTrips", side, process.directory() + "/aeron"});
    }
    void start(ScratchProcess& process, std::size_t host, const Words& program) const {
        process.start(
            joined({"ip", "netns", "exec", cable_.host(host), "env", "AERON_THREADING_MODE=INVOKER",
                    fmt::format("TERN_DRIVER_XDP_INTERFACES={}", way_.interfaces),
                    fmt::format("TERN_DRIVER_SOCKET_BUSY_POLL={}", way_.is_busy_polling)},
                   program));
    }
    static std::string channel_to(std::size_t host) {
        return fmt::format("aeron:udp?endpoint={}:20123", Cable::address(host));
    }
    static nlohmann::json summary_of(ScratchProcess& process) {
        const std::string said = process.log_tail();
        return nlohmann::json::parse(said.substr(said.rfind("{\"")));
    }

    const Way& way_;
    const Cable& cable_;
    const NetworkBenchOptions& options_;
    platform::Platform platform_;
};

using NetworkReport = std::array<NetworkFigures, kWays.size()>;

void print_network_table(const NetworkReport& report) {
    fmt::print("\n{:<16}{:>10}{:>8}{:>10}{:>8}{:>12}{:>14}\n", "median of rounds", "p50, us",
               "ratio", "p99, us", "ratio", "32 B, M/s", "1 KiB, MB/s");
    for (std::size_t i = 0; i < kWays.size(); ++i) {
        const auto& [p50_us, p99_us, small, large] = report[i];
        fmt::print("{:<16}{:>10.1f}{:>8.2f}{:>10.1f}{:>8.2f}", kWays[i].name, median(p50_us),
                   median(p50_us) / median(report[0][0]), median(p99_us),
                   median(p99_us) / median(report[0][1]));
        if (!small.empty()) fmt::print("{:>12.1f}{:>14.0f}", median(small), median(large));
        fmt::print("\n");
    }
}

void print_network_json(const NetworkReport& report) {
    nlohmann::ordered_json json;
    for (std::size_t i = 0; i < kWays.size(); ++i) {
        for (std::size_t column = 0; column < kNetworkColumns.size(); ++column) {
            json[kWays[i].name][kNetworkColumns[column]] = report[i][column];
        }
    }
    fmt::print("{}\n", json.dump());
}

void run(const NetworkBenchOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    const Cable cable(platform.system.process_id());
    NetworkReport report;
    for (int round = 0; round < options.rounds; ++round) {
        for (std::size_t i = 0; i < kWays.size(); ++i) {
            NetworkRound(kWays[i], cable, options, platform).measure(report[i]);
            fmt::print(stderr, "round {} of {}: {}: p50 {:.1f} us, p99 {:.1f} us\n", round + 1,
                       options.rounds, kWays[i].name, report[i][0].back(), report[i][1].back());
        }
    }
    (options.json ? print_network_json : print_network_table)(report);
}

}  // namespace

void add_network_bench(Command& bench) {
    auto options = std::make_shared<NetworkBenchOptions>();
    Command command = bench.add_command(
        "network", "Measure sockets and AF_XDP kernel bypass between two hosts (requires root)");
    command.add_option("--rounds", options->rounds, "Number of rounds; each restarts every driver")
        .positive()
        .show_default();
    command.add_option("--messages", options->messages, "Round trips per round")
        .positive()
        .show_default();
    command.add_option("--warm-up", options->warm_up, "Warm-up round trips, which are not measured")
        .not_negative()
        .show_default();
    command.add_option("--length", options->length, "Message length in bytes for the round trips")
        .in_range(8, 1024)
        .show_default();
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer("Example: ./dev bench network --rounds 3");
    command.run([options] { run(*options); });
}

}  // namespace tern::tools::bench
