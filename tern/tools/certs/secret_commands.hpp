#pragma once
// The commands of `tern certs` that work on a cluster's secret, and on files granted with it.

#include <string>
#include <string_view>

#include "tern/tools/command.hpp"

namespace tern::tools {

void add_secret_commands(Command& certs);
/// Throws Error.
void set_mode_of_identity(const std::string& path, std::string_view mode);

}  // namespace tern::tools
