#include "tern/base/property_file.hpp"

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <optional>

#include "tern/base/error.hpp"

namespace tern {
namespace {

constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
constexpr std::string_view kLineBlanks = " \t\f";
constexpr char32_t kReplacement = 0xFFFD;

[[noreturn]] void fail_at(std::string_view source, int line, std::string_view what) {
    throw ConfigurationError(fmt::format("{}: line {} malformed: {}", source, line, what));
}

// Encodings -------------------------------------------------------------------------------------

void append_utf8(std::string& text, char32_t code) {
    const auto put = [&text](char32_t byte) { text += static_cast<char>(byte); };
    const auto put_rest = [&](int shift) { put(0x80 | ((code >> shift) & 0x3F)); };
    if (code < 0x80) {
        put(code);
    } else if (code < 0x800) {
        put(0xC0 | (code >> 6));
        put_rest(0);
    } else if (code < 0x10000) {
        put(0xE0 | (code >> 12));
        put_rest(6);
        put_rest(0);
    } else {
        put(0xF0 | (code >> 18));
        put_rest(12);
        put_rest(6);
        put_rest(0);
    }
}

/// How many bytes follow the first one of a character; nullopt when no character begins so.
std::optional<std::size_t> following_bytes(unsigned char first) {
    if (first < 0x80) return 0;
    if (first >= 0xC2 && first < 0xE0) return 1;
    if (first >= 0xE0 && first < 0xF0) return 2;
    if (first >= 0xF0 && first < 0xF5) return 3;
    return std::nullopt;
}

bool is_utf8(std::string_view text) {
    for (std::size_t at = 0; at < text.size();) {
        const auto following = following_bytes(static_cast<unsigned char>(text[at]));
        if (!following || at + *following >= text.size()) return false;
        for (std::size_t i = 1; i <= *following; ++i) {
            if ((static_cast<unsigned char>(text[at + i]) & 0xC0) != 0x80) return false;
        }
        at += *following + 1;
    }
    return true;
}

/// Without its byte order mark.
std::string_view checked_text(std::string_view text, std::string_view source) {
    if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF") ||
        text.find('\0') != std::string_view::npos) {
        throw ConfigurationError(
            fmt::format("{}: the file is not UTF-8 (it looks like UTF-16). Save it with UTF-8 "
                        "encoding, or convert it with: iconv -f UTF-16 -t UTF-8",
                        source));
    }
    if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
    return text;
}

std::string from_latin1(std::string_view text) {
    std::string converted;
    for (const char c : text) append_utf8(converted, static_cast<unsigned char>(c));
    return converted;
}

// Lines -----------------------------------------------------------------------------------------

/// Takes the first line off the text. Lines end with LF, CR or both.
std::string_view take_line(std::string_view& text) {
    const auto end = text.find_first_of("\r\n");
    const std::string_view line = text.substr(0, end);
    if (end == std::string_view::npos) {
        text = {};
    } else {
        text.remove_prefix(end + (text.substr(end).starts_with("\r\n") ? 2 : 1));
    }
    return line;
}

std::string_view without_leading_blanks(std::string_view text) {
    const auto first = text.find_first_not_of(kLineBlanks);
    return first == std::string_view::npos ? std::string_view{} : text.substr(first);
}

bool is_note(std::string_view line) { return line.starts_with('#') || line.starts_with('!'); }

/// An odd number of backslashes at its end: the last one is no escaped backslash.
bool goes_on(std::string_view line) {
    const auto last = line.find_last_not_of('\\');
    const std::size_t count = last == std::string_view::npos ? line.size() : line.size() - last - 1;
    return count % 2 == 1;
}

// Names and values ------------------------------------------------------------------------------

/// Four hexadecimal digits at the beginning.
std::optional<char32_t> parse_unit(std::string_view digits) {
    if (digits.size() < 4) return std::nullopt;
    std::uint32_t unit = 0;
    const char* const end = digits.data() + 4;
    const auto [rest, error] = std::from_chars(digits.data(), end, unit, 16);
    if (error != std::errc{} || rest != end) return std::nullopt;
    return unit;
}

/// What stands behind "\u", of which it takes the digits. Characters beyond 16 bits are two units.
char32_t take_character(std::string_view& text, std::string_view source, int line) {
    const auto unit = parse_unit(text);
    if (!unit) fail_at(source, line, "expected four hexadecimal digits after \\u");
    text.remove_prefix(4);
    if (*unit < 0xD800 || *unit > 0xDFFF) return *unit;
    const auto low = text.starts_with("\\u") ? parse_unit(text.substr(2)) : std::nullopt;
    if (*unit > 0xDBFF || !low || *low < 0xDC00 || *low > 0xDFFF) return kReplacement;
    text.remove_prefix(6);
    return 0x10000 + ((*unit - 0xD800) << 10) + (*low - 0xDC00);
}

std::string without_escapes(std::string_view text, std::string_view source, int line) {
    std::string plain;
    while (!text.empty()) {
        const char c = text.front();
        text.remove_prefix(1);
        if (c != '\\' || text.empty()) {
            plain += c;
            continue;
        }
        const char escaped = text.front();
        text.remove_prefix(1);
        if (escaped == 'u') {
            append_utf8(plain, take_character(text, source, line));
        } else {
            constexpr std::string_view kLetters = "tnrf";
            const auto letter = kLetters.find(escaped);
            plain += letter == std::string_view::npos ? escaped : "\t\n\r\f"[letter];
        }
    }
    return plain;
}

std::size_t length_of_name(std::string_view line) {
    std::size_t at = 0;
    while (at < line.size() &&
           std::string_view("=: \t\f").find(line[at]) == std::string_view::npos) {
        at += line[at] == '\\' ? 2U : 1U;
    }
    return std::min(at, line.size());
}

PropertyLine split_at_sign(std::string_view line, std::string_view source, int number) {
    const std::size_t length = length_of_name(line);
    if (length == 0) fail_at(source, number, "expected name=value");
    std::string_view value = without_leading_blanks(line.substr(length));
    const bool has_sign = value.starts_with('=') || value.starts_with(':');
    if (has_sign) value = without_leading_blanks(value.substr(1));
    return {.name = without_escapes(line.substr(0, length), source, number),
            .value = without_escapes(value, source, number),
            .number = number,
            .has_sign = has_sign};
}

PropertyLine parse_whole_line(std::string_view given, std::string_view source, int number) {
    const bool is_readable = is_utf8(given);
    const std::string line = is_readable ? std::string(given) : from_latin1(given);
    PropertyLine parsed = split_at_sign(line, source, number);
    parsed.is_utf8 = is_readable;
    return parsed;
}

}  // namespace

std::vector<PropertyLine> parse_property_file(std::string_view text, std::string_view source) {
    std::vector<PropertyLine> lines;
    std::string whole;  // of several lines that belong together
    int number = 0;
    for (std::string_view rest = checked_text(text, source); !rest.empty();) {
        const std::string_view line = without_leading_blanks(take_line(rest));
        ++number;
        if (is_note(line)) continue;
        const bool is_open = goes_on(line);
        whole += line.substr(0, line.size() - (is_open ? 1 : 0));
        if ((is_open && !rest.empty()) || whole.empty()) continue;
        lines.push_back(parse_whole_line(whole, source, number));
        whole.clear();
    }
    if (!whole.empty()) lines.push_back(parse_whole_line(whole, source, number));
    return lines;
}

}  // namespace tern
