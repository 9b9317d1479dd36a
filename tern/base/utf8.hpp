#pragma once
// Characters of UTF-8 in the bytes of others.

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace tern {

/// Length of the character that the text begins with; 0 where it begins with none.
[[nodiscard]] inline std::size_t utf8_length(std::string_view text) noexcept {
    const auto byte = [&](std::size_t at) {
        return at < text.size() ? static_cast<std::uint8_t>(text[at]) : std::uint8_t{0};
    };
    const std::uint8_t first = byte(0);
    if (first < 0x80) return text.empty() ? 0 : 1;
    if (first < 0xC2 || first > 0xF4) return 0;
    const std::size_t length = first >= 0xF0 ? 4 : (first >= 0xE0 ? 3 : 2);
    // The second byte rules out what is too long, a surrogate, or beyond U+10FFFF.
    const std::uint8_t low = first == 0xE0 ? 0xA0 : (first == 0xF0 ? 0x90 : 0x80);
    const std::uint8_t high = first == 0xED ? 0x9F : (first == 0xF4 ? 0x8F : 0xBF);
    if (byte(1) < low || byte(1) > high) return 0;
    for (std::size_t i = 2; i < length; ++i) {
        if ((byte(i) & 0xC0) != 0x80) return 0;
    }
    return length;
}

/// It begins with one of U+0000 to U+001F, U+007F, and U+0080 to U+009F, which terminals obey.
[[nodiscard]] inline bool begins_with_control(std::string_view text) noexcept {
    if (text.empty()) return false;
    const auto first = static_cast<std::uint8_t>(text[0]);
    return first < 0x20 || first == 0x7F ||
           (first == 0xC2 && utf8_length(text) == 2 && static_cast<std::uint8_t>(text[1]) < 0xA0);
}

}  // namespace tern
