#include "tern/tools/sql/sql_arguments.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <map>
#include <optional>

#include "tern/base/error.hpp"

namespace tern::tools {
namespace {

using SqlTokens = std::vector<std::string>;

constexpr std::string_view kSqlEqualities = " = == != <> is in ";
constexpr std::string_view kSqlOrderings = " < <= > >= between ";
/// These convert their operands, whatever their types are.
constexpr std::string_view kSqlConversions = " + - * / % & | << >> || -> ->> ";
constexpr std::string_view kSqlTermLimits =
    " , ; and as asc by case desc else end except from group having intersect join left cross "
    "inner "
    "limit offset on or order returning select set then union values when where ";
constexpr std::string_view kSqlTextFunctions =
    " char concat concat_ws date datetime format group_concat hex json_type lower ltrim printf "
    "quote "
    "replace rtrim strftime string_agg substr substring time timediff trim typeof upper ";
/// A comparison with the result of one of these is right for a number, whatever their arguments
/// are.
constexpr std::string_view kSqlUnambiguousCalls =
    " abs avg cast count instr julianday length round sum total unixepoch ";

bool is_listed(std::string_view list, std::string_view token) {
    return list.contains(fmt::format(" {} ", token));
}

bool is_sql_letter(unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c >= 0x80; }

/// Returns the length of the first token or comment.
std::size_t sql_token_length(std::string_view sql) {
    const auto through = [&](std::string_view end, std::size_t from) {
        return std::min(sql.find(end, from), sql.size()) + end.size();
    };
    if (sql.starts_with("--")) return through("\n", 2);
    if (sql.starts_with("/*")) return through("*/", 2);
    if (sql.starts_with('[')) return through("]", 1);
    if (sql.find_first_of("'\"`") == 0) return through(sql.substr(0, 1), 1);
    for (const std::string_view each :
         {"->>", "->", "||", "<<", ">>", "<=", ">=", "<>", "!=", "=="}) {
        if (sql.starts_with(each)) return each.size();
    }
    if (!is_sql_letter(static_cast<unsigned char>(sql[0])) &&
        !std::string_view("?:@$").contains(sql[0]))
        return 1;
    return static_cast<std::size_t>(std::find_if_not(sql.begin() + 1, sql.end(), is_sql_letter) -
                                    sql.begin());
}

/// Words are in lower case, a quoted name is `_`, and the AND of a BETWEEN is `between`. An opening
/// and a closing parenthesis surround the whole.
SqlTokens sql_tokens(std::string_view sql) {
    SqlTokens tokens{"("};
    int open_betweens = 0;
    while (!sql.empty()) {
        std::string token(sql.substr(0, sql_token_length(sql)));
        sql.remove_prefix(token.size());
        const auto first = static_cast<unsigned char>(token[0]);
        if (std::isspace(first) != 0 || token.starts_with("--") || token.starts_with("/*"))
            continue;
        if (is_sql_letter(first))
            std::ranges::transform(token, token.begin(),
                                   [](unsigned char c) { return std::tolower(c); });
        if (first == '"' || first == '`' || first == '[') token = "_";
        if (token == "between") ++open_betweens;
        if (token == "and" && open_betweens > 0) {
            --open_betweens;
            token = "between";
        }
        if (token != "not") tokens.push_back(token);
    }
    tokens.emplace_back(")");
    return tokens;
}

/// Returns the first token on one side that is not part of the same term, such as `a.b < f(c, d)`.
/// With `is_term` false, it returns the enclosing parenthesis.
std::size_t sql_term_limit(const SqlTokens& tokens, std::size_t at, bool goes_right,
                           bool is_term = true) {
    for (int depth = 0; at > 0 && at + 1 < tokens.size();) {
        at = goes_right ? at + 1 : at - 1;
        if (tokens[at] == (goes_right ? "(" : ")")) ++depth;
        if (tokens[at] == (goes_right ? ")" : "(") && --depth < 0) break;
        if (is_term && depth == 0 && is_listed(kSqlTermLimits, tokens[at])) break;
    }
    return at;
}

/// What the statement does with one parameter.
struct SqlUse {
    bool is_compared = false;
    bool is_ordered = false;     ///< It is compared for more than equality.
    bool is_with_column = true;  ///< The other operand is only a name.
    bool mentions_text = false;  ///< The other operand has a text function or a concatenation.
    bool is_with_text = false;   ///< The other operand is only a call of a text function.
};

SqlUse sql_use(const SqlTokens& tokens, std::size_t at) {
    SqlUse use;
    if (is_listed(kSqlConversions, tokens[at - 1]) || is_listed(kSqlConversions, tokens[at + 1]))
        return use;
    std::size_t begin = sql_term_limit(tokens, at, false);
    std::size_t end = sql_term_limit(tokens, at, true);
    const std::size_t open = sql_term_limit(tokens, at, false, false);
    const bool is_list_item = open > 0 && begin + 2 == end;
    if (is_list_item && tokens[open - 1] == "in") {
        begin = sql_term_limit(tokens, open - 1, false);
        end = open;
    } else if (is_list_item && is_listed(" min max nullif ", tokens[open - 1])) {
        use.is_compared = use.is_ordered = true;
        begin = open;
        end = sql_term_limit(tokens, at, true, false);
    }
    int depth = 0;
    SqlTokens outermost;  // Of the other operand.
    for (std::size_t i = begin + 1; i < end; ++i) {
        const std::string& token = tokens[i];
        const bool is_text =
            token == "||" || (is_listed(kSqlTextFunctions, token) && tokens[i + 1] == "(");
        use.mentions_text = use.mentions_text || is_text;
        if (depth == 0 && is_listed(kSqlOrderings, token)) {
            use.is_compared = use.is_ordered = true;
        } else if (depth == 0 && is_listed(kSqlEqualities, token)) {
            use.is_compared = true;
        } else if (depth == 0 && i != at && token != ".") {
            outermost.push_back(token);
        }
        depth += (token == "(" ? 1 : 0) - (token == ")" ? 1 : 0);
    }
    use.is_with_column = std::ranges::all_of(outermost, [](const std::string& token) {
        return std::ranges::all_of(token, is_sql_letter);
    });
    if (outermost.size() == 2 && outermost[1] == "(") {
        use.is_with_text = is_listed(kSqlTextFunctions, outermost[0]);
        if (is_listed(kSqlUnambiguousCalls, outermost[0])) use.mentions_text = false;
    }
    return use;
}

/// Returns the uses of each parameter, by SQLite's number for it, which counts from 1.
std::multimap<std::size_t, SqlUse> sql_uses(const SqlTokens& tokens) {
    std::multimap<std::size_t, SqlUse> uses;
    std::map<std::string, std::size_t> names;
    std::size_t highest = 0;
    for (std::size_t at = 1; at + 1 < tokens.size(); ++at) {
        const std::string& token = tokens[at];
        if (!std::string_view("?:@$").contains(token[0])) continue;
        std::size_t number = highest + 1;
        if (token[0] == '?') {
            std::from_chars(token.data() + 1, token.data() + token.size(), number);
        } else {
            number = names.try_emplace(token, number).first->second;
        }
        highest = std::max(highest, number);
        uses.emplace(number, sql_use(tokens, at));
    }
    return uses;
}

/// Returns the value of any text that SQLite would convert for a numeric column.
std::optional<double> sql_number(std::string_view text) {
    constexpr std::string_view kSpace = " \t\r\n";
    text.remove_prefix(std::min(text.find_first_not_of(kSpace), text.size()));
    text.remove_suffix(text.size() - (text.find_last_not_of(kSpace) + 1));
    if (text.starts_with('+')) text.remove_prefix(1);
    double number = 0;
    const char* const end = text.data() + text.size();
    if (text.empty() || text.find_first_not_of("0123456789.eE+-") != std::string_view::npos ||
        std::from_chars(text.data(), end, number).ptr != end)
        return std::nullopt;
    return number;
}

/// Returns the number if SQLite converts it back to the same text, and otherwise null.
nlohmann::json exact_sql_number(const std::string& text, double real) {
    std::int64_t integer = 0;
    std::from_chars(text.data(), text.data() + text.size(), integer);
    if (fmt::to_string(integer) == text) return integer;
    std::string written = fmt::format("{:.15g}", real);
    if (!written.contains('.')) written += ".0";
    if (written == text && !text.contains('e') && text != "-0.0") return real;
    return nullptr;
}

}  // namespace

nlohmann::json type_sql_arguments(std::string_view statement,
                                  const std::vector<std::string>& arguments) {
    const auto uses = sql_uses(sql_tokens(statement));
    auto values = nlohmann::json::array();
    for (const std::string& argument : arguments) {
        auto& value = values.emplace_back(argument);
        const auto real = sql_number(argument);
        if (!real) continue;
        const auto number = exact_sql_number(argument, *real);
        if (!number.is_null()) value = number;
        for (auto [each, end] = uses.equal_range(values.size()); each != end; ++each) {
            const SqlUse& use = each->second;
            if (!use.is_compared) continue;
            if (use.is_with_text && !use.is_ordered && uses.count(values.size()) == 1) {
                value = argument;
            } else if (use.mentions_text ||
                       (number.is_null() && (use.is_ordered || !use.is_with_column))) {
                throw ConfigurationError(fmt::format(
                    "argument {}, '{}', could be compared as a number or as a text, with different "
                    "results. Write CAST(? AS NUMERIC) or CAST(? AS TEXT) in the place of its ?. "
                    "Nothing was changed",
                    values.size(), argument));
            }
        }
    }
    return values;
}

}  // namespace tern::tools
