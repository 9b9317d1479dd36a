// tern bench transport: streams through a media driver beside upstream's. Each round starts both
// drivers afresh, and measures the same things with the same client.

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>

#include "lab/bench/bench_client.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/driver_process.hpp"
#include "lab/bench/transport.hpp"
#include "tern/base/duration.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::tools::bench {
namespace {

constexpr std::size_t kSmall = 32;
constexpr std::size_t kMedium = 1024;
constexpr std::size_t kLarge = 8192;
/// A receiver's window of 4 MiB, with socket buffers that hold it.
constexpr const char* kLargeWindow = "|rcv-wnd=4m|so-rcvbuf=4m|so-sndbuf=4m";

struct TransportBenchOptions {
    std::string threading = "shared";
    std::string only;
    std::vector<std::string> settings;  ///< "name=value", of both drivers
    int rounds = 3;
    double warm_up_s = 3;
    double seconds = 3;
    bool json = false;
};

/// What one row of the report is measured with.
struct Setting {
    std::string aeron_directory;
    const DriverProcess& driver;
    const UpstreamFiles& upstream;
    MeasuredTime time;
    platform::Platform platform;
};

using Values = std::vector<double>;

/// One measurement, which fills a row of the report for each of its units.
struct TransportRow {
    TransportRow(std::string row, double (*one)(const Setting&))
        : name(std::move(row)), measure([one](const Setting& s) { return Values{one(s)}; }) {}
    TransportRow(std::string row, std::vector<std::string> its_units,
                 std::function<Values(const Setting&)> all)
        : name(std::move(row)), units(std::move(its_units)), measure(std::move(all)) {}

    std::string name;
    std::vector<std::string> units{""};
    std::function<Values(const Setting&)> measure;
};

/// The driver's share of one CPU since this was made, in percent.
class CpuShare {
  public:
    explicit CpuShare(const Setting& setting) : setting_(setting) {}
    [[nodiscard]] double percent() const {
        return 100.0 * static_cast<double>(setting_.driver.cpu_time_ns() - cpu_ns_) /
               static_cast<double>(setting_.platform.clock.nano_time() - begin_ns_);
    }

  private:
    const Setting& setting_;
    std::int64_t begin_ns_ = setting_.platform.clock.nano_time();
    std::int64_t cpu_ns_ = setting_.driver.cpu_time_ns();
};

std::string udp_channel(const Setting& setting, const char* parameters = "") {
    return "aeron:udp?endpoint=" + free_endpoints(setting.platform.network, 1).front() + parameters;
}

Throughput stream(const Setting& setting, const std::string& channel,
                  const std::vector<std::size_t>& lengths) {
    return measure_throughput(setting.aeron_directory, channel, lengths, setting.time,
                              setting.platform);
}

/// Runs a class of tests/interop/java, and returns the two numbers of its result.
std::array<std::int64_t, 2> run_java_client(const Setting& setting,
                                            std::vector<std::string> words) {
    ScratchProcess client("Aeron's Java client", setting.platform);
    auto arguments = setting.upstream.java();
    words.push_back(fmt::to_string(setting.time.warm_up_ns));
    words.push_back(fmt::to_string(setting.time.measured_ns));
    arguments.insert(arguments.end(), words.begin(), words.end());
    client.start(std::move(arguments));
    client.await_end();
    std::array<std::int64_t, 2> result{};
    const std::string log = client.log_tail();
    if (std::sscanf(log.c_str(), "RESULT %ld %ld", result.data(), &result[1]) != 2)
        throw Error("Aeron's Java client printed no result:\n" + log);
    return result;
}

/// What upstream's client counts when it does the same.
double java_ipc_million_messages(const Setting& setting) {
    const auto [messages, duration_ns] = run_java_client(
        setting, {"TransportBench", setting.aeron_directory, "aeron:ipc", fmt::to_string(kStream),
                  fmt::to_string(kSmall), fmt::to_string(kBurst)});
    return Throughput{.messages = messages, .duration_ns = duration_ns}
        .million_messages_per_second();
}

/// Returns p50 and p99 in µs, and the driver's CPU use. A rate of 0 is as fast as possible.
Values round_trips(const Setting& setting, std::int64_t rate) {
    std::optional<CpuShare> cpu;
    const auto times = measure_round_trips(
        setting.aeron_directory, udp_channel(setting), udp_channel(setting), kSmall, setting.time,
        setting.platform, rate > 0 ? kNanosPerSecond / rate : 0, [&] { cpu.emplace(setting); });
    return {static_cast<double>(times.at(0.5)) / 1e3, static_cast<double>(times.at(0.99)) / 1e3,
            cpu->percent()};
}

Values java_round_trips(const Setting& setting, std::int64_t rate) {
    const auto [p50_ns, p99_ns] =
        run_java_client(setting, {"PacedRoundTrips", setting.aeron_directory, udp_channel(setting),
                                  udp_channel(setting), fmt::to_string(rate)});
    return {static_cast<double>(p50_ns) / 1e3, static_cast<double>(p99_ns) / 1e3};
}

double idle_cpu_percent(const Setting& setting) {
    const BenchClient client(setting.aeron_directory, setting.platform);
    platform::posix::park_thread(setting.time.warm_up_ns);
    const CpuShare cpu(setting);
    platform::posix::park_thread(setting.time.measured_ns);
    return cpu.percent();
}

TransportRow paced(std::int64_t rate) {
    return {fmt::format("UDP round trip{}", rate > 0 ? fmt::format(" at {}/s", rate) : " 32 B"),
            {", p50, us", ", p99, us", ", driver CPU, %"},
            [rate](const Setting& s) { return round_trips(s, rate); }};
}

TransportRow paced_in_java(std::int64_t rate) {
    return {fmt::format("UDP round trip at {}/s, Java client", rate),
            {", p50, us", ", p99, us"},
            [rate](const Setting& s) { return java_round_trips(s, rate); }};
}

const std::vector<TransportRow>& rows() {
    static const std::vector<TransportRow> all{
        {"Idle driver, CPU, %", idle_cpu_percent},
        paced(100),
        paced(1000),
        paced(10'000),
        paced(0),
        {"UDP 1 KiB, MB/s",
         [](const Setting& s) {
             return stream(s, udp_channel(s), {kMedium}).megabytes_per_second();
         }},
        {"UDP 32 B, M msgs/s",
         [](const Setting& s) {
             return stream(s, udp_channel(s), {kSmall}).million_messages_per_second();
         }},
        {"UDP 32 B to 8 KiB, MB/s",
         [](const Setting& s) {
             return stream(s, udp_channel(s), mixed_lengths(kSmall, kLarge)).megabytes_per_second();
         }},
        {"UDP 1 KiB, 4 MiB window, MB/s",
         [](const Setting& s) {
             return stream(s, udp_channel(s, kLargeWindow), {kMedium}).megabytes_per_second();
         }},
        {"UDP 32 B, 4 MiB window, M msgs/s",
         [](const Setting& s) {
             return stream(s, udp_channel(s, kLargeWindow), {kSmall}).million_messages_per_second();
         }},
        {"UDP 32 B to 8 KiB, 4 MiB window, MB/s",
         [](const Setting& s) {
             return stream(s, udp_channel(s, kLargeWindow), mixed_lengths(kSmall, kLarge))
                 .megabytes_per_second();
         }},
        {"IPC 32 B, M msgs/s",
         [](const Setting& s) {
             return stream(s, "aeron:ipc", {kSmall}).million_messages_per_second();
         }},
        {"IPC 32 B, Java client, M msgs/s", java_ipc_million_messages},
        paced_in_java(100),
        paced_in_java(1000),
        paced_in_java(10'000),
    };
    return all;
}

/// `report` has the values of each round, by row and then by driver.
void print_transport_table(const nlohmann::ordered_json& report) {
    fmt::print("\n{:<52}{:>12}{:>12}{:>10}\n", "median of rounds", "upstream", "tern", "ratio");
    for (const auto& row : report.items()) {
        const double upstream = median(row.value()["upstream"].get<Values>());
        const double tern = median(row.value()["tern"].get<Values>());
        fmt::print("{:<52}{:>12.2f}{:>12.2f}{:>10.2f}\n", row.key(), upstream, tern,
                   tern / upstream);
    }
}

std::vector<const TransportRow*> chosen_rows(const std::string& only) {
    std::vector<const TransportRow*> chosen;
    for (const TransportRow& row : rows()) {
        if (row.name.find(only) != std::string::npos) chosen.push_back(&row);
    }
    if (chosen.empty()) {
        throw ConfigurationError(fmt::format("--only {}: no row name contains this text", only));
    }
    return chosen;
}

void run(const TransportBenchOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    const auto upstream = UpstreamFiles::from_environment(platform);
    const auto chosen = chosen_rows(options.only);
    const MeasuredTime time{
        .warm_up_ns = static_cast<std::int64_t>(options.warm_up_s * kNanosPerSecond),
        .measured_ns = static_cast<std::int64_t>(options.seconds * kNanosPerSecond)};
    auto settings = options.settings;
    settings.push_back(options.threading == "shared" ? "aeron.threading.mode=SHARED"
                                                     : "aeron.threading.mode=DEDICATED");
    nlohmann::ordered_json report;
    for (int round = 0; round < options.rounds; ++round) {
        for (const DriverKind kind : kDriverKinds) {
            DriverProcess driver(kind, settings, upstream, platform);
            const Setting setting{driver.aeron_directory(), driver, upstream, time, platform};
            for (const TransportRow* row : chosen) {
                const Values values = row->measure(setting);
                for (std::size_t i = 0; i < values.size(); ++i) {
                    const std::string name = row->name + row->units[i];
                    fmt::print(stderr, "round {} of {}: {}: {}: {:.2f}\n", round + 1,
                               options.rounds, to_string(kind), name, values[i]);
                    report[name][std::string(to_string(kind))].push_back(values[i]);
                }
            }
            driver.stop();
        }
    }
    options.json ? fmt::print("{}\n", report.dump()) : print_transport_table(report);
}

}  // namespace

void add_transport_bench(Command& bench) {
    auto options = std::make_shared<TransportBenchOptions>();
    Command command = bench.add_command(
        "transport", "Measure a media driver's latency and throughput over UDP and IPC");
    command.add_option("--threading", options->threading, "Threading mode of the drivers")
        .one_of({"shared", "dedicated"})
        .show_default();
    command.add_option("--only", options->only,
                       "Measure only the rows whose name contains this text");
    command.add_option("-D", options->settings, "A setting for both drivers, as NAME=VALUE")
        .value_name("NAME=VALUE");
    command.add_option("--rounds", options->rounds, "Number of rounds; each restarts both drivers")
        .positive()
        .show_default();
    command
        .add_option("--warm-up", options->warm_up_s,
                    "Warm-up time in seconds, which is not measured")
        .in_range(0.0, 600.0)
        .show_default();
    command.add_option("--seconds", options->seconds, "Measurement time for each row, in seconds")
        .in_range(0.1, 600.0)
        .show_default();
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer(
        "Examples:\n  ./dev bench transport\n"
        "  ./dev bench transport --only 'UDP 32 B' --threading dedicated --json");
    command.run([options] { run(*options); });
}

}  // namespace tern::tools::bench
