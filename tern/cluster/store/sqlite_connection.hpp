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
    /// Runs any number of statements.
    void run_script(const std::string& sql) const;

  private:
    std::unique_ptr<sqlite3, int (*)(sqlite3*)> handle_;
};

class SqliteStatement {
  public:
    /// Throws SqlError unless `sql` is exactly one statement.
    SqliteStatement(const SqliteConnection& connection, std::string_view sql);

    [[nodiscard]] sqlite3_stmt* get() const noexcept { return handle_.get(); }
    /// Runs it to its end. It does not set `changes`.
    SqlResult run(std::span<const SqlParameter> parameters = {});

  private:
    void bind(std::span<const SqlParameter> parameters);
    [[nodiscard]] SqlValue read(int column, std::size_t& total_length) const;

    const SqliteConnection& connection_;
    std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> handle_;
    std::shared_ptr<const std::vector<std::string>> columns_;
};

}  // namespace tern::cluster
