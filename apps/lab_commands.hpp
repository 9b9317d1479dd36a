#pragma once
// The commands that only a checkout's `tern` has. The packaged program links no_lab_commands.cpp.

#include <vector>

#include "tern/tools/main.hpp"

namespace tern::tools {

[[nodiscard]] std::vector<AddCommand> lab_commands();

}  // namespace tern::tools
