#pragma once

#include <string_view>

namespace tern {

/// Some Windows editors put an invisible byte order mark at the start of a UTF-8 file.
[[nodiscard]] constexpr std::string_view without_byte_order_mark(std::string_view text) noexcept {
    constexpr std::string_view kMark = "\xEF\xBB\xBF";
    if (text.starts_with(kMark)) text.remove_prefix(kMark.size());
    return text;
}

}  // namespace tern
