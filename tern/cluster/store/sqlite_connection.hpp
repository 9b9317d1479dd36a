#pragma once
// Owners of SQLite's handles, and the conversion of its values and errors. Thread safety: none.

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/store/sqlite_library.hpp"
#include "tern/cluster/store/store.hpp"

namespace tern::cluster {

/// Its functions throw SqlError, or std::bad_alloc.
class SqliteConnection {
  public:
    SqliteConnection(const char* path, const char* vfs);

    [[nodiscard]] sqlite3* get() const noexcept { return handle_.get(); }
    void check(int status) const;
    /// Sets and reads an SQLITE_DBCONFIG flag. A change makes SQLite prepare its statements again.
    void configure(int option, bool is_on) const noexcept;
    [[nodiscard]] bool is_configured(int option) const noexcept;
    /// Runs any number of statements.
    void run_script(const std::string& sql) const;

  private:
    std::unique_ptr<sqlite3, int (*)(sqlite3*)> handle_;
};

/// While it exists, an SQLITE_DBCONFIG flag has this value.
class ScopedSqliteFlag {
  public:
    ScopedSqliteFlag(const SqliteConnection& connection, int option, bool is_on) noexcept
        : connection_(connection), option_(option), was_on_(connection.is_configured(option)) {
        connection.configure(option, is_on);
    }
    ~ScopedSqliteFlag() { connection_.configure(option_, was_on_); }
    ScopedSqliteFlag(const ScopedSqliteFlag&) = delete;
    ScopedSqliteFlag& operator=(const ScopedSqliteFlag&) = delete;

  private:
    const SqliteConnection& connection_;
    int option_;
    bool was_on_;
};

class SqliteStatement {
  public:
    /// Throws SqlError unless `sql` is exactly one statement.
    SqliteStatement(const SqliteConnection& connection, std::string_view sql);

    [[nodiscard]] sqlite3_stmt* get() const noexcept { return handle_.get(); }
    /// Runs it to its end, or to that many rows. It does not set `changes`.
    SqlResult run(std::span<const SqlParameter> parameters = {}, std::size_t max_rows = SIZE_MAX);

  private:
    void bind(std::span<const SqlParameter> parameters);
    [[nodiscard]] const SqlParameter& find_named(std::span<const SqlParameter> parameters,
                                                 int index) const;
    [[nodiscard]] SqlValue read(int column, std::size_t& total_length) const;

    const SqliteConnection& connection_;
    std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> handle_;
    std::shared_ptr<const std::vector<std::string>> columns_;
};

}  // namespace tern::cluster
