#include "apps/lab_commands.hpp"
#include "lab/bench/benches.hpp"
#include "lab/sim/command/sim_command.hpp"

std::vector<tern::tools::AddCommand> tern::tools::lab_commands() {
    return {bench::add_bench_command, sim::add_sim_command};
}
