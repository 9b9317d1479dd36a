#include "tern/tools/user_data.hpp"

#include <algorithm>

#include "tern/base/append_format.hpp"
#include "tern/base/error.hpp"
#include "tern/base/utf8.hpp"
#include "tern/node/event_text.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {

std::string data_text(std::string_view bytes) {
    std::string doubled;
    for (const char c : bytes) doubled.append(c == '\\' ? 2 : 1, c);
    return escaped(doubled);
}

void add_data(nlohmann::ordered_json& object, const std::string& name, std::string_view bytes) {
    if (node::is_valid_utf8(bytes)) {
        object[name] = bytes;
    } else {
        object[name] = nullptr;
        object[name + "_base64"] = node::to_base64(as_bytes(bytes));
    }
}

std::string escaped_json(std::string_view json) {
    std::string safe;
    while (!json.empty()) {
        const auto character = json.substr(0, std::max<std::size_t>(utf8_length(json), 1));
        const auto last = static_cast<unsigned char>(character.back());
        if (begins_with_control(character) && last >= 0x7F) {
            append_format(safe, "\\u{:04x}", last);
        } else {
            safe += character;
        }
        json.remove_prefix(character.size());
    }
    return safe;
}

std::string data_line(const nlohmann::ordered_json& json) { return escaped_json(to_line(json)); }

void write_or_fail(std::string_view text) {
    if (!write_text(stdout, text)) throw Error("cannot write to the standard output");
}

}  // namespace tern::tools
