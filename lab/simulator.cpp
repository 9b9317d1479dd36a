// `tern sim`, for builds that nobody uses for anything else.

#include "lab/sim/command/sim_command.hpp"
#include "tern/tools/program.hpp"

int main(int argc, char** argv) {
    return tern::tools::run_program(argc, argv, {}, tern::sim::add_sim_command);
}
