#pragma once
// Generates docs/reference/settings.md.

#include <string>

#include "tern/platform/platform.hpp"

namespace tern::tools {

[[nodiscard]] std::string settings_page(const platform::Platform& platform);

}  // namespace tern::tools
