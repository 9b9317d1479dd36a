#include "tern/cluster/store/sql_functions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <vector>

namespace tern::cluster {
namespace {

/// The math library's other functions round differently on different machines.
constexpr std::string_view kSafeSqlFunctions =
    " -> ->> abs ceil ceiling char coalesce concat concat_ws current_date current_time"
    " current_timestamp floor format glob hex if ifnull iif instr last_insert_rowid length like"
    " likelihood likely lower ltrim max min mod nullif octet_length printf quote replace round"
    " rtrim sign sqrt substr substring trim trunc typeof unhex unicode unlikely upper zeroblob ";
constexpr std::string_view kSqlDateFunctions =
    " date datetime julianday strftime time timediff unixepoch ";

bool is_listed_function(std::string_view list, std::string_view name) {
    return list.contains(fmt::format(" {} ", name));
}

/// SQLite reads a modifier up to its first zero byte, and in either case.
bool names_local_time(sqlite3_value* value) {
    const int type = sqlite().value_type(value);
    if (type != SQLITE_TEXT && type != SQLITE_BLOB) return false;
    const auto* const data = static_cast<const char*>(sqlite().value_blob(value));
    if (data == nullptr) return false;
    std::string text(data, static_cast<std::size_t>(std::min(sqlite().value_bytes(value), 10)));
    text.resize(std::min(text.find('\0'), text.size()));
    for (char& letter : text) letter |= 'a' - 'A';
    return text == "localtime" || text == "utc";
}

}  // namespace

SqlFunctions::SqlFunctions(const SqliteConnection& connection, const char* vfs) : vfs_(vfs) {
    // Aggregate and window functions depend only on their rows.
    const SqlResult all = SqliteStatement(connection, "PRAGMA function_list").run();
    for (const SqlRow& function : all) {
        const std::string name = function[0].text();
        if (function[2].text() != "s" || name.starts_with("json") ||
            is_listed_function(kSafeSqlFunctions, name))
            continue;
        auto body = &SqlFunctions::refuse;
        if (name == "random" || name == "randomblob") body = &SqlFunctions::random;
        if (is_listed_function(kSqlDateFunctions, name)) body = &SqlFunctions::date;
        connection.check(sqlite().create_function(
            connection.get(), name.c_str(), std::max(static_cast<int>(function[4].integer()), -1),
            SQLITE_UTF8, &replacements_.emplace_back(Replacement{this, body, name}), call, nullptr,
            nullptr));
    }
}

void SqlFunctions::call(sqlite3_context* context, int count, sqlite3_value** arguments) noexcept {
    const auto& [functions, body, name] = *static_cast<Replacement*>(sqlite().user_data(context));
    try {
        (functions->*body)(name, context, {arguments, static_cast<std::size_t>(count)});
    } catch (const std::bad_alloc&) {
        sqlite().result_error_nomem(context);
    } catch (const std::exception& error) {
        sqlite().result_error(context, error.what(), -1);
    }
}

/// This is SplitMix64. A replay must get the same numbers, so it must never change.
std::uint64_t SqlFunctions::next_random() noexcept {
    std::uint64_t value = random_state_ += 0x9E37'79B9'7F4A'7C15;
    value = (value ^ (value >> 30)) * 0xBF58'476D'1CE4'E5B9;
    value = (value ^ (value >> 27)) * 0x94D0'49BB'1331'11EB;
    return value ^ (value >> 31);
}

void SqlFunctions::random(const std::string& /*name*/, sqlite3_context* context,
                          Arguments arguments) {
    if (arguments.empty()) {  // As in SQLite, abs() of the result cannot overflow.
        const auto value = static_cast<std::int64_t>(next_random());
        return sqlite().result_int64(context, std::max(value, -INT64_MAX));
    }
    const auto length = static_cast<std::size_t>(std::max(sqlite().value_int64(arguments[0]), 1LL));
    if (length > kMaxSqlValueLength) return sqlite().result_error_toobig(context);
    std::vector<std::uint64_t> words((length + 7) / 8);
    std::ranges::generate(words, [this] { return next_random(); });
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    sqlite().result_blob64(context, words.data(), length, SQLITE_TRANSIENT);
}

void SqlFunctions::date(const std::string& name, sqlite3_context* context, Arguments arguments) {
    if (std::ranges::any_of(arguments, names_local_time))
        throw Error("the store has no local time, because members may be in different time zones");
    if (!original_) original_.emplace(":memory:", vfs_);
    std::string sql = "SELECT " + name + "(";
    for (std::size_t i = 0; i < arguments.size(); ++i) sql += i == 0 ? "?" : ",?";
    const SqliteStatement statement(*original_, sql + ")");
    for (int index = 0; sqlite3_value* const argument : arguments)
        original_->check(sqlite().bind_value(statement.get(), ++index, argument));
    if (const int status = sqlite().step(statement.get()); status != SQLITE_ROW)
        original_->check(status);
    sqlite().result_value(context, sqlite().column_value(statement.get(), 0));
}

void SqlFunctions::refuse(const std::string& name, sqlite3_context* /*context*/,
                          Arguments /*arguments*/) {
    throw Error(fmt::format(
        "the store does not allow {}(), because its result could differ between members", name));
}

}  // namespace tern::cluster
