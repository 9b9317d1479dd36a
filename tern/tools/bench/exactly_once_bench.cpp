// tern bench exactly-once: the echo service of three members, with plain messages and with calls.

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/client/exactly_once_client.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/tools/bench/bench_directory.hpp"
#include "tern/tools/bench/benches.hpp"
#include "tern/tools/bench/client_driver.hpp"
#include "tern/tools/bench/ratio_estimate.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools::bench {
namespace {

/// Does what EchoClient does, with calls. Only LoadClient limits the commands in flight.
class CallingEchoClient final : public LoadClient {
  public:
    CallingEchoClient(const EchoClient::Place& place, const platform::Platform& platform)
        : LoadClient(platform.clock),
          beside_(place.beside),
          idle_(platform::make_idle_strategy(place.idle_strategy)) {
        client::Context aeron;
        aeron.aeron_directory = place.aeron_directory;
        aeron.use_conductor_invoker = true;
        aeron.await_idle = [this] { idle(0); };
        aeron_ = client::Aeron::connect(std::move(aeron), platform);
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?term-length=" + place.term_length;
        context.ingress_endpoints = place.ingress_endpoints;
        context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=" + place.term_length;
        cluster::CallOptions options{.on_result = [this](const auto& result) { on_result(result); },
                                     .max_calls = UINT32_MAX};
        client_ = std::make_unique<cluster::ExactlyOnceClient>(
            std::move(context), std::move(options), *aeron_, platform,
            [this](int work) { idle(work); });
    }

    [[nodiscard]] std::int64_t sent() const noexcept override { return sent_; }
    [[nodiscard]] std::int64_t answered() const noexcept override { return answered_; }
    void poll() override { idle(client_->poll()); }

  private:
    [[nodiscard]] bool offer(std::size_t length) override {
        message_.resize(length);
        store(message_.data(), sent_ + 1);
        if (!client_->call_async(message_)) return false;
        ++sent_;
        return true;
    }
    /// Each call has a timeout of its own.
    void poll_until(const std::function<bool()>& condition, const char* /*what*/) override {
        while (!condition()) poll();
    }
    void on_result(const cluster::CallResult& result) {
        if (result.status != cluster::CallStatus::ok) throw Error(std::string(result.error));
        if (result.reply.size() != message_.size() ||
            load<std::int64_t>(result.reply.data()) != ++answered_) {
            throw Error("the echo differs from the message that was sent");
        }
    }
    void idle(int work) {
        if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
        idle_->idle(work + beside_());
    }

    std::function<int()> beside_;
    std::unique_ptr<platform::IdleStrategy> idle_;
    std::vector<std::byte> message_;
    std::int64_t sent_ = 0;
    std::int64_t answered_ = 0;
    std::unique_ptr<client::Aeron> aeron_;
    std::unique_ptr<cluster::ExactlyOnceClient> client_;
};

struct ExactlyOnceBenchOptions {
    int rounds = 5;
    double seconds = 1;
    std::int64_t messages = 10'000;
    std::string directory = "/var/tmp";
    bool syncs = false;
    bool json = false;
};

constexpr std::array kExactlyOnceRows{"round trip p50, us", "32-byte commands/s",
                                      "1 KiB commands/s", "equal log entries/s"};
using ExactlyOnceFigures = std::array<double, kExactlyOnceRows.size()>;

template <typename Client>
ExactlyOnceFigures measure_echo_cluster(const ExactlyOnceBenchOptions& options,
                                        const platform::Platform& platform) {
    std::optional<BenchDirectory> directory;
    ClusterSetup setup;
    if (options.syncs) {
        setup.settings = production_settings(1);
        setup.data_directory = directory.emplace(options.directory, platform).path();
    }
    ClusterProcesses cluster(setup, platform);
    const ClientDriver driver(cluster.member(0).directory() + "/client", platform);
    Client client(driver.place(cluster), platform);
    const auto round_trips =
        client.round_trips({.warm_up_messages = options.messages, .messages = options.messages});
    const auto duration_ns = static_cast<std::int64_t>(options.seconds * 1e9);
    const double small = client.messages_per_second(32, duration_ns);
    ExactlyOnceFigures figures{static_cast<double>(percentile(round_trips, 0.5)) / 1e3, small,
                               client.messages_per_second(1024, duration_ns), small};
    if constexpr (std::is_same_v<Client, EchoClient>) {
        // As many plain messages in flight as there are calls, each as long as a call.
        constexpr std::size_t kCallLength = 32 + cluster::CallEnvelope::kLength;
        client.set_bytes_in_flight(LoadClient::kDefaultBytesInFlight *
                                   (kCallLength + LoadClient::kEchoOverhead) /
                                   (32 + LoadClient::kEchoOverhead));
        figures.back() = client.messages_per_second(kCallLength, duration_ns);
    }
    return figures;
}

void compare_exactly_once(const ExactlyOnceBenchOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    std::array<std::vector<double>, kExactlyOnceRows.size()> plain;
    std::array<std::vector<double>, kExactlyOnceRows.size()> ratios;
    for (int round = 1; round <= options.rounds; ++round) {
        fmt::print(stderr, "round {} of {}\n", round, options.rounds);
        const auto without = measure_echo_cluster<EchoClient>(options, platform);
        const auto with = measure_echo_cluster<CallingEchoClient>(options, platform);
        for (std::size_t row = 0; row < kExactlyOnceRows.size(); ++row) {
            plain.at(row).push_back(without.at(row));
            ratios.at(row).push_back(with.at(row) / without.at(row));
        }
    }
    if (!options.json) {
        fmt::print("{:<22}{:>12}{:>14}{:>8}  {}\n", "geometric mean", "plain", "exactly-once",
                   "ratio", "95 % interval");
    }
    for (std::size_t row = 0; row < kExactlyOnceRows.size(); ++row) {
        const double without = geometric_mean(plain.at(row));
        const RatioEstimate ratio = estimate_ratio(ratios.at(row));
        if (options.json) {
            fmt::print("{}\n", to_line({{"measurement", kExactlyOnceRows.at(row)},
                                        {"plain", without},
                                        {"ratio", ratio.mean},
                                        {"ratio_low", ratio.low},
                                        {"ratio_high", ratio.high}}));
            continue;
        }
        fmt::print("{:<22}{:>12.0f}{:>14.0f}{:>8.2f}  {:.2f} to {:.2f}\n", kExactlyOnceRows.at(row),
                   without, without * ratio.mean, ratio.mean, ratio.low, ratio.high);
    }
}

}  // namespace

void add_exactly_once_bench(Command& bench) {
    auto options = std::make_shared<ExactlyOnceBenchOptions>();
    Command command = bench.add_command("exactly-once",
                                        "Measure what exactly-once commands cost an echo service");
    command
        .add_option("--rounds", options->rounds,
                    "Number of rounds; each starts two clusters in turn")
        .in_range(2, 1000)
        .show_default();
    command.add_option("--seconds", options->seconds, "Duration of each throughput measurement")
        .in_range(0.01, 60.0)
        .show_default();
    command.add_option("--messages", options->messages, "Round trips per round")
        .positive()
        .show_default();
    command.add_flag("--sync", options->syncs, "Sync and checksum the log on disk");
    command
        .add_option("--dir", options->directory,
                    "Parent directory for the members' data with --sync")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command.add_flag("--json", options->json, "Print one JSON object for each measurement");
    command.footer("Example: ./dev bench exactly-once --sync --rounds 10");
    command.run([options] { compare_exactly_once(*options); });
}

}  // namespace tern::tools::bench
