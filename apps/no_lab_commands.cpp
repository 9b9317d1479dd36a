#include "apps/lab_commands.hpp"

std::vector<tern::tools::AddCommand> tern::tools::lab_commands() { return {}; }
