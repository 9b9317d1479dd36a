#pragma once
// What was meant by a name that nobody knows, where it is one slip of the pen away from one that
// somebody does: a letter too many, one missing, a wrong one, or two that have changed places.
//
// Unknown names pass, since others may read them; these warnings are all that is said of them.
// Thread safety: none; used at start-up.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/base/properties.hpp"

namespace tern::node {

/// Every word that one slip makes of this one, and this one of it. In lower case. None for one that
/// is longer than any name.
[[nodiscard]] std::vector<std::string> one_slip_from(std::string_view word);

/// A setting, among those that have been asked for, as "aeron.term.buffer.length".
[[nodiscard]] std::optional<std::string> meant_setting(std::string_view name,
                                                       const Properties& properties);

/// A line on stderr for each misspelt parameter of a channel.
void warn_of_misspelt_parameters(const std::string& channel);

}  // namespace tern::node
