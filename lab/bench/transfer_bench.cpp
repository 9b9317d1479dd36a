// tern bench transfer: how long a leadership transfer interrupts a client.

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "lab/bench/bench_directory.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/client_driver.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools::bench {
namespace {

struct TransferOptions {
    std::string directory = "/var/tmp";
    int sync_level = 1;
    int rounds = 21;
    bool json = false;
};

std::vector<double> measure_transfers_ms(const TransferOptions& options) {
    const auto platform = platform::posix::make_platform();
    const BenchDirectory directory(options.directory, platform);
    ClusterProcesses cluster(
        {.settings = production_settings(options.sync_level), .data_directory = directory.path()},
        platform);
    const ClientDriver driver(cluster.member(0).directory() + "/client", platform);
    EchoClient client(driver.place(cluster), platform);
    std::vector<double> waits_ms;
    for (int round = 1; round <= options.rounds; ++round) {
        const auto successor = (client.leader() + 1) % ClusterProcesses::kSize;
        ScratchProcess tool("cluster-tool", platform);
        tool.start({"/proc/self/exe", "cluster-tool", cluster.cluster_directory(client.leader()),
                    "transfer-leadership", std::to_string(successor)});
        waits_ms.push_back(static_cast<double>(client.await_new_leader()) / 1e6);
        fmt::print(stderr, "round {} of {}: {:.1f} ms\n", round, options.rounds, waits_ms.back());
        if (client.leader() != successor) throw Error("another member than the chosen one leads");
        for (std::int32_t id = 0; id < ClusterProcesses::kSize; ++id) {
            cluster.await_in_office(id, [&] { client.poll(); });
        }
        tool.await_end();
    }
    return waits_ms;
}

}  // namespace

void add_transfer_bench(Command& bench) {
    auto options = std::make_shared<TransferOptions>();
    Command command =
        bench.add_command("transfer", "Measure how long a leadership transfer interrupts a client");
    command.add_option("--dir", options->directory, "Parent directory for the members' data")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command.add_option("--sync-level", options->sync_level, "The members' sync level")
        .in_range(0, 2)
        .show_default();
    command.add_option("--rounds", options->rounds, "Number of transfers")
        .positive()
        .show_default();
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.run([options] {
        const auto waits = measure_transfers_ms(*options);
        if (options->json) {
            return fmt::print("{}\n", nlohmann::json{{"longest_wait_ms", waits}}.dump());
        }
        fmt::print(
            "time without a reply, ms: median {:.1f}, lowest {:.1f}, highest {:.1f} (target <= "
            "30)\n",
            median(waits), std::ranges::min(waits), std::ranges::max(waits));
    });
}

}  // namespace tern::tools::bench
