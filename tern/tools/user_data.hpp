// Prints a user's data, which may be any bytes, without loss and without a raw control character.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace tern::tools {

/// Returns one line, from which `printf %b` restores the bytes: escaped(), with each backslash
/// doubled.
[[nodiscard]] std::string data_text(std::string_view bytes);

/// Sets `name` to the bytes if they are UTF-8. Otherwise it sets it to null, and adds NAME_base64.
void add_data(nlohmann::ordered_json& object, const std::string& name, std::string_view bytes);

/// Escapes the control characters that JSON allows in a string: U+007F to U+009F.
[[nodiscard]] std::string escaped_json(std::string_view json);
[[nodiscard]] std::string data_line(const nlohmann::ordered_json& json);

/// Throws Error unless the standard output takes all of it.
void write_or_fail(std::string_view text);

}  // namespace tern::tools
