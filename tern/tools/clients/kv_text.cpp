#include "tern/tools/clients/kv_text.hpp"

#include <fmt/format.h>

#include "tern/tools/json.hpp"
#include "tern/tools/text.hpp"

namespace tern::tools {

std::string kv_value_text(std::string_view value, bool is_terminal) {
    return (is_terminal ? escaped(value) : std::string(value)) + "\n";
}

std::string kv_change_text(const node::KvCommand& change) {
    if (change.operation == node::KvOperation::del) return "delete " + escaped(change.key);
    return fmt::format("put {} {}", escaped(change.key), escaped(change.value));
}

std::string kv_change_json(const node::KvCommand& change, std::int64_t position) {
    const bool is_put = change.operation == node::KvOperation::put;
    nlohmann::ordered_json json{{"operation", is_put ? "put" : "delete"}, {"key", change.key}};
    if (is_put) json["value"] = change.value;
    json["position"] = position;
    return to_line(json);
}

}  // namespace tern::tools
