#include "tern/cluster/store/plain/schema_table.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/cluster/store/sql_session.hpp"
#include "tern/cluster/store/statement_text.hpp"

namespace tern::cluster {
namespace {

constexpr std::string_view kCreateSequences = "CREATE TABLE IF NOT EXISTS sqlite_sequence";

}  // namespace

std::string hide_own_tables(std::string_view select) {
    const bool has_own = sql_starts_with(select, "with");
    if (has_own) take_sql_token(select);
    if (sql_starts_with(select, "recursive")) take_sql_token(select);
    return fmt::format(
        "WITH RECURSIVE sqlite_schema AS (SELECT * FROM main.sqlite_master WHERE tbl_name {0}),"
        "sqlite_master AS (SELECT * FROM sqlite_schema),"
        "pragma_table_list AS (SELECT * FROM main.pragma_table_list WHERE name {0}){1} {2}",
        "NOT GLOB '__tern_*'", has_own ? "," : "", select);
}

void remove_own_tables(SqlResult& result) {
    const auto is_own = [](const SqlValue& value) {
        const auto* const text = std::get_if<std::string>(&value.value());
        return text != nullptr && text->contains(SqlSession::kOwnPrefix);
    };
    std::erase_if(result.rows, [&](const SqlRow& row) { return std::ranges::any_of(row, is_own); });
}

bool has_cascading_children(SqlExecutor& own, std::string_view table) {
    return !own.execute(
                   "SELECT 1 FROM sqlite_schema AS child, pragma_foreign_key_list(child.name) AS k "
                   "WHERE child.type = 'table' AND child.name != ?1 AND k.\"table\" = ?1 COLLATE "
                   "NOCASE AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT') LIMIT 1",
                   table)
                .empty();
}

bool is_schema_row_of_dump(std::string_view sql) noexcept {
    return sql_starts_with(sql, "INSERT INTO sqlite_schema") ||
           sql_starts_with(sql, "INSERT INTO sqlite_master") ||
           sql_starts_with(sql, kCreateSequences);
}

void add_schema_row_of_dump(const SqliteConnection& connection, std::string_view sql) {
    if (sql_starts_with(sql, kCreateSequences)) {
        return connection.run_script(
            "CREATE TABLE __tern_change(id INTEGER PRIMARY KEY AUTOINCREMENT);"
            "DROP TABLE __tern_change");
    }
    for (int word = 0; word < 3; ++word) take_sql_token(sql);
    // Each ? stands for a text.
    std::string_view pattern = "(type, name, tbl_name, rootpage, sql) VALUES ('table', ?, ?, 0, ?)";
    std::vector<std::string_view> texts;
    bool is_valid = true;
    for (std::string_view wanted; !(wanted = take_sql_token(pattern)).empty();) {
        const std::string_view token = take_sql_token(sql);
        if (wanted == "?") texts.push_back(token);
        is_valid =
            is_valid && (wanted == "?" ? token.starts_with('\'') : sql_starts_with(token, wanted));
    }
    if (!is_valid || !sql.empty() || !texts[2].starts_with("'CREATE VIRTUAL TABLE ")) {
        throw SqlError("sqlite_schema takes only the virtual tables of a dump of the sqlite3 shell",
                       SQLITE_AUTH);
    }
    const ScopedSqliteFlag not_defensive(connection, SQLITE_DBCONFIG_DEFENSIVE, false);
    const ScopedSqliteFlag writable(connection, SQLITE_DBCONFIG_WRITABLE_SCHEMA, true);
    SqliteStatement(connection,
                    fmt::format("INSERT INTO sqlite_schema SELECT 'table', {0}, {0}, 0, {1} WHERE "
                                "{0} COLLATE NOCASE NOT IN (SELECT name FROM sqlite_schema)",
                                texts[0], texts[2]))
        .run();
    if (sqlite().changes64(connection.get()) == 0)
        throw SqlError(fmt::format("table {} already exists", texts[0]), SQLITE_ERROR);
}

void check_virtual_tables(const SqliteConnection& connection) {
    connection.run_script("PRAGMA writable_schema=RESET");
    const SqlResult tables =
        SqliteStatement(connection,
                        "SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage = 0")
            .run();
    for (const SqlRow& table : tables)
        connection.run_script("SELECT * FROM main." + quote_sql_name(table[0].text()) + " LIMIT 0");
}

}  // namespace tern::cluster
