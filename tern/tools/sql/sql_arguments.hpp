// Gives SQL types to the arguments of `tern sql`, which a shell passes without any.
//
// The type matters because SQLite sorts every number before every text, unless a column's type
// converts one of them first. With the wrong type, a comparison holds for all rows or for none.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace tern::tools {

/// Returns a JSON array. An argument is a number if SQLite would write that number in the same way,
/// so a TEXT column stores it unchanged. Any other is a text. Throws ConfigurationError if the
/// statement compares an argument that may be meant as either, and the choice would matter.
[[nodiscard]] nlohmann::json type_sql_arguments(std::string_view statement,
                                                const std::vector<std::string>& arguments);

}  // namespace tern::tools
