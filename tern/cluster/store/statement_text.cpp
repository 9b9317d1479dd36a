#include "tern/cluster/store/statement_text.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/cluster/store/store.hpp"

namespace tern::cluster {
namespace {

char lower_sql_letter(char letter) {
    return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
}

bool is_sql_word_letter(char letter) {
    const char lower = lower_sql_letter(letter);
    return (lower >= 'a' && lower <= 'z') || (letter >= '0' && letter <= '9') || letter == '_' ||
           letter == '$' || static_cast<unsigned char>(letter) >= 0x80;
}

/// Returns the offset after the next `end`, or the length if there is none.
std::size_t offset_after(std::string_view text, std::string_view end, std::size_t from) {
    const std::size_t found = text.find(end, from);
    return found == std::string_view::npos ? text.size() : found + end.size();
}

/// SQLite takes a byte order mark for space.
std::size_t sql_space_length(std::string_view text) {
    if (text.starts_with("--")) return offset_after(text, "\n", 2);
    if (text.starts_with("/*")) return offset_after(text, "*/", 2);
    if (text.starts_with("\xEF\xBB\xBF")) return 3;
    return std::min(text.find_first_not_of(" \t\n\f\r"), text.size());
}

std::size_t sql_token_length(std::string_view text) {
    if (text.empty()) return 0;
    if (text[0] == '[') return offset_after(text, "]", 1);
    std::size_t length = 0;
    if (text[0] == '\'' || text[0] == '"' || text[0] == '`') {
        while (length < text.size() && text[length] == text[0])  // A doubled quote is a letter.
            length = offset_after(text, text.substr(0, 1), length + 1);
        return length;
    }
    while (length < text.size() && is_sql_word_letter(text[length])) ++length;
    return std::max<std::size_t>(length, 1);
}

bool creates_sql_trigger(std::string_view sql) {
    for (const char* word : {"explain", "query", "plan"}) {
        if (sql_starts_with(sql, word)) take_sql_token(sql);
    }
    return sql_starts_with(sql, "create trigger") || sql_starts_with(sql, "create temp trigger") ||
           sql_starts_with(sql, "create temporary trigger");
}

}  // namespace

std::string_view take_sql_token(std::string_view& rest) noexcept {
    while (const std::size_t length = sql_space_length(rest)) rest.remove_prefix(length);
    const std::string_view token(rest.data(), sql_token_length(rest));
    rest.remove_prefix(token.size());
    return token;
}

bool sql_starts_with(std::string_view sql, std::string_view tokens) noexcept {
    for (std::string_view token; !(token = take_sql_token(tokens)).empty();) {
        if (!std::ranges::equal(take_sql_token(sql), token, {}, lower_sql_letter, lower_sql_letter))
            return false;
    }
    return true;
}

bool sql_contains(std::string_view sql, std::string_view part) noexcept {
    return !std::ranges::search(sql, part, {}, lower_sql_letter, lower_sql_letter).empty();
}

std::string quote_sql_name(std::string_view name) {
    std::string quoted = "\"";
    for (const char letter : name) quoted.append(letter == '"' ? 2 : 1, letter);
    return quoted + '"';
}

void at_line_of(std::string_view script, std::string_view statement,
                FunctionRef<void()> action) try {
    action();
} catch (const SqlError& error) {
    const auto line = 1 + std::count(script.data(), statement.data(), '\n');
    throw SqlError(fmt::format("line {}: {}", line, error.what()), error.code());
}

std::optional<SqlScript::Statement> SqlScript::next() noexcept {
    const char* const start = rest_.data();
    std::string_view first;
    while ((first = take_sql_token(rest_)) == ";") {
    }
    if (first.empty()) return std::nullopt;
    // The body of a trigger has semicolons, and ends with an END that follows one.
    const bool is_trigger = creates_sql_trigger({first.data(), rest_.data() + rest_.size()});
    bool may_end = !is_trigger;
    std::string_view last = first;
    for (std::string_view token; !(token = take_sql_token(rest_)).empty(); last = token) {
        if (token == ";" && may_end) break;
        if (is_trigger) may_end = last == ";" && sql_starts_with(token, "end");
    }
    return Statement{{first.data(), last.data() + last.size()}, {start, first.data()}};
}

}  // namespace tern::cluster
