// Arbitrary bytes, and events, as JSON (HTP-5).
#pragma once

#include <string>
#include <string_view>

#include "tern/cluster/client/events.hpp"

namespace tern::node {

/// Reads the value of a flag. Throws ConfigurationError.
[[nodiscard]] cluster::EventCursor parse_typed_cursor(std::string_view flag, std::string_view text);

[[nodiscard]] bool is_valid_utf8(std::string_view text);
[[nodiscard]] std::string to_base64(ConstBytes bytes);
/// Invalid UTF-8 becomes the replacement character.
[[nodiscard]] std::string json_string(std::string_view text);
[[nodiscard]] std::string event_json(const cluster::ServiceEvent& event);
[[nodiscard]] std::string consumers_json(const cluster::EventStatus& status);

}  // namespace tern::node
