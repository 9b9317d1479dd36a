// tern bench metrics: what a scrape costs the exporter, and a driver that carries all that it can.

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <future>
#include <nlohmann/json.hpp>

#include "lab/bench/bench_client.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/driver_process.hpp"
#include "lab/bench/transport.hpp"
#include "tern/memory/system_counters.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/metrics/http_client.hpp"

namespace tern::tools::bench {
namespace {

/// A tenth of the second that is asked about: a scrape's cost stands out of the noise ten times as
/// far.
constexpr std::int64_t kScrapeSliceNs = 100 * kNanosPerMilli;

struct MetricsBenchOptions {
    int scrapes = 100;
    bool json = false;
};

/// A driver, and `tern metrics` beside it.
class ScrapedDriver {
  public:
    explicit ScrapedDriver(const platform::Platform& platform)
        : platform_(platform),
          // The logs of thousands of publications stay empty.
          driver_(DriverKind::tern,
                  {"aeron.threading.mode=SHARED", "aeron.perform.storage.checks=false"}, {},
                  platform),
          client_(driver_.aeron_directory(), platform),
          exporter_("exporter", platform) {
        exporter_.start({"/proc/self/exe", "metrics", "--listen", "0", "--max-series", "1000000",
                         driver_.aeron_directory()});
        exporter_.await([&] { return exporter_.log_tail().contains("/metrics"); }, "listening");
        const std::string said = exporter_.log_tail();
        const std::size_t begin = said.find("//") + 2;
        address_ = platform::SocketAddress::parse(said.substr(begin, said.find("/metrics") - begin))
                       .value();
    }

    /// By publications, whose counters have a channel to parse.
    void grow_to(int counters) {
        constexpr int kCountersOfOne = 2;
        int present = 0;
        client_.aeron().counters_reader().for_each([&](std::int32_t) { ++present; });
        for (; present < counters; present += kCountersOfOne) {
            publications_.push_back(
                client_.aeron().add_exclusive_publication("aeron:ipc?term-length=64k", present));
        }
    }

    [[nodiscard]] double cpu_ms_of_a_scrape(int scrapes) {
        const std::int64_t before_ns = exporter_.cpu_time_ns();
        for (int i = 0; i < scrapes; ++i) scrape();
        return static_cast<double>(exporter_.cpu_time_ns() - before_ns) / 1e6 / scrapes;
    }

    /// Of its rate, by a scrape every second. Slices of time with one and without take turns.
    [[nodiscard]] double percent_lost(int scrapes) {
        const MeasuredTime time{.warm_up_ns = kNanosPerSecond,
                                .measured_ns = 2 * kScrapeSliceNs * scrapes};
        const std::string channel =
            "aeron:udp?endpoint=" + free_endpoints(platform_.network, 1).front();
        const std::int64_t end_ns = client_.now_ns() + time.warm_up_ns + time.measured_ns;
        auto load = std::async(std::launch::async, [&] {
            return measure_throughput(driver_.aeron_directory(), channel, {32}, time, platform_);
        });
        rest_until(end_ns - time.measured_ns);
        double scraped = 0;
        double left_alone = 0;
        do {
            scraped += rate_of_a_slice(true);
            left_alone += rate_of_a_slice(false);
        } while (client_.now_ns() + 2 * kScrapeSliceNs < end_ns);
        load.get();
        return 100 * (1 - scraped / left_alone) * kScrapeSliceNs / kNanosPerSecond;
    }

  private:
    void scrape() const {
        const auto answer = metrics::http_get(address_, "/metrics", BenchClient::kPatienceNs);
        if (!answer) throw Error("the exporter does not respond: " + answer.error());
    }
    void rest_until(std::int64_t end_ns) const {
        const std::int64_t left_ns = std::max<std::int64_t>(end_ns - client_.now_ns(), 0);
        if (platform::posix::ShutdownSignal::of_process().wait(left_ns)) throw Error("interrupted");
    }
    [[nodiscard]] double rate_of_a_slice(bool is_scraped) {
        constexpr auto kReceived = static_cast<std::int32_t>(memory::SystemCounter::bytes_received);
        const auto& counters = client_.aeron().counters_reader();
        const std::int64_t begin_ns = client_.now_ns();
        const std::int64_t before = counters.value(kReceived);
        if (is_scraped) scrape();
        rest_until(begin_ns + kScrapeSliceNs);
        return static_cast<double>(counters.value(kReceived) - before) /
               static_cast<double>(client_.now_ns() - begin_ns);
    }

    platform::Platform platform_;
    DriverProcess driver_;
    BenchClient client_;
    ScratchProcess exporter_;
    platform::SocketAddress address_;
    std::vector<std::unique_ptr<client::ExclusivePublication>> publications_;
};

void run(const MetricsBenchOptions& options) {
    ScrapedDriver driver(platform::posix::make_platform());
    nlohmann::ordered_json report;
    const auto note = [&](int counters, std::string_view what, double value) {
        const std::string name = fmt::format("{} counters: {}", counters, what);
        fmt::print(options.json ? stderr : stdout, "{:<60}{:>8.2f}\n", name, value);
        report[name] = value;
    };
    for (const int counters : {100, 1'000, 10'000}) {
        driver.grow_to(counters);
        note(counters, "CPU time of a scrape, ms", driver.cpu_ms_of_a_scrape(options.scrapes));
        note(counters, "rate lost to a scrape every second, %",
             driver.percent_lost(options.scrapes));
    }
    if (options.json) fmt::print("{}\n", report.dump());
}

}  // namespace

void add_metrics_bench(Command& bench) {
    auto options = std::make_shared<MetricsBenchOptions>();
    Command command = bench.add_command(
        "metrics", "Measure what a scrape costs the exporter and a fully loaded driver");
    command.add_option("--scrapes", options->scrapes, "Number of scrapes per measurement")
        .positive()
        .show_default();
    command.add_flag("--json", options->json, "Print the results as one JSON object");
    command.footer("Example: ./dev bench metrics --scrapes 300");
    command.run([options] { run(*options); });
}

}  // namespace tern::tools::bench
