// The Database on SQLite. Every entry commits, which only copies its pages into the working file's
// cache. Whatever undoes a whole transaction in SQLite therefore undoes just one entry.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/store/canonical_pages.hpp"
#include "tern/cluster/store/checkpoint/page_tree.hpp"
#include "tern/cluster/store/database.hpp"
#include "tern/cluster/store/sql_functions.hpp"
#include "tern/cluster/store/sql_guard.hpp"
#include "tern/cluster/store/sql_strict_limits.hpp"
#include "tern/cluster/store/sqlite_system.hpp"
#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {
namespace {

/// The part of the cache that is SQLite's own.
constexpr std::int64_t kSqliteCacheDivisor = 8;

/// Sets everything that the build of the library could otherwise decide.
SqliteConnection connect_to_store(const char* vfs, const StorePlace& place) {
    SqliteConnection connection("store", vfs);
    connection.run_script(fmt::format(
        "PRAGMA page_size={}; PRAGMA auto_vacuum=NONE; PRAGMA locking_mode=EXCLUSIVE;"
        "PRAGMA journal_mode=PERSIST; PRAGMA journal_size_limit=1048576; PRAGMA synchronous=OFF;"
        "PRAGMA temp_store=FILE; PRAGMA threads=0; PRAGMA mmap_size=0; PRAGMA secure_delete=ON;"
        "PRAGMA foreign_keys=ON; PRAGMA recursive_triggers=OFF; PRAGMA automatic_index=ON;"
        "PRAGMA trusted_schema=ON; PRAGMA cache_size={}; PRAGMA reverse_unordered_selects={};"
        "PRAGMA max_page_count={};",
        Database::kPageLength, place.cache_length / kSqliteCacheDivisor / Database::kPageLength,
        place.reverses_unordered_rows, TreePlace::kMaxPages));
    for (const auto& [option, value] :
         {std::pair(SQLITE_DBCONFIG_DEFENSIVE, 1), std::pair(SQLITE_DBCONFIG_ENABLE_QPSG, 1),
          std::pair(SQLITE_DBCONFIG_DQS_DML, 0), std::pair(SQLITE_DBCONFIG_DQS_DDL, 0)})
        connection.check(sqlite().db_config(connection.get(), option, value, nullptr));
    for (const auto& [limit, value] :
         {std::pair(SQLITE_LIMIT_LENGTH, static_cast<int>(kMaxSqlValueLength)),
          std::pair(SQLITE_LIMIT_SQL_LENGTH, 1 << 20), std::pair(SQLITE_LIMIT_EXPR_DEPTH, 100),
          std::pair(SQLITE_LIMIT_TRIGGER_DEPTH, 32), std::pair(SQLITE_LIMIT_VARIABLE_NUMBER, 32766),
          std::pair(SQLITE_LIMIT_FUNCTION_ARG, 127), std::pair(SQLITE_LIMIT_ATTACHED, 0)})
        sqlite().limit(connection.get(), limit, value);
    std::array<const char*, 3> kept{"json_each", "json_tree", nullptr};
    connection.check(sqlite().drop_modules(connection.get(), kept.data()));
    return connection;
}

/// SQLite's authorizer would not see the names in a foreign key or in RENAME TO.
void refuse_own_names(std::string_view sql) {
    const auto lower = [](char letter) {
        return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    };
    if (std::ranges::search(sql, std::string_view("__tern_"), {}, lower).empty()) return;
    throw SqlError("SQL must not contain __tern_, because Tern's own tables have such names",
                   SQLITE_AUTH);
}

class SqliteDatabase final : public Database {
  public:
    SqliteDatabase(const StorePlace& place, SqlLimits limits)
        : place_(place), limits_(limits), system_(own_share(place)) {
        system_.on_read([this] {
            if (open_) open_->guard.on_page_read();
        });
    }

    SqlResult execute_with(std::string_view sql,
                           std::span<const SqlParameter> parameters) override {
        return checked([&] {
            if (mode_ == Mode::idle) begin({}, kMaxSqlStepsPerEntry);
            Statement& statement = prepare(sql);
            const bool writes = sqlite().stmt_readonly(statement.get()) == 0;
            if (writes) begin_writing();
            if (mode_ == Mode::entry && sqlite().stmt_isexplain(statement.get()) != 0)
                throw SqlError("EXPLAIN is allowed only in a query", SQLITE_AUTH);
            if (statement.changes_schema) note_schema_change(sql);
            SqlResult result;
            watch([&] {
                open_->guard.start_counting(statement.alters_table);
                const std::unique_ptr<SqlGuard, CountingEnd> counting(&open_->guard,
                                                                      {statement.get()});
                result = statement.run(parameters);
            });
            if (writes && !statement.changes_schema)
                result.changes = sqlite().changes64(open_->connection.get());
            return result;
        });
    }

    std::uint64_t transact(Moment moment, FunctionRef<void()> entry) override {
        const ScopedValue mode(mode_, Mode::entry);
        checked([&] { begin(moment, kMaxSqlStepsPerEntry); });
        try {
            entry();
        } catch (...) {
            checked([&] { planted(Fault::failed_entry_keeps_rows) ? commit() : undo(); });
            throw;
        }
        checked([&] { commit(); });
        return rows_hash_;
    }

    std::uint64_t migrate(Moment moment, const std::string& script) override {
        return transact(moment, [&] {
            checked([&] {
                open_->guard.allow_steps(kMaxSqlStepsPerEntry, SqlLimits::ordinary, nullptr);
                refuse_own_names(script);
                begin_writing();
                note_schema_change(script);
                watch([&] { open_->connection.run_script(script); });
            });
        });
    }

    void read(Moment moment, FunctionRef<void()> query) override {
        const ScopedValue mode(mode_, Mode::query);
        checked([&] { begin(moment, kMaxSqlStepsPerQuery); });
        try {
            query();
        } catch (const AgentTermination&) {
            throw;
        } catch (const std::exception&) {
            if (abort_) throw QueryLimitError(*abort_);
            throw;
        }
        if (failure_) throw AgentTermination(*failure_);
    }

    void roll_back() override {
        checked([&] { undo(); });
        abort_.reset();
        rows_hash_ = 0;
    }

    SqlExecutor& own_tables() noexcept override { return own_tables_; }

    StorePages& pages() override {
        return *checked([&] { return &system_.pages(); });
    }

    std::int64_t page_count() override { return system_.database().size() / kPageLength; }

    void save(FunctionRef<void(ConstBytes)> write) override {
        CanonicalPages pages = checked([&] { return CanonicalPages(system_.database()); });
        for (ConstBytes part; !(part = checked([&] { return pages.next(); })).empty();) write(part);
    }

    void load(ConstBytes pages) override {
        checked([&] { system_.database().write(system_.database().size(), pages); });
    }

  private:
    enum class Mode : std::uint8_t { idle, entry, query };
    static constexpr std::size_t kMaxCachedStatements = 256;
    static constexpr std::size_t kMaxCachedSqlLength = 4096;

    struct Statement : SqliteStatement {
        using SqliteStatement::SqliteStatement;
        bool changes_schema = false;
        bool alters_table = false;
    };
    struct CountingEnd {
        sqlite3_stmt* statement;
        void operator()(SqlGuard* guard) const { guard->stop_counting(statement); }
    };
    /// It is made after load().
    struct Open {
        Open(const SqliteSystem& system, const StorePlace& place, SqlLimits limits)
            : connection(connect_to_store(system.name(), place)),
              guard(connection, system.growth()),
              functions(connection, system.name(), limits == SqlLimits::strict ? &guard : nullptr) {
        }

        SqliteConnection connection;
        SqlGuard guard;
        SqlFunctions functions;
        SqliteStatement begin{connection, "BEGIN"};
        SqliteStatement commit{connection, "COMMIT"};
        SqliteStatement roll_back{connection, "ROLLBACK"};
        std::map<std::string, std::unique_ptr<Statement>, std::less<>> cached;
        std::unique_ptr<Statement> uncached;
        std::map<std::string, SqliteStatement, std::less<>> own;
    };
    struct OwnTables final : SqlExecutor {
        explicit OwnTables(SqliteDatabase& of) : database(of) {}
        SqlResult execute_with(std::string_view sql,
                               std::span<const SqlParameter> parameters) override {
            try {
                return database.checked([&] { return database.execute_own(sql, parameters); });
            } catch (const AgentTermination&) {
                throw;
            } catch (...) {
                database.fail(std::current_exception());
            }
        }
        SqliteDatabase& database;
    };

    SqlResult execute_own(std::string_view sql, std::span<const SqlParameter> parameters) {
        if (!open_) open_.emplace(system_, place_, limits_);
        if (sql.starts_with("CREATE")) open_->cached.clear();
        auto found = open_->own.find(sql);
        if (found == open_->own.end())
            found = open_->own.try_emplace(std::string(sql), open_->connection, sql).first;
        return found->second.run(parameters);
    }

    static StorePlace own_share(StorePlace place) {
        place.cache_length -= place.cache_length / kSqliteCacheDivisor;
        return place;
    }

    /// Remembers any failure that other members do not share, because the service may catch it.
    template <typename Action>
    std::invoke_result_t<Action> checked(const Action& action) {
        if (failure_) throw AgentTermination(*failure_);
        try {
            return action();
        } catch (const SqlError& error) {
            const int code = error.code() & 0xFF;
            const auto [cause, is_in_database] = system_.take_failure();
            if (cause && !is_in_database && mode_ == Mode::query) std::rethrow_exception(cause);
            constexpr std::array kLocal{SQLITE_CORRUPT, SQLITE_NOTADB, SQLITE_IOERR,
                                        SQLITE_CANTOPEN};
            if (!cause && open_ && std::ranges::count(kLocal, code) == 0) throw;
            fail(cause ? cause : std::current_exception());
        } catch (...) {
            fail(std::current_exception());
        }
    }

    [[noreturn]] void fail(const std::exception_ptr& cause) {
        try {
            std::rethrow_exception(cause);
        } catch (const AgentTermination& termination) {
            failure_ = termination;
        } catch (const std::exception& error) {
            failure_.emplace(
                fmt::format(
                    "the service's store has failed: {}. This member stops so that its state "
                    "cannot diverge. Check its disk and its memory, and restart it",
                    error.what()),
                false);
        }
        throw AgentTermination(*failure_);
    }

    void begin(Moment moment, std::int64_t steps) {
        if (!open_) open_.emplace(system_, place_, limits_);
        if (mode_ != Mode::idle) system_.set_time(moment.epoch_ms);
        open_->functions.seed(static_cast<std::uint64_t>(moment.log_position));
        open_->guard.allow_steps(steps, limits_, mode_ == Mode::query ? place_.clock : nullptr);
        sqlite().set_last_insert_rowid(open_->connection.get(), 0);
        abort_.reset();
        rows_hash_ = 0;
    }

    /// After a change of the schema, a cached statement would take other steps than a new one.
    Statement& prepare(std::string_view sql) {
        if (abort_) throw SqlError(*abort_);
        auto& cached = open_->cached;
        if (has_changed_schema_) cached.clear();
        if (const auto found = cached.find(sql); found != cached.end()) return *found->second;
        refuse_own_names(sql);
        auto& made = open_->uncached;
        const auto findings =
            watch([&] { made = std::make_unique<Statement>(open_->connection, sql); });
        made->changes_schema = findings.changes_schema;
        made->alters_table = findings.alters_table;
        if (made->changes_schema || has_changed_schema_ || sql.size() > kMaxCachedSqlLength)
            return *made;
        if (cached.size() == kMaxCachedStatements) cached.clear();
        return *cached.emplace(sql, std::move(made)).first->second;
    }

    /// Runs SQL of the service. Some failures end its transaction, even if it catches them.
    SqlGuard::Findings watch(FunctionRef<void()> action) {
        SqlGuard& guard = open_->guard;
        std::optional<SqlError> error;
        guard.begin();
        bool is_out_of_memory = false;
        try {
            std::optional<StrictSqlLimits> limits;
            if (guard.is_strict())
                limits.emplace(open_->connection, place_.cache_length / kSqliteCacheDivisor);
            action();
        } catch (const SqlError& failure) {
            error = failure;
        } catch (const std::bad_alloc&) {
            is_out_of_memory = true;
        } catch (...) {
            guard.end();
            throw;
        }
        const SqlGuard::Findings findings = guard.end();
        if (is_out_of_memory || findings.is_out_of_memory) {
            if (!guard.is_strict()) throw std::bad_alloc();
            abort_ = error.emplace("the SQL needs too much memory. Simplify it", SQLITE_ABORT);
        }
        const int code = error ? error->code() : SQLITE_OK;
        if (!findings.refusal.empty()) error.emplace(std::string(findings.refusal), SQLITE_AUTH);
        if (guard.is_out_of_steps() && (code & 0xFF) != SQLITE_IOERR) {
            abort_ = error.emplace(
                fmt::format(
                    "the SQL has taken more than {} steps. Add an index, or do the work in parts",
                    mode_ == Mode::query || guard.is_strict() ? kMaxSqlStepsPerQuery
                                                              : kMaxSqlStepsPerEntry),
                SQLITE_INTERRUPT);
        }
        if (guard.is_out_of_space() && (code & 0xFF) != SQLITE_IOERR) {
            abort_ = error.emplace(
                "the SQL needs more than 512 MiB of new or temporary space. Do the work in parts",
                SQLITE_INTERRUPT);
        }
        if (guard.is_out_of_time() && (code & 0xFF) != SQLITE_IOERR) {
            abort_ = error.emplace(
                fmt::format("the query has taken more than {} s. Add an index, or read in parts",
                            QueryTimer::kMaxSeconds),
                SQLITE_INTERRUPT);
        }
        if (!error) {
            rows_hash_ += findings.rows_hash;
            return findings;
        }
        // The statement may have kept its changes, or SQLite may have undone earlier ones.
        const bool may_keep_rows =
            findings.rows_hash != 0 &&
            (!findings.refusal.empty() || code == SQLITE_TOOBIG || code == SQLITE_MISMATCH);
        if (is_writing_ && (may_keep_rows || code == SQLITE_ABORT || !is_in_transaction()))
            abort_ = error;
        throw SqlError(*error);
    }

    [[nodiscard]] bool is_in_transaction() const {
        return sqlite().get_autocommit(open_->connection.get()) == 0;
    }

    void begin_writing() {
        if (mode_ != Mode::entry) {
            throw SqlError("the store can be changed only in the callbacks of log entries",
                           SQLITE_READONLY);
        }
        if (!std::exchange(is_writing_, true)) open_->begin.run();
    }

    void note_schema_change(std::string_view sql) {
        has_changed_schema_ = true;
        rows_hash_ += mix_bytes(0, as_bytes(sql));
    }

    /// It fails if a deferred foreign key is still violated.
    void commit() {
        try {
            if (abort_) throw SqlError(*abort_);
            if (is_writing_) open_->commit.run();
        } catch (const SqlError&) {
            undo();
            throw;
        }
        end_transaction();
    }

    void undo() {
        if (is_in_transaction()) open_->roll_back.run();
        end_transaction();
    }

    void end_transaction() {
        is_writing_ = false;
        if (std::exchange(has_changed_schema_, false)) open_->cached.clear();
        // SQLite does not report an I/O error during a rollback that it has begun by itself.
        if (const auto failure = system_.take_failure(); failure.exception)
            std::rethrow_exception(failure.exception);
    }

    StorePlace place_;
    SqlLimits limits_;
    SqliteSystem system_;
    OwnTables own_tables_{*this};
    std::optional<Open> open_;
    std::optional<AgentTermination> failure_;
    Mode mode_ = Mode::idle;
    // The current entry or query:
    bool is_writing_ = false;
    bool has_changed_schema_ = false;
    std::optional<SqlError> abort_;  // why it can only fail
    std::uint64_t rows_hash_ = 0;
};

}  // namespace

std::unique_ptr<Database> make_database(const StorePlace& place, SqlLimits limits) {
    load_sqlite();
    return std::make_unique<SqliteDatabase>(place, limits);
}

}  // namespace tern::cluster
