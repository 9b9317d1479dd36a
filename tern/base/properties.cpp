#include "tern/base/properties.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>

#include "tern/base/duration.hpp"
#include "tern/base/property_file.hpp"

namespace tern {
namespace {

constexpr std::string_view kBlanks = " \t";
constexpr std::string_view kNoValue = "@null";

std::string_view skip_blanks(std::string_view text) {
    const auto first = text.find_first_not_of(kBlanks);
    return first == std::string_view::npos ? std::string_view{} : text.substr(first);
}

bool is_comment(std::string_view line) {
    return line.empty() || line.front() == '#' || line.front() == '!';
}

bool has_our_prefix(std::string_view name) {
    const std::string folded = Properties::fold(name);
    return folded.starts_with("AERON_") || folded.starts_with("TERN_");
}

struct Line {
    std::string_view name, value;
};

std::optional<Line> split_line(std::string_view line) {
    const auto separator = line.find_first_of("=:");
    if (separator == std::string_view::npos) return std::nullopt;
    std::string_view name = line.substr(0, separator);
    const auto last = name.find_last_not_of(kBlanks);
    if (last == std::string_view::npos) return std::nullopt;
    return Line{name.substr(0, last + 1), skip_blanks(line.substr(separator + 1))};
}

[[noreturn]] void refuse(std::string_view name, std::string_view value, const std::string& wanted) {
    throw ConfigurationError(fmt::format("{}={}: expected {}", name, value, wanted));
}

std::int64_t in_range(std::string_view name, std::string_view text, std::int64_t value,
                      std::int64_t min, std::int64_t max) {
    if (value < min || value > max) {
        refuse(name, text, fmt::format("a value from {} to {}", min, max));
    }
    return value;
}

}  // namespace

std::string Properties::fold(std::string_view name) {
    std::string folded(name);
    for (char& c : folded) {
        c = c == '.' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    }
    return folded;
}

void Properties::set_from_environment(
    const std::vector<std::pair<std::string, std::string>>& environment) {
    for (const auto& [name, value] : environment) {
        if (name.starts_with("AERON_") || name.starts_with("TERN_")) set(name, value);
    }
}

void Properties::set_from_define(std::string_view define) {
    const std::string_view line = skip_blanks(define);
    if (is_comment(line)) return;
    const auto parts = split_line(line);
    if (!parts) {
        throw ConfigurationError(fmt::format("malformed define: {} (write -Dname=value)", define));
    }
    set(parts->name, parts->value);
}

void Properties::set_from_text(std::string_view text, std::string_view source) {
    for (const PropertyLine& line : parse_property_file(text, source)) {
        if (!line.is_utf8) {
            warn(fmt::format("{}: line {} is not UTF-8: read as ISO-8859-1", source, line.number));
        }
        // Prose is a name and a value, too, to Java.
        const bool is_setting = line.has_sign || (!line.value.empty() && has_our_prefix(line.name));
        if (is_setting) {
            set(line.name, line.value);
        } else {
            warn(
                fmt::format("{}: line {} has no effect: expected name=value", source, line.number));
        }
    }
}

void Properties::set(std::string_view name, std::string_view value) {
    if (value.empty() || value == kNoValue) {
        entries_.erase(fold(name));
    } else {
        entries_[fold(name)] = {std::string(name), std::string(value)};
    }
}

std::optional<std::string> Properties::find(std::string_view name) const {
    const std::string key = fold(name);
    asked_.try_emplace(key, std::string(name), std::string_view{}, std::string{});
    const auto entry = entries_.find(key);
    if (entry == entries_.end()) return std::nullopt;
    return entry->second.value;
}

void Properties::remember(std::string_view name, std::string_view type,
                          std::string fallback) const {
    AskedSetting& setting = asked_[fold(name)];
    if (setting.type.empty()) setting = {std::string(name), type, std::move(fallback)};
}

std::string Properties::get(std::string_view name, std::string_view fallback) const {
    remember(name, "text", std::string(fallback));
    return find(name).value_or(std::string(fallback));
}

bool Properties::get_bool(std::string_view name, bool fallback) const {
    remember(name, "true/false", fallback ? "true" : "false");
    const auto value = find_word(name);
    if (!value) return fallback;
    if (*value == "true" || *value == "1" || *value == "on") return true;
    // Upstream's Java reads anything but "true" as false: what means no is to be no here, too.
    const std::string folded = fold(*value);
    if (folded == "FALSE" || folded == "0" || folded == "OFF" || folded == "NO") return false;
    if (name.starts_with("tern.") && (folded == "TRUE" || folded == "ON" || folded == "YES"))
        return true;
    if (name.starts_with("tern.cluster.")) refuse(name, *value, "true or false");
    warn(fmt::format("{}={}: expected true or false; using {}", name, *value, fallback));
    return fallback;
}

std::int64_t Properties::get_int(std::string_view name, std::int64_t fallback, std::int64_t min,
                                 std::int64_t max) const {
    remember(name, "number", std::to_string(fallback));
    const auto value = find_word(name);
    if (!value) return fallback;
    std::string_view digits = *value;
    const bool negative = digits.starts_with('-');
    if (negative) digits.remove_prefix(1);
    const bool hex = digits.starts_with("0x") || digits.starts_with("0X");
    if (hex) digits.remove_prefix(2);
    std::int64_t number = 0;
    const char* end = digits.data() + digits.size();
    const auto [rest, error] = std::from_chars(digits.data(), end, number, hex ? 16 : 10);
    if (error != std::errc{} || rest != end || digits.empty() || digits.front() == '-') {
        refuse(name, *value, "a whole number");
    }
    return in_range(name, *value, negative ? -number : number, min, max);
}

std::int64_t Properties::get_size(std::string_view name, std::int64_t fallback, std::int64_t min,
                                  std::int64_t max) const {
    remember(name, "size", format_size(fallback));
    const auto value = find_word(name);
    if (!value) return fallback;
    const auto size = parse_size(*value);
    if (!size) refuse(name, *value, "a size such as 4096, 64k, 16m or 1g");
    return in_range(name, *value, *size, min, max);
}

std::int64_t Properties::get_duration_ns(std::string_view name, std::int64_t fallback_ns,
                                         std::int64_t min_ns, std::int64_t max_ns) const {
    remember(name, "time", format_duration_ns(fallback_ns));
    const auto value = find_word(name);
    if (!value) return fallback_ns;
    const auto duration = parse_long_duration_ns(*value);
    if (!duration) refuse(name, *value, "a duration such as 10s, 200ms, 50us or 1000ns");
    const bool has_unit = std::isdigit(static_cast<unsigned char>(value->back())) == 0;
    if (name.starts_with("tern.") && !has_unit && *duration > 0 && *duration < kNanosPerSecond) {
        warn(fmt::format(
            "{0}={1} has no unit, so it means {1} nanoseconds; add a unit such as ms, s, h or d",
            name, *value));
    }
    return in_range(name, *value, *duration, min_ns, max_ns);
}

std::optional<std::string> Properties::find_word(std::string_view name) const {
    auto value = find(name);
    if (value) value->erase(value->find_last_not_of(kBlanks) + 1);
    return value;
}

void Properties::warn(std::string line) const {
    if (std::ranges::find(warnings_, line) == warnings_.end()) warnings_.push_back(std::move(line));
}

std::vector<std::string> Properties::unused() const {
    std::vector<std::string> names;
    for (const auto& [key, entry] : entries_) {
        if (!asked_.contains(key)) names.push_back(entry.given_name);
    }
    return names;
}

std::vector<AskedSetting> Properties::asked() const {
    std::vector<AskedSetting> settings;
    for (const auto& [key, setting] : asked_) settings.push_back(setting);
    return settings;
}

}  // namespace tern
