#pragma once
// What `tern kv` prints. Keys and values may be any bytes.

#include <cstdint>
#include <string>
#include <string_view>

#include "tern/node/kv_state.hpp"

namespace tern::tools {

/// A value, and a line break. As it is, for files and other programs; `is_terminal`: control
/// characters, which a terminal would obey, are escaped.
[[nodiscard]] std::string kv_value_text(std::string_view value, bool is_terminal);

/// A change in one line: "put colour green", "delete colour", control characters escaped; or as
/// JSON, with its position in the cluster's log.
[[nodiscard]] std::string kv_change_text(const node::KvCommand& change);
[[nodiscard]] std::string kv_change_json(const node::KvCommand& change, std::int64_t position);

}  // namespace tern::tools
