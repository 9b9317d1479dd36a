#pragma once
// The subcommand `tern sim`.

#include "tern/tools/command_line.hpp"

namespace tern::sim {

void add_sim_command(tools::Command& tern);

}  // namespace tern::sim
