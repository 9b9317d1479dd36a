#pragma once
// tern store import: loads an SQLite file or a dump into a running cluster.

#include "tern/tools/command_line.hpp"

namespace tern::tools {

void add_import_command(Command& store);

}  // namespace tern::tools
