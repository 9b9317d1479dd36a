#include "tern/tools/clients/kv_text.hpp"

#include <fmt/format.h>

#include "tern/node/event_text.hpp"
#include "tern/tools/user_data.hpp"

namespace tern::tools {

std::string kv_value_text(std::string_view value, bool is_terminal) {
    if (is_terminal) return data_text(value) + "\n";
    const bool is_open_line =
        node::is_valid_utf8(value) && !value.contains('\0') && !value.ends_with('\n');
    return std::string(value) + (is_open_line ? "\n" : "");
}

std::string kv_change_text(const node::KvCommand& change) {
    std::string key;
    for (const char c : data_text(change.key)) key += c == ' ' ? "\\x20" : std::string(1, c);
    if (change.operation == node::KvOperation::del) return "delete " + key;
    return fmt::format("put {} {}", key, data_text(change.value));
}

std::string kv_change_json(const node::KvCommand& change, std::int64_t position) {
    const bool is_put = change.operation == node::KvOperation::put;
    nlohmann::ordered_json json{{"operation", is_put ? "put" : "delete"}};
    add_data(json, "key", change.key);
    if (is_put) add_data(json, "value", change.value);
    json["position"] = position;
    return data_line(json);
}

}  // namespace tern::tools
