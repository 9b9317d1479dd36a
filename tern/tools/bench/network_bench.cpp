// tern bench network: round trips between two hosts, by upstream's driver, by ours, and by ours
// past the kernel. The hosts are network namespaces with a virtual cable between them. On each is
// one thread that does all: driver and client, and it spins, so that two processors are what it
// takes.

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/bench/benches.hpp"
#include "tern/tools/bench/scratch_process.hpp"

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
            throw Error(fmt::format("it takes the rights of root to connect two hosts: ip {}: {}",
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
};
constexpr std::array kWays{Way{"upstream", true, ""}, Way{"tern", false, ""},
                           Way{"tern, busy poll", false, "", true},
                           Way{"tern, AF_XDP", false, "eth0"}};

struct RoundTrips {
    double p50_us;
    double p99_us;
};

/// `side` is ping or pong.
Words command(const Way& way, const std::string& side, const Cable& cable, std::size_t host,
              const std::string& directory, const UpstreamFiles& upstream,
              const NetworkBenchOptions& options, std::int64_t pid) {
    Words words{"ip",
                "netns",
                "exec",
                cable.host(host),
                "env",
                "AERON_THREADING_MODE=INVOKER",
                fmt::format("TERN_DRIVER_XDP_INTERFACES={}", way.interfaces),
                fmt::format("TERN_DRIVER_SOCKET_BUSY_POLL={}", way.is_busy_polling)};
    const std::string ping = fmt::format("aeron:udp?endpoint={}:20123", Cable::address(1));
    const std::string pong = fmt::format("aeron:udp?endpoint={}:20124", Cable::address(0));
    const Words counts{fmt::to_string(options.messages), fmt::to_string(options.warm_up),
                       fmt::to_string(options.length)};
    const auto add = [&words](const Words& more) {
        words.insert(words.end(), more.begin(), more.end());
    };
    if (way.is_upstream) {
        add(upstream.java());
        add({"RoundTrips", side, directory + "/aeron", ping, pong});
        add(counts);
        return words;
    }
    add({fmt::format("/proc/{}/exe", pid), side, "--driver", "--json", "--idle", "spin", "--dir",
         directory + "/aeron", "-c", ping, "-C", pong});
    if (side == "ping") add({"-m", counts[0], "-w", counts[1], "-L", counts[2]});
    return words;
}

RoundTrips measure(const Way& way, const Cable& cable, const UpstreamFiles& upstream,
                   const NetworkBenchOptions& options, platform::Platform platform) {
    ScratchProcess pong(fmt::format("{}: pong", way.name), platform);
    ScratchProcess ping(fmt::format("{}: ping", way.name), platform);
    const std::int64_t pid = platform.system.process_id();
    pong.start(command(way, "pong", cable, 1, pong.directory(), upstream, options, pid));
    ping.start(command(way, "ping", cable, 0, ping.directory(), upstream, options, pid));
    ping.await_end();
    pong.stop();
    const std::string said = ping.log_tail();
    const auto summary = nlohmann::json::parse(said.substr(said.rfind("{\"")));
    return {summary.at("p50_us"), summary.at("p99_us")};
}

void run(const NetworkBenchOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    const auto upstream = UpstreamFiles::from_environment(platform);
    const Cable cable(platform.system.process_id());
    std::array<std::vector<double>, kWays.size()> p50_us;
    std::array<std::vector<double>, kWays.size()> p99_us;
    for (int round = 0; round < options.rounds; ++round) {
        for (std::size_t i = 0; i < kWays.size(); ++i) {
            const RoundTrips measured = measure(kWays[i], cable, upstream, options, platform);
            fmt::print(stderr, "round {} of {}: {}: p50 {:.1f} us, p99 {:.1f} us\n", round + 1,
                       options.rounds, kWays[i].name, measured.p50_us, measured.p99_us);
            p50_us[i].push_back(measured.p50_us);
            p99_us[i].push_back(measured.p99_us);
        }
    }
    if (options.json) {
        nlohmann::ordered_json report;
        for (std::size_t i = 0; i < kWays.size(); ++i) {
            report[kWays[i].name] = {{"p50_us", p50_us[i]}, {"p99_us", p99_us[i]}};
        }
        fmt::print("{}\n", report.dump());
        return;
    }
    fmt::print("\n{:<16}{:>10}{:>10}{:>10}{:>10}\n", "median of rounds", "p50, us", "ratio",
               "p99, us", "ratio");
    for (std::size_t i = 0; i < kWays.size(); ++i) {
        const double p50 = median(p50_us[i]);
        const double p99 = median(p99_us[i]);
        fmt::print("{:<16}{:>10.1f}{:>10.2f}{:>10.1f}{:>10.2f}\n", kWays[i].name, p50,
                   p50 / median(p50_us[0]), p99, p99 / median(p99_us[0]));
    }
}

}  // namespace

void add_network_bench(Command& bench) {
    auto options = std::make_shared<NetworkBenchOptions>();
    Command command = bench.add_command(
        "network", "Round trips between two hosts, by sockets and past the kernel (root)");
    command.add_option("--rounds", options->rounds, "Rounds; each starts every driver afresh")
        .positive()
        .show_default();
    command.add_option("--messages", options->messages, "Round trips in a round")
        .positive()
        .show_default();
    command.add_option("--warm-up", options->warm_up, "Round trips before those that count")
        .not_negative()
        .show_default();
    command.add_option("--length", options->length, "Bytes in a message")
        .in_range(8, 1024)
        .show_default();
    command.add_flag("--json", options->json, "All rounds, as one JSON object");
    command.footer("Example: ./dev bench network --rounds 3");
    command.run([options] { run(*options); });
}

}  // namespace tern::tools::bench
