#include "tern/cluster/store/sql_session.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/cluster/store/checkpoint/page_tree.hpp"
#include "tern/cluster/store/statement_text.hpp"

namespace tern::cluster {
namespace {

/// Sets everything that the build of the library could otherwise decide. It writes nothing.
SqliteConnection connect_to_store(const char* vfs, const StorePlace& place) {
    SqliteConnection connection("store", vfs);
    connection.run_script(fmt::format(
        "PRAGMA page_size={}; PRAGMA auto_vacuum=NONE; PRAGMA locking_mode=NORMAL;"
        "PRAGMA journal_mode=PERSIST; PRAGMA journal_size_limit=1048576; PRAGMA synchronous=OFF;"
        "PRAGMA temp_store=FILE; PRAGMA threads=0; PRAGMA mmap_size=0; PRAGMA secure_delete=ON;"
        "PRAGMA foreign_keys=ON; PRAGMA recursive_triggers=OFF; PRAGMA automatic_index=ON;"
        "PRAGMA trusted_schema=ON; PRAGMA cache_size={}; PRAGMA reverse_unordered_selects={};"
        "PRAGMA max_page_count={};",
        Database::kPageLength,
        place.cache_length / SqlSession::kCacheDivisor / Database::kPageLength,
        place.reverses_unordered_rows, TreePlace::kMaxPages));
    connection.configure(SQLITE_DBCONFIG_DEFENSIVE, true);
    connection.configure(SQLITE_DBCONFIG_DQS_DML, false);
    connection.configure(SQLITE_DBCONFIG_DQS_DDL, false);
    for (const auto& [limit, value] :
         {std::pair(SQLITE_LIMIT_LENGTH, static_cast<int>(kMaxSqlValueLength)),
          std::pair(SQLITE_LIMIT_VARIABLE_NUMBER, 32766), std::pair(SQLITE_LIMIT_FUNCTION_ARG, 127),
          std::pair(SQLITE_LIMIT_ATTACHED, 0)})
        sqlite().limit(connection.get(), limit, value);
    return connection;
}

/// A statement of a few hundred bytes can expand to gigabytes before it takes its first step.
/// SQLite can limit only the memory of the whole process.
class SqlMemoryLimit {
  public:
    explicit SqlMemoryLimit(std::int64_t page_cache_length) {
        // A sort takes as much as the page cache, which may still grow to its size too.
        sqlite().hard_heap_limit64(sqlite().memory_used() + kMemory + (3 * page_cache_length));
    }
    ~SqlMemoryLimit() {
        sqlite().hard_heap_limit64(0);
        sqlite().soft_heap_limit64(0);
    }
    SqlMemoryLimit(const SqlMemoryLimit&) = delete;
    SqlMemoryLimit& operator=(const SqlMemoryLimit&) = delete;

  private:
    static constexpr std::int64_t kMemory = 32 << 20;
};

}  // namespace

SqlSession::SqlSession(SqliteSystem& system, const StorePlace& place, SqlLimits limits)
    : system_(system),
      place_(place),
      limits_(limits),
      connection_(connect_to_store(system.name(), place)) {}

void SqlSession::begin(SqlMode mode, const Database::Moment& moment) {
    mode_ = mode;
    if (mode != SqlMode::idle) system_.set_time(moment.epoch_ms);
    sqlite().set_last_insert_rowid(connection_.get(), 0);
    abort_.reset();
}

/// SQLite's authorizer would not see the names in a foreign key or in RENAME TO.
void SqlSession::refuse_own_names(std::string_view sql) {
    if (!sql_contains(sql, kOwnPrefix)) return;
    throw SqlError("SQL must not contain __tern_, because Tern's own tables have such names",
                   SQLITE_AUTH);
}

SqliteStatement& SqlSession::own_statement(std::string_view sql) {
    auto found = own_.find(sql);
    if (found == own_.end()) found = own_.try_emplace(std::string(sql), connection_, sql).first;
    return found->second;
}

SqlResult SqlSession::execute_own(std::string_view sql, std::span<const SqlParameter> parameters) {
    return own_statement(sql).run(parameters);
}

std::optional<SqlError> SqlSession::attempt(bool is_strict, FunctionRef<void()> action) try {
    std::optional<SqlMemoryLimit> limit;
    if (is_strict) limit.emplace(place_.cache_length / kCacheDivisor);
    action();
    return std::nullopt;
} catch (const SqlError& error) {
    if ((error.code() & 0xFF) != SQLITE_CORRUPT) return error;
    // Every page has matched its checksum, so SQLite has written what it now objects to.
    SqlError explained(
        fmt::format("{}. No page is damaged. If an index does not match its table, run REINDEX",
                    error.what()),
        error.code());
    if (may_write()) abort_ = explained;
    return explained;
} catch (const std::bad_alloc&) {
    return run_out_of_memory(is_strict);
}

SqlError SqlSession::run_out_of_memory(bool is_strict) {
    if (!is_strict) throw std::bad_alloc();
    return abort_.emplace("the SQL needs too much memory. Simplify it", SQLITE_ABORT);
}

void SqlSession::require_entry() const {
    if (may_write()) return;
    throw SqlError("the store can be changed only in the callbacks of log entries",
                   SQLITE_READONLY);
}

void SqlSession::begin_transaction() {
    if (!std::exchange(has_begun_, true)) begin_.run();
}

bool SqlSession::is_in_transaction() const noexcept {
    return sqlite().get_autocommit(connection_.get()) == 0;
}

/// Unlike the pragma, this works inside a transaction.
void SqlSession::enforce_foreign_keys(bool is_enforced) {
    connection_.configure(SQLITE_DBCONFIG_ENABLE_FKEY, is_enforced);
    has_unchecked_keys_ = has_unchecked_keys_ || !is_enforced;
}

void SqlSession::check_foreign_keys() {
    const SqlResult found = SqliteStatement(connection_, "PRAGMA foreign_key_check").run({}, 1);
    if (found.empty()) return;
    const SqlRow& row = found.rows.front();
    throw SqlError(fmt::format("FOREIGN KEY constraint failed: a row of {} refers to a missing row "
                               "of {}",
                               row[0].text(), row[2].text()),
                   SQLITE_CONSTRAINT_FOREIGNKEY);
}

void SqlSession::check_constraints() {
    if (abort_) throw SqlError(*abort_);
    int is_violated = 0;
    int ignored = 0;
    sqlite().db_status(connection_.get(), SQLITE_DBSTATUS_DEFERRED_FKS, &is_violated, &ignored, 0);
    if (is_violated != 0)
        throw SqlError("FOREIGN KEY constraint failed", SQLITE_CONSTRAINT_FOREIGNKEY);
}

void SqlSession::commit() {
    try {
        check_constraints();
        if (has_begun_) commit_.run();
    } catch (const SqlError&) {
        undo();
        throw;
    }
    finish();
}

void SqlSession::undo() {
    try {
        if (has_begun_ && is_in_transaction()) roll_back_.run();
    } catch (const SqlError&) {
        // An open R-tree keeps an interrupt in force. Closing the connection rolls back too.
        if (!must_close()) throw;
    }
    finish();
}

void SqlSession::roll_back() {
    undo();
    abort_.reset();
}

void SqlSession::finish() {
    has_begun_ = false;
    if (std::exchange(has_unchecked_keys_, false)) enforce_foreign_keys(true);
    end_transaction();
    system_.throw_failure();
}

}  // namespace tern::cluster
