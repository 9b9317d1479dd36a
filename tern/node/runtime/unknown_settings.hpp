#pragma once
// Reports the settings that no component has read.

#include <string>
#include <string_view>
#include <vector>

#include "tern/base/properties.hpp"

namespace tern::node {

/// Call it once everything has been read. It logs the properties' warnings, and throws
/// ConfigurationError for an unknown `tern.*` setting. Aeron's names only cause a warning, because
/// a file may be shared with Aeron's processes. With `shares_environment`, unknown TERN_ variables
/// may belong to the user's program, and are accepted.
void refuse_unknown_settings(const Properties& properties, bool shares_environment = false);

/// Logs a warning for each name, with a suggestion. `component` includes its article.
void warn_of_unknown(const std::vector<std::string>& names, std::string_view component,
                     const Properties& properties);

}  // namespace tern::node
