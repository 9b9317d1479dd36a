#include <algorithm>

#include "lab/bench/benches.hpp"
#include "tern/tools/command.hpp"

namespace tern::tools {

double bench::median(std::vector<double> values) {
    std::ranges::sort(values);
    return values[values.size() / 2];
}

void bench::add_bench_command(Command& tern) {
    Command command = tern.add_command("bench", "Benchmark Tern against Aeron (run ./dev bench)");
    command.require_command();
    bench::add_archive_bench(command);
    bench::add_calls_bench(command);
    bench::add_cluster_bench(command);
    bench::add_http_bench(command);
    bench::add_security_bench(command);
    bench::add_join_bench(command);
    bench::add_echo_member(command);
    bench::add_defaults_bench(command);
    bench::add_metrics_bench(command);
    bench::add_network_bench(command);
    bench::add_snapshot_bench(command);
    bench::add_sockets_bench(command);
    bench::add_caller_bench(command);
    bench::add_transfer_bench(command);
    bench::add_failover_bench(command);
    bench::add_transport_bench(command);
}

}  // namespace tern::tools
