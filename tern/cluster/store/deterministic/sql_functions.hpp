#pragma once
// Replaces the SQL functions whose results could differ between members (STO-2). Random numbers
// follow from a seed, dates have no local time, and any function that is not known to be safe
// fails. A strict store also replaces those that could do much work in one step (STO-9).
// Thread safety: none.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "tern/cluster/store/sqlite_connection.hpp"

namespace tern::cluster {

class SqlGuard;

class SqlFunctions {
  public:
    /// The connection must run nothing after this object is gone. Only a strict store passes a
    /// guard, which counts the steps of the functions.
    SqlFunctions(const SqliteConnection& connection, const char* vfs, SqlGuard* guard);
    SqlFunctions(const SqlFunctions&) = delete;
    SqlFunctions& operator=(const SqlFunctions&) = delete;

    void seed(std::uint64_t seed) noexcept { random_state_ = seed << 32 | seed >> 32; }

  private:
    using Arguments = std::span<sqlite3_value* const>;
    struct Replacement {
        SqlFunctions* functions;
        void (SqlFunctions::*body)(const std::string& name, sqlite3_context*, Arguments);
        std::string name;
    };

    static void call(sqlite3_context* context, int count, sqlite3_value** arguments) noexcept;
    void random(const std::string& name, sqlite3_context* context, Arguments arguments);
    void date(const std::string& name, sqlite3_context* context, Arguments arguments);
    void original(const std::string& name, sqlite3_context* context, Arguments arguments);
    void refuse(const std::string& name, sqlite3_context* context, Arguments arguments);
    void refuse_arguments(const std::string& name, sqlite3_context* context, Arguments arguments);
    std::uint64_t next_random() noexcept;
    void replace(const Replacement& replacement, int argument_count, int flags);
    void limit_single_steps();
    const SqliteStatement& original_statement(const std::string& name, Arguments arguments);

    const SqliteConnection& connection_;
    const char* vfs_;
    SqlGuard* guard_;
    std::deque<Replacement> replacements_;
    std::optional<SqliteConnection> original_;  // It has SQLite's own functions.
    std::map<std::string, SqliteStatement> original_statements_;
    std::uint64_t random_state_ = 0;
};

}  // namespace tern::cluster
