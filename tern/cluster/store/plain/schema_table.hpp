#pragma once
// What the plain rules do with SQLite's table sqlite_schema. They hide Tern's own rows of it, and
// add the rows for which a dump of the sqlite3 shell makes it writable. A service can never write
// to it directly, because that could corrupt the store.

#include <string>
#include <string_view>

#include "tern/cluster/store/sqlite_connection.hpp"

namespace tern::cluster {

/// Returns the SELECT with common table expressions that stand in for the lists of tables.
[[nodiscard]] std::string hide_own_tables(std::string_view select);
/// Removes the rows that name one of Tern's own tables.
void remove_own_tables(SqlResult& result);

/// Whether dropping the table would delete or change rows of another one.
[[nodiscard]] bool has_cascading_children(SqlExecutor& own, std::string_view table);

/// Whether a dump uses this statement to create a virtual table or sqlite_sequence.
[[nodiscard]] bool is_schema_row_of_dump(std::string_view sql) noexcept;
void add_schema_row_of_dump(const SqliteConnection& connection, std::string_view sql);
/// Reads the schema again, and throws SqlError unless every virtual table opens.
void check_virtual_tables(const SqliteConnection& connection);

}  // namespace tern::cluster
