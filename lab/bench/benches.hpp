#pragma once
// The subcommands of `tern bench`: measurements beside upstream, on this machine, in one run.
// Absolute figures depend on the machine; the ratios are what is compared.

#include <vector>

#include "tern/tools/command.hpp"

namespace tern::tools::bench {

/// The calls of `./dev bench http` count this many names.
inline constexpr std::size_t kTallyKeys = 1000;

void add_bench_command(Command& tern);

void add_archive_bench(Command& bench);
void add_bare_http(Command& bench);
void add_bench_agent(Command& bench);
void add_caller_bench(Command& bench);
void add_calls_bench(Command& bench);
void add_cluster_bench(Command& bench);
void add_http_bench(Command& bench);
void add_security_bench(Command& bench);
void add_join_bench(Command& bench);
void add_echo_member(Command& bench);
void add_defaults_bench(Command& bench);
void add_metrics_bench(Command& bench);
void add_network_bench(Command& bench);
void add_snapshot_bench(Command& bench);
void add_sockets_bench(Command& bench);
void add_transfer_bench(Command& bench);
void add_failover_bench(Command& bench);
void add_transport_bench(Command& bench);

/// Of at least one value; the upper one of two in the middle.
[[nodiscard]] double median(std::vector<double> values);

}  // namespace tern::tools::bench
