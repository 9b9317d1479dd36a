// tern bench security: a cluster and a stream, sealed and in the clear.

#include <fmt/format.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "lab/bench/bench_directory.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/client_crowd.hpp"
#include "lab/bench/client_driver.hpp"
#include "lab/bench/driver_process.hpp"
#include "lab/bench/ratio_estimate.hpp"
#include "lab/bench/transport.hpp"
#include "tern/cluster/client/ingress_members.hpp"
#include "tern/driver/security/tls.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/certs/authority_directory.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools::bench {
namespace {

struct SecurityBenchOptions {
    int rounds = 5;
    double seconds = 1;
    std::int64_t messages = 3'000;
    int clients = 1'000;
    std::string directory = "/var/tmp";
    bool syncs = false;
    bool json = false;
};

/// Without members, it stands for a run in the clear.
struct BenchIdentities {
    std::vector<std::string> members{};
    std::string client{};
};

struct SecurityRow {
    std::string name;
    std::vector<double> clear{};
    std::vector<double> ratios{};
};

class SecurityBench {
  public:
    explicit SecurityBench(const SecurityBenchOptions& options) : options_(options) {
        AuthorityDirectory authority(directory_.file("certs"), platform_);
        authority.create("require", 1);
        for (int id = 0; id < ClusterProcesses::kSize; ++id) {
            sealed_.members.push_back(
                authority.issue(fmt::format("member-{}", id), fmt::format("member:{}", id), {}, 1));
        }
        sealed_.client = authority.issue("client", "client", {}, 1);
        authority.sync();
    }

    void run_round() {
        const auto clear = measure_cluster({});
        const auto sealed = measure_cluster(sealed_);
        for (std::size_t i = 0; i < clear.size(); ++i) add(i, clear.at(i), sealed.at(i));
        const double stream = measure_stream(DriverKind::tern, sealed_.client);
        add(3, measure_stream(DriverKind::tern, {}), stream);
        add(4, measure_stream(DriverKind::upstream, {}), stream);
        if (options_.clients == 0) return;
        const double failover_ms = measure_failover({});
        add(5, failover_ms, measure_failover(sealed_));
        add(6, failover_ms, failover_ms + measure_bare_handshakes());
    }

    void print() const {
        if (!options_.json) {
            fmt::print("{:<34}{:>10}{:>10}{:>8}  {}\n", "geometric mean", "clear", "sealed",
                       "ratio", "95 % interval");
        }
        for (const SecurityRow& row : rows_) {
            if (row.clear.empty()) continue;
            const double clear = geometric_mean(row.clear);
            const RatioEstimate ratio = estimate_ratio(row.ratios);
            fmt::print(
                "{}\n",
                options_.json
                    ? to_line({{"measurement", row.name},
                               {"clear", clear},
                               {"ratio", ratio.mean},
                               {"ratio_low", ratio.low},
                               {"ratio_high", ratio.high}})
                    : fmt::format("{:<34}{:>10.0f}{:>10.0f}{:>8.2f}  {:.2f} to {:.2f}", row.name,
                                  clear, clear * ratio.mean, ratio.mean, ratio.low, ratio.high));
        }
    }

  private:
    void add(std::size_t row, double clear, double sealed) {
        rows_.at(row).clear.push_back(clear);
        rows_.at(row).ratios.push_back(sealed / clear);
    }
    [[nodiscard]] std::int64_t duration_ns() const {
        return static_cast<std::int64_t>(options_.seconds * 1e9);
    }
    [[nodiscard]] ClusterSetup setup(const BenchIdentities& identities,
                                     const BenchDirectory& data) const {
        ClusterSetup setup{.settings = production_settings(options_.syncs ? 1 : 0),
                           .data_directory = options_.syncs ? data.path() : "",
                           .certs = identities.members};
        setup.settings.push_back(
            fmt::format("aeron.cluster.max.sessions={}", options_.clients + 10));
        return setup;
    }

    [[nodiscard]] std::array<double, 3> measure_cluster(const BenchIdentities& identities) const {
        const BenchDirectory data(directory_.path(), platform_);
        ClusterProcesses cluster(setup(identities, data), platform_);
        const ClientDriver driver(cluster.member(0).directory() + "/client", platform_,
                                  identities.client);
        EchoClient client(driver.place(cluster), platform_);
        client.set_bytes_in_flight(1 << 20);
        const auto round_trips = client.round_trips(
            {.warm_up_messages = options_.messages, .messages = options_.messages});
        return {static_cast<double>(percentile(round_trips, 0.5)) / 1e3,
                client.messages_per_second(32, duration_ns()),
                client.messages_per_second(1024, duration_ns())};
    }

    [[nodiscard]] double measure_stream(DriverKind kind, const std::string& certs) const {
        std::vector<std::string> settings{"aeron.threading.mode=SHARED"};
        if (!certs.empty()) settings.push_back("tern.driver.certs=" + certs);
        DriverProcess driver(kind, settings, upstream_, platform_);
        const auto channel = "aeron:udp?endpoint=" + free_endpoints(platform_.network, 1).front();
        const auto throughput = measure_throughput(driver.aeron_directory(), channel, {1024},
                                                   {2 * duration_ns(), duration_ns()}, platform_);
        driver.stop();
        return throughput.megabytes_per_second();
    }

    /// Throws if the reconnecting clients cause another election.
    [[nodiscard]] double measure_failover(const BenchIdentities& identities) const {
        namespace type = memory::counter_type;
        const BenchDirectory data(directory_.path(), platform_);
        ClusterProcesses cluster(setup(identities, data), platform_);
        const ClientDriver driver(cluster.member(0).directory() + "/client", platform_,
                                  identities.client);
        std::int32_t leader = 0;
        while (cluster.counter(leader, type::kClusterNodeRole) != 2) leader = (leader + 1) % 3;
        ClientCrowd crowd(
            driver.place(fmt::format("{}={}", leader,
                                     cluster::parse_ingress_endpoints(cluster.ingress_endpoints())
                                         .at(static_cast<std::size_t>(leader))
                                         .endpoint)),
            static_cast<std::size_t>(options_.clients), platform_);
        crowd.await_echoes_after(-1);
        const std::int32_t survivor = (leader + 1) % 3;
        const auto elections = cluster.counter(survivor, type::kClusterElectionCount).value();
        const auto term_id = cluster.counter(leader, type::kClusterLeadershipTermId).value();
        const std::int64_t begin_ns = platform_.clock.nano_time();
        cluster.member(leader).kill();
        crowd.await_echoes_after(term_id);
        if (cluster.counter(survivor, type::kClusterElectionCount) != elections + 1)
            throw Error("the reconnecting clients have caused an election");
        return static_cast<double>(platform_.clock.nano_time() - begin_ns) / 1e6;
    }

    /// Returns the milliseconds that TLS alone costs a new leader. It takes each side of a
    /// handshake once for each client, so this runs both sides in memory.
    [[nodiscard]] double measure_bare_handshakes() const {
        const auto files = driver::read_certificate_files(sealed_.client, platform_.storage);
        const driver::TlsContext context(files, sealed_.client, nullptr);
        const auto peers = driver::PeersFile::parse(files.peers, sealed_.client);
        const std::int64_t epoch_s = platform_.clock.epoch_ms() / 1'000;
        const std::int64_t begin_ns = platform_.clock.nano_time();
        for (int i = 0; i < options_.clients; ++i) {
            driver::TlsSession initiator(context, peers, true, epoch_s);
            driver::TlsSession responder(context, peers, false, epoch_s);
            (void)responder.advance(initiator.advance(responder.advance(initiator.advance({}))));
            if (responder.state() != driver::TlsSession::State::finished)
                throw Error("a bare handshake has failed: " + responder.failure());
        }
        return static_cast<double>(platform_.clock.nano_time() - begin_ns) / 1e6;
    }

    const SecurityBenchOptions& options_;
    platform::Platform platform_ = platform::posix::make_platform();
    UpstreamFiles upstream_ = UpstreamFiles::from_environment(platform_);
    BenchDirectory directory_{options_.directory, platform_};
    BenchIdentities sealed_;
    std::vector<SecurityRow> rows_{{"cluster round trip p50, us"},
                                   {"32-byte commands/s"},
                                   {"1 KiB commands/s"},
                                   {"1 KiB stream, MB/s"},
                                   {"the same against Aeron, MB/s"},
                                   {fmt::format("failover with {} clients, ms", options_.clients)},
                                   {"clear plus bare handshakes, ms"}};
};

}  // namespace

void add_security_bench(Command& bench) {
    auto options = std::make_shared<SecurityBenchOptions>();
    Command command =
        bench.add_command("security", "Measure what sealing costs a cluster and a stream");
    command.add_option("--rounds", options->rounds, "Number of rounds")
        .in_range(2, 1000)
        .show_default();
    command.add_option("--seconds", options->seconds, "Duration of each throughput measurement")
        .in_range(0.01, 60.0)
        .show_default();
    command.add_option("--messages", options->messages, "Round trips per round")
        .positive()
        .show_default();
    command.add_option("--clients", options->clients, "Clients that fail over; 0 skips that")
        .in_range(0, 10'000)
        .show_default();
    command.add_flag("--sync", options->syncs, "Sync the log on disk");
    command
        .add_option("--dir", options->directory,
                    "Parent directory for certificates, and for data with --sync")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command.add_flag("--json", options->json, "Print one JSON object for each measurement");
    command.footer("Example: ./dev bench security --sync --rounds 10");
    command.run([options] {
        SecurityBench measured(*options);
        for (int round = 1; round <= options->rounds; ++round) {
            fmt::print(stderr, "round {} of {}\n", round, options->rounds);
            measured.run_round();
        }
        measured.print();
    });
}

}  // namespace tern::tools::bench
