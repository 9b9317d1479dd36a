#include "tern/cluster/store/deterministic/sql_function_steps.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace tern::cluster {
namespace {

constexpr std::int64_t kStepsPerFunctionCall = 4;
constexpr std::int64_t kReadBytesPerStep = 32;
constexpr std::int64_t kComparedPairsPerStep = 256;

/// These may compare each byte of one argument with each byte of another.
constexpr auto kSearchingFunctions = std::to_array<std::string_view>(
    {"glob", "instr", "json_patch", "like", "ltrim", "replace", "rtrim", "trim", "unhex"});

bool is_searching_function(std::string_view name) {
    return std::ranges::count(kSearchingFunctions, name) != 0;
}

bool is_formatting_function(std::string_view name) { return name == "format" || name == "printf"; }

/// A number is empty, because reading it as a text would change it.
std::string_view argument_text(sqlite3_value* value) {
    const int type = sqlite().value_type(value);
    if (type != SQLITE_TEXT && type != SQLITE_BLOB) return {};
    const auto* const data = static_cast<const char*>(sqlite().value_blob(value));
    if (data == nullptr) return {};
    return {data, static_cast<std::size_t>(sqlite().value_bytes(value))};
}

/// SQLite repeats the character of `%.1000c` even when the result is already too long.
std::int64_t repeated_characters(std::span<sqlite3_value* const> arguments) {
    constexpr std::int64_t kMost = INT32_MAX;
    std::int64_t largest_argument = 0;
    for (sqlite3_value* const argument : arguments.subspan(1)) {
        const auto number = std::clamp<std::int64_t>(sqlite().value_int64(argument), -kMost, kMost);
        largest_argument = std::max({largest_argument, number, -number});
    }
    std::int64_t total = 0;
    std::string_view rest = argument_text(arguments[0]);
    for (std::size_t dot = 0; (dot = rest.find('.')) != std::string_view::npos;) {
        rest.remove_prefix(dot + 1);
        const std::size_t end = rest.find_first_not_of("0123456789*");
        if (end == 0 || end == std::string_view::npos || (rest[end] != 'c' && rest[end] != 'l'))
            continue;
        std::int64_t count = rest.starts_with('*') ? largest_argument : kMost;
        std::from_chars(rest.data(), rest.data() + end, count);
        total += std::min(count, kMost);
    }
    return total;
}

}  // namespace

bool is_charged_function(std::string_view name) {
    return is_searching_function(name) || is_formatting_function(name) ||
           name.starts_with("json") || name.starts_with("->") || name.starts_with("concat");
}

std::int64_t function_steps(std::string_view name, std::span<sqlite3_value* const> arguments) {
    if (arguments.empty()) return kStepsPerFunctionCall;
    const auto length = [](sqlite3_value* value) { return std::ssize(argument_text(value)); };
    std::int64_t bytes = 0;
    for (sqlite3_value* const argument : arguments) bytes += length(argument);
    // Each path of a JSON function searches the document again.
    if (name.starts_with("json")) bytes += length(arguments[0]) * (std::ssize(arguments) - 1);
    std::int64_t steps = kStepsPerFunctionCall + (bytes / kReadBytesPerStep);
    if (is_searching_function(name) && arguments.size() > 1)
        steps += length(arguments[0]) * length(arguments[1]) / kComparedPairsPerStep;
    if (is_formatting_function(name)) steps += repeated_characters(arguments) / kReadBytesPerStep;
    return steps;
}

}  // namespace tern::cluster
