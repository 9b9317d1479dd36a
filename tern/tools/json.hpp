#pragma once
// JSON as the commands print it.

#include <nlohmann/json.hpp>
#include <string>

namespace tern::tools {

/// On one line; bytes that are no UTF-8 are replaced. The `sql` service makes its replies with it,
/// so its output must never change. For a user's data, see user_data.hpp.
[[nodiscard]] std::string to_line(const nlohmann::ordered_json& json);

}  // namespace tern::tools
