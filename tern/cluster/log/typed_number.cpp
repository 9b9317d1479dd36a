#include "tern/cluster/log/typed_number.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string>

#include "tern/base/error.hpp"
#include "tern/base/escaped.hpp"

namespace tern::cluster {

std::int64_t parse_typed_number(std::string_view option, std::string_view text) {
    constexpr std::string_view kBlanks = " \t\r\n";
    text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
    text.remove_suffix(text.size() - (text.find_last_not_of(kBlanks) + 1));
    const bool is_grouped = text.contains(',');
    bool is_valid = true;
    std::string digits;
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (is_grouped && (text.size() - i) % 4 == 0) {
            is_valid = is_valid && i > 0 && text[i] == ',';
        } else {
            is_valid = is_valid && text[i] >= '0' && text[i] <= '9';
            digits += text[i];
        }
    }
    std::int64_t number = 0;
    const auto result = std::from_chars(digits.data(), digits.data() + digits.size(), number);
    if (is_valid && result.ec == std::errc{}) return number;
    throw ConfigurationError(
        fmt::format("{} needs a whole number from 0 to 2^63 - 1, such as 4096, but got \"{}\"",
                    option, escaped(text)));
}

}  // namespace tern::cluster
