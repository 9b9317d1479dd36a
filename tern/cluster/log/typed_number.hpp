#pragma once
// Positions and counts as people type or paste them.

#include <cstdint>
#include <string_view>

namespace tern::cluster {

/// Accepts decimal digits, also in groups of three as `tern stat` prints them: 1048576 or
/// 1,048,576. A leading zero does not mean octal. Throws ConfigurationError, which names the
/// option.
[[nodiscard]] std::int64_t parse_typed_number(std::string_view option, std::string_view text);

}  // namespace tern::cluster
