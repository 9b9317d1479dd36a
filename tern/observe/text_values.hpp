#pragma once
// Numbers in texts, and texts of numbers.

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tern::observe {

inline constexpr double kSecondsPerMilli = 1e-3;

/// As a label has it.
[[nodiscard]] inline std::string decimal(std::int64_t value) { return fmt::format("{}", value); }

/// Without blanks at its ends.
[[nodiscard]] inline std::string_view trimmed(std::string_view text) {
    constexpr std::string_view kBlanks = " \t\r";
    const std::size_t begin = text.find_first_not_of(kBlanks);
    if (begin == std::string_view::npos) return {};
    return text.substr(begin, text.find_last_not_of(kBlanks) - begin + 1);
}

/// Nothing else may stand in the text.
template <typename Int>
[[nodiscard]] std::optional<Int> number(std::string_view text, int base = 10) {
    Int value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
    if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return value;
}

}  // namespace tern::observe
