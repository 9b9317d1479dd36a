#pragma once
// One connection to a store, and the transaction of its current entry. This has what the plain and
// the deterministic rules share. Every entry commits, which only copies its pages into the working
// file's cache. Whatever undoes a whole transaction in SQLite therefore undoes just one entry.
//
// Its functions throw SqlError, or std::bad_alloc. Thread safety: none.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "tern/cluster/store/database.hpp"
#include "tern/cluster/store/sqlite_connection.hpp"
#include "tern/cluster/store/sqlite_system.hpp"

namespace tern::cluster {

/// What the statements belong to. `script` is a change of the schema, which has no limits.
enum class SqlMode : std::uint8_t { idle, entry, script, query };

class SqlSession {
  public:
    /// The part of the cache that is SQLite's own.
    static constexpr std::int64_t kCacheDivisor = 8;
    static constexpr std::string_view kOwnPrefix = "__tern_";

    SqlSession(SqliteSystem& system, const StorePlace& place, SqlLimits limits);
    virtual ~SqlSession() { system_.on_read({}); }
    SqlSession(const SqlSession&) = delete;
    SqlSession& operator=(const SqlSession&) = delete;

    /// Starts an entry or a query.
    virtual void begin(SqlMode mode, const Database::Moment& moment);
    /// Runs SQL of the service. Some failures end its transaction, even if it catches them.
    virtual SqlResult execute(std::string_view sql, std::span<const SqlParameter> parameters) = 0;
    /// Runs a statement of Tern, which is not watched.
    virtual SqlResult execute_own(std::string_view sql, std::span<const SqlParameter> parameters);
    /// Throws what commit() would throw now.
    virtual void check_constraints();
    /// It undoes the transaction if it fails.
    void commit();
    void undo();
    /// Undoes the transaction, and lets the entry begin another.
    virtual void roll_back();
    /// While they are off, no row is checked, so all must be checked before the commit.
    void enforce_foreign_keys(bool is_enforced);

    /// Why the entry or the query can only fail.
    [[nodiscard]] const std::optional<SqlError>& abort() const noexcept { return abort_; }
    [[nodiscard]] virtual std::uint64_t rows_hash() const noexcept { return 0; }
    /// Whether the connection has state that the next entry must not see.
    [[nodiscard]] virtual bool must_close() const noexcept { return false; }
    /// Another writer has changed pages. Returns false if the connection cannot be used any more.
    [[nodiscard]] virtual bool follow_changes() { return false; }

  protected:
    static constexpr std::size_t kMaxCachedStatements = 256;
    static constexpr std::size_t kMaxCachedSqlLength = 4096;

    static void refuse_own_names(std::string_view sql);
    [[nodiscard]] SqliteStatement& own_statement(std::string_view sql);
    /// Runs SQL of the service, and returns its error. A strict store limits its memory.
    [[nodiscard]] std::optional<SqlError> attempt(bool is_strict, FunctionRef<void()> action);
    /// Only a strict store survives this.
    SqlError run_out_of_memory(bool is_strict);
    [[nodiscard]] bool may_write() const noexcept {
        return mode_ == SqlMode::entry || mode_ == SqlMode::script;
    }
    /// Throws SqlError outside an entry.
    void require_entry() const;
    void begin_transaction();
    [[nodiscard]] bool is_in_transaction() const noexcept;
    [[nodiscard]] bool has_begun() const noexcept { return has_begun_; }
    /// It runs after each commit and rollback.
    virtual void end_transaction() = 0;
    /// Throws an SqlError that names a table with a violated foreign key.
    void check_foreign_keys();

    SqliteSystem& system_;
    const StorePlace& place_;
    SqlLimits limits_;
    SqliteConnection connection_;
    SqlMode mode_ = SqlMode::idle;
    std::optional<SqlError> abort_;
    bool has_unchecked_keys_ = false;

  private:
    void finish();

    SqliteStatement begin_{connection_, "BEGIN"};
    SqliteStatement commit_{connection_, "COMMIT"};
    SqliteStatement roll_back_{connection_, "ROLLBACK"};
    std::map<std::string, SqliteStatement, std::less<>> own_;
    bool has_begun_ = false;
};

}  // namespace tern::cluster
