#pragma once
// Makes text from callers safe for a log or a terminal.

#include <string>
#include <string_view>

namespace tern {

/// Returns one line, in which control characters, Unicode's line separators and bytes that are not
/// UTF-8 are written as \n, \t or \x1b.
[[nodiscard]] std::string escaped(std::string_view text);

}  // namespace tern
