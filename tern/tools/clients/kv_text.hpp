#pragma once
// What `tern kv` prints. Keys and values may be any bytes.

#include <cstdint>
#include <string>
#include <string_view>

#include "tern/node/kv_state.hpp"

namespace tern::tools {

/// For a terminal, the value is escaped. For a file or a program it is not, and only a text that
/// lacks its final line break gets one, so that a stored file comes back unchanged.
[[nodiscard]] std::string kv_value_text(std::string_view value, bool is_terminal);

/// A change in one line: "put colour green", "delete colour", escaped, also a blank in the key; or
/// as JSON, with its position in the cluster's log.
[[nodiscard]] std::string kv_change_text(const node::KvCommand& change);
[[nodiscard]] std::string kv_change_json(const node::KvCommand& change, std::int64_t position);

}  // namespace tern::tools
