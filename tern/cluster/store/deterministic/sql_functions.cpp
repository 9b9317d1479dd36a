#include "tern/cluster/store/deterministic/sql_functions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <vector>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/store/deterministic/sql_function_steps.hpp"
#include "tern/cluster/store/deterministic/sql_guard.hpp"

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

constexpr std::size_t kMaxOriginalStatements = 64;
constexpr int kMaxStrictComparedArguments = 8;
/// The second is SQLITE_RESULT_SUBTYPE, which SQLite needs from 3.45 on and ignores before.
constexpr int kSubtypeFlags = SQLITE_SUBTYPE | 0x100'0000;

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

template <int Change>
void add_to_row_count(sqlite3_context* context, int /*count*/, sqlite3_value** /*arguments*/) {
    void* const rows = sqlite().aggregate_context(context, sizeof(std::int64_t));
    if (rows == nullptr) return sqlite().result_error_nomem(context);
    *static_cast<std::int64_t*>(rows) += Change;
}

void return_row_count(sqlite3_context* context) {
    const void* const rows = sqlite().aggregate_context(context, 0);
    sqlite().result_int64(context, rows == nullptr ? 0 : *static_cast<const std::int64_t*>(rows));
}

}  // namespace

SqlFunctions::SqlFunctions(const SqliteConnection& connection, const char* vfs, SqlGuard* guard)
    : connection_(connection), vfs_(vfs), guard_(guard) {
    // Aggregate and window functions depend only on their rows.
    const SqlResult all = SqliteStatement(connection, "PRAGMA function_list").run();
    for (const SqlRow& function : all) {
        if (function[2].text() != "s") continue;
        const std::string name = function[0].text();
        const int count = std::max(static_cast<int>(function[4].integer()), -1);
        if (name.starts_with("json") || is_listed_function(kSafeSqlFunctions, name)) {
            const int flags = static_cast<int>(function[5].integer()) | kSubtypeFlags;
            if (guard != nullptr && is_charged_function(name))
                replace({this, &SqlFunctions::original, name}, count, flags);
            continue;
        }
        auto body = &SqlFunctions::refuse;
        if (name == "random" || name == "randomblob") body = &SqlFunctions::random;
        if (is_listed_function(kSqlDateFunctions, name)) body = &SqlFunctions::date;
        replace({this, body, name}, count, 0);
    }
    if (guard != nullptr) limit_single_steps();
}

void SqlFunctions::replace(const Replacement& replacement, int argument_count, int flags) {
    connection_.check(sqlite().create_function(
        connection_.get(), replacement.name.c_str(), argument_count, SQLITE_UTF8 | flags,
        &replacements_.emplace_back(replacement), call, nullptr, nullptr));
}

/// SQLite's own count(*) reads a whole table in one step. min() and max() need the collation of
/// their arguments, which a replacement could not pass on.
void SqlFunctions::limit_single_steps() {
    connection_.check(sqlite().create_window_function(
        connection_.get(), "count", 0, SQLITE_UTF8, nullptr, add_to_row_count<1>, return_row_count,
        return_row_count, add_to_row_count<-1>, nullptr));
    const int most = sqlite().limit(connection_.get(), SQLITE_LIMIT_FUNCTION_ARG, -1);
    for (int count = kMaxStrictComparedArguments + 1; count <= most; ++count) {
        for (const char* name : {"min", "max"})
            replace({this, &SqlFunctions::refuse_arguments, name}, count, 0);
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
    original(name, context, arguments);
}

void SqlFunctions::original(const std::string& name, sqlite3_context* context,
                            Arguments arguments) {
    const SqliteLibrary& library = sqlite();
    if (guard_ != nullptr && !planted(Fault::function_steps_not_charged) &&
        !guard_->charge(function_steps(name, arguments)))
        throw Error("the SQL has exceeded a limit");  // The guard's owner says which.
    const auto clear = [](sqlite3_stmt* used) {
        sqlite().reset(used);
        sqlite().clear_bindings(used);
    };
    const std::unique_ptr<sqlite3_stmt, decltype(clear)> statement(
        original_statement(name, arguments).get());
    for (const int limit : {SQLITE_LIMIT_LENGTH, SQLITE_LIMIT_LIKE_PATTERN_LENGTH})
        library.limit(original_->get(), limit, library.limit(connection_.get(), limit, -1));
    for (int index = 0; sqlite3_value* const argument : arguments)
        original_->check(library.bind_value(statement.get(), ++index, argument));
    if (const int status = library.step(statement.get()); status != SQLITE_ROW)
        original_->check(status);
    sqlite3_value* const result = library.column_value(statement.get(), 0);
    library.result_value(context, result);
    if (const unsigned subtype = library.value_subtype(result); subtype != 0)
        library.result_subtype(context, subtype);
}

/// A parameter loses the subtype that marks a text as JSON, so json() restores it.
const SqliteStatement& SqlFunctions::original_statement(const std::string& name,
                                                        Arguments arguments) {
    if (!original_) original_.emplace(":memory:", vfs_);
    std::string sql = "SELECT [" + name + "](";
    for (sqlite3_value* const argument : arguments) {
        if (!sql.ends_with('(')) sql += ',';
        const bool is_json =
            sqlite().value_subtype(argument) == 'J' && sqlite().value_type(argument) == SQLITE_TEXT;
        sql += is_json ? "json(?)" : "?";
    }
    sql += ')';
    if (original_statements_.size() == kMaxOriginalStatements) original_statements_.clear();
    return original_statements_.try_emplace(sql, *original_, sql).first->second;
}

void SqlFunctions::refuse_arguments(const std::string& name, sqlite3_context* /*context*/,
                                    Arguments /*arguments*/) {
    throw Error(fmt::format("{}() may have at most {} arguments. Use several calls", name,
                            kMaxStrictComparedArguments));
}

void SqlFunctions::refuse(const std::string& name, sqlite3_context* /*context*/,
                          Arguments /*arguments*/) {
    throw Error(fmt::format(
        "the store does not allow {}(), because its result could differ between members", name));
}

}  // namespace tern::cluster
