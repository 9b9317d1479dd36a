#include "tern/base/escaped.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/utf8.hpp"

namespace tern {

std::string escaped(std::string_view text) {
    std::string line;
    while (!text.empty()) {
        const bool is_unsafe =
            begins_with_control(text) || text.starts_with("\u2028") || text.starts_with("\u2029");
        const std::size_t length = is_unsafe ? 0 : utf8_length(text);
        if (length > 0) {
            line += text.substr(0, length);
        } else if (text.front() == '\n') {
            line += "\\n";
        } else if (text.front() == '\t') {
            line += "\\t";
        } else {
            line += fmt::format("\\x{:02x}", static_cast<unsigned char>(text.front()));
        }
        text.remove_prefix(std::max<std::size_t>(length, 1));
    }
    return line;
}

}  // namespace tern
