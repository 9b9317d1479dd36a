#pragma once
// The steps that a strict store charges for a call of an SQL function (STO-9). SQLite counts a call
// as one step, although it may take hours. These rules decide what a log means, so they must never
// change.

#include <cstdint>
#include <span>
#include <string_view>

#include "tern/cluster/store/sqlite_library.hpp"

namespace tern::cluster {

/// Whether the function can do more than read its arguments once.
[[nodiscard]] bool is_charged_function(std::string_view name);
[[nodiscard]] std::int64_t function_steps(std::string_view name,
                                          std::span<sqlite3_value* const> arguments);

}  // namespace tern::cluster
