#include "tern/cluster/store/plain/plain_session.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/store/plain/schema_table.hpp"
#include "tern/cluster/store/statement_text.hpp"
#include "tern/platform/clock.hpp"

namespace tern::cluster {
namespace {

/// One step can take milliseconds, and reading the clock costs about as much as two quick ones.
constexpr int kStepsPerTimeCheck = 64;

}  // namespace

PlainSession::PlainSession(SqliteSystem& system, const StorePlace& place, SqlLimits limits,
                           SqlRandom& random)
    : SqlSession(system, place, limits),
      functions_(connection_, random),
      schema_cookie_(read_schema_cookie()) {
    if (place.cache_length / kCacheDivisor > kMaxCacheLength)
        connection_.run_script(
            fmt::format("PRAGMA cache_size={}", kMaxCacheLength / Database::kPageLength));
    sqlite().limit(connection_.get(), SQLITE_LIMIT_SQL_LENGTH, kMaxSqlValueLength);
    // Others could write raw pages, or show the statements of other callers.
    auto kept = std::to_array<const char*>({"dbstat", "fts3", "fts3tokenize", "fts4", "fts4aux",
                                            "fts5", "fts5vocab", "geopoly", "json_each",
                                            "json_tree", "rtree", "rtree_i32", nullptr});
    connection_.check(sqlite().drop_modules(connection_.get(), kept.data()));
    sqlite().set_authorizer(
        connection_.get(),
        [](void* self, int action, const char* first, const char* second, const char* database,
           const char*) noexcept {
            auto& session = *static_cast<PlainSession*>(self);
            if (!session.is_watching_) return SQLITE_OK;
            try {
                return session.findings_.authorize(action, first == nullptr ? "" : first, second,
                                                   database == nullptr ? "" : database);
            } catch (const std::exception&) {
                return SQLITE_DENY;
            }
        },
        this);
    sqlite().progress_handler(
        connection_.get(), kStepsPerTimeCheck,
        [](void* self) { return static_cast<PlainSession*>(self)->is_over_limit() ? 1 : 0; }, this);
    // SQLite does not call that handler within a step, but it does notice an interrupt there.
    system.on_read([this] {
        if (!is_over_limit()) return;
        sqlite().interrupt(connection_.get());
        must_close_ = true;
    });
}

std::uint32_t PlainSession::read_schema_cookie() {
    constexpr std::int64_t kOffsetInHeader = 40;
    std::uint32_t cookie = 0;
    if (system_.database().size() > 0)
        system_.database().read(kOffsetInHeader, std::as_writable_bytes(std::span(&cookie, 1)));
    return cookie;
}

bool PlainSession::follow_changes() {
    system_.report_other_writer();
    return !is_writer_ && read_schema_cookie() == schema_cookie_;
}

void PlainSession::lock_for_writing() {
    if (!std::exchange(is_writer_, true)) connection_.run_script("PRAGMA locking_mode=EXCLUSIVE");
}

void PlainSession::begin(SqlMode mode, const Database::Moment& moment) {
    SqlSession::begin(mode, moment);
    functions_.begin_entry(moment.random_seed);
    const bool is_timed = place_.clock != nullptr && mode != SqlMode::script &&
                          !(mode == SqlMode::query && planted(Fault::query_never_expires));
    time_limit_ns_ = is_timed ? moment.time_limit_ns : 0;
    if (time_limit_ns_ > 0) start_ns_ = place_.clock->nano_time();
    is_out_of_time_ = false;
    earlier_growth_ = system_.growth();
    earlier_writes_ = system_.database_writes();
    free_space_.reset();
}

SqlResult PlainSession::execute_own(std::string_view sql,
                                    std::span<const SqlParameter> parameters) {
    SqliteStatement& statement = own_statement(sql);
    if (sqlite().stmt_readonly(statement.get()) == 0) lock_for_writing();
    return statement.run(parameters);
}

SqlResult PlainSession::execute(std::string_view sql, std::span<const SqlParameter> parameters) {
    if (abort_) throw SqlError(*abort_);
    if (is_out_of_time_ || is_out_of_space()) watch([] {});  // It throws, also after roll_back().
    begin_transaction();
    if (const auto found = cached_.find(sql); found != cached_.end())
        return run(*found->second, parameters);
    refuse_own_names(sql);
    SqlScript script(sql);
    auto statement = script.next();
    if (!statement) throw SqlError("the statement is empty", SQLITE_ERROR);
    if (!SqlScript(script).next()) return execute_new(sql, statement->text, parameters);
    if (!parameters.empty() && parameters.front().name().empty())
        throw SqlError("several statements can have only named arguments", SQLITE_RANGE);
    SqlResult result;
    for (; statement; statement = script.next()) result = execute(statement->text, parameters);
    return result;
}

SqlResult PlainSession::execute_new(std::string_view key, std::string_view sql,
                                    std::span<const SqlParameter> parameters) {
    if (is_loading_dump_ && is_schema_row_of_dump(sql)) {
        lock_for_writing();
        add_schema_row_of_dump(connection_, sql);
        return {.columns = std::make_shared<std::vector<std::string>>()};
    }
    // To check a new column, older versions run a statement that has texts in double quotes.
    std::optional<ScopedSqliteFlag> allows_quotes;
    if (sqlite().libversion_number() < 3'040'000 && sql_starts_with(sql, "alter"))
        allows_quotes.emplace(connection_, SQLITE_DBCONFIG_DQS_DML, true);
    std::unique_ptr<Statement> statement = prepare(sql);
    if (!statement->is_select && !statement->changes_rows)
        return run_special(*statement, parameters);
    if (key.size() > kMaxCachedSqlLength) return run(*statement, parameters);
    if (cached_.size() == kMaxCachedStatements) cached_.clear();
    return run(*cached_.emplace(key, std::move(statement)).first->second, parameters);
}

std::unique_ptr<PlainSession::Statement> PlainSession::prepare(std::string_view sql) {
    const auto is = [&](const char* word) { return sql_starts_with(sql, word); };
    if (is("vacuum"))
        throw SqlError("the store does not allow VACUUM. New rows reuse free space", SQLITE_AUTH);
    std::unique_ptr<Statement> made;
    const auto make = [&](std::string_view text) {
        watch([&] {
            if (!is_over_limit()) made = std::make_unique<Statement>(connection_, text);
        });
    };
    make(sql);
    // A virtual table may have read the schema for itself, which it does only when it opens.
    if (findings_.lists_schema && (is("select") || is("with"))) make(sql);
    const SqlFindings findings = findings_;
    const bool is_explained = sqlite().stmt_isexplain(made->get()) != 0;
    const bool writes = !is_explained && sqlite().stmt_readonly(made->get()) == 0;
    const bool is_select = is("select") || is("values") || (is("with") && !writes);
    if (is_select && findings.lists_schema) {
        try {
            make(hide_own_tables(sql));
        } catch (const SqlError&) {  // It may use the rowid. Its result is still filtered.
            if (abort_) throw;
        }
    }
    if (!is_explained) made->findings = findings;
    made->writes = writes || made->findings.writes;
    made->is_select = is_select;
    made->changes_rows =
        writes && (is("insert") || is("replace") || is("update") || is("delete") || is("with"));
    return made;
}

void PlainSession::check_change(std::string_view sql) {
    refuse_own_names(sql);
    const auto statement = prepare(sql);
    if (!statement->changes_rows || sqlite().bind_parameter_count(statement->get()) != 0)
        throw SqlError("a backfill must be an INSERT, UPDATE or DELETE without parameters");
}

SqlResult PlainSession::run(Statement& statement, std::span<const SqlParameter> parameters) {
    if (statement.writes) {
        require_entry();
        lock_for_writing();
        has_written_ = true;
    }
    SqlResult result;
    watch([&] { result = statement.run(parameters); });
    if (statement.changes_rows) result.changes = sqlite().changes64(connection_.get());
    if (statement.findings.lists_schema && !statement.writes) remove_own_tables(result);
    return result;
}

/// These statements are not cached, because a pragma acts when it is prepared.
SqlResult PlainSession::run_special(Statement& statement,
                                    std::span<const SqlParameter> parameters) {
    const SqlFindings& findings = statement.findings;
    if (findings.control != SqlFindings::Control::none) {
        control_transaction(findings.control);
        return {.columns = std::make_shared<std::vector<std::string>>()};
    }
    if (findings.foreign_keys && mode_ != SqlMode::script)
        enforce_foreign_keys(*findings.foreign_keys);
    if (findings.writable_schema == true) {
        require_entry();
        is_loading_dump_ = must_close_ = true;
    }
    if (findings.writable_schema == false) finish_dump();
    // Cached statements would keep their columns. ROLLBACK TO can change the schema too.
    has_changed_schema_ = has_changed_schema_ || statement.writes;
    if (has_changed_schema_) cached_.clear();
    if (findings.dropped_table.empty() || !may_write() ||
        !connection_.is_configured(SQLITE_DBCONFIG_ENABLE_FKEY) ||
        !has_cascading_children(own_tables_, findings.dropped_table))
        return run(statement, parameters);
    // SQLite would delete the child rows, although the table is usually about to be replaced.
    const ScopedSqliteFlag not_enforced(connection_, SQLITE_DBCONFIG_ENABLE_FKEY, false);
    has_unchecked_keys_ = true;
    return run(statement, parameters);
}

/// The entry is the transaction, so the service's own one is a savepoint in it.
void PlainSession::control_transaction(SqlFindings::Control control) {
    const bool begins = control == SqlFindings::Control::begin;
    if (begins == has_open_begin_) {
        throw SqlError(begins ? "cannot start a transaction within a transaction"
                              : "no transaction is active. BEGIN must be in the same request",
                       SQLITE_ERROR);
    }
    if (control == SqlFindings::Control::roll_back) {
        execute_own("ROLLBACK TO __tern_begin", {});
        cached_.clear();
    }
    execute_own(begins ? "SAVEPOINT __tern_begin" : "RELEASE __tern_begin", {});
    has_open_begin_ = begins;
}

void PlainSession::finish_dump() {
    if (!std::exchange(is_loading_dump_, false)) return;
    try {
        announce_schema_change();
        check_virtual_tables(connection_);
    } catch (const SqlError& error) {
        abort_ = error;
        throw;
    }
}

/// Followers read the schema and the statistics again only if the schema's cookie has changed.
void PlainSession::announce_schema_change() {
    lock_for_writing();
    connection_.run_script("CREATE VIEW __tern_change AS SELECT 1; DROP VIEW __tern_change");
}

void PlainSession::end_script() {
    if (has_open_begin_) throw SqlError("the script has a BEGIN without a COMMIT", SQLITE_ERROR);
    own_tables_.execute("SAVEPOINT __tern_script");
}

void PlainSession::roll_back() {
    if (mode_ != SqlMode::script) return SqlSession::roll_back();
    if (abort_) return;
    execute_own("ROLLBACK TO __tern_script", {});
    has_open_begin_ = false;
    cached_.clear();
}

void PlainSession::check_constraints() {
    if (abort_) throw SqlError(*abort_);
    if (has_open_begin_)
        throw SqlError("BEGIN needs its COMMIT in the same request or callback", SQLITE_ERROR);
    finish_dump();
    if (std::exchange(has_changed_statistics_, false) && has_written_) announce_schema_change();
    if (has_unchecked_keys_ && has_written_) {
        watch([&] { check_foreign_keys(); });
        has_written_ = false;  // The commit need not repeat this.
    }
    SqlSession::check_constraints();
}

void PlainSession::end_transaction() {
    if (has_changed_schema_) cached_.clear();
    has_written_ = has_changed_schema_ = has_changed_statistics_ = false;
    has_open_begin_ = is_loading_dump_ = false;
}

bool PlainSession::is_strict() const noexcept {
    return limits_ == SqlLimits::strict && mode_ != SqlMode::script;
}

/// A changed page goes into the journal, the working file, the log and a checkpoint.
bool PlainSession::is_out_of_space() noexcept try {
    constexpr std::int64_t kUncheckedLength = 16 << 20;
    const std::int64_t changed =
        std::min(system_.database_writes() - earlier_writes_, system_.database().size());
    const std::int64_t needed = (4 * changed) + system_.growth() - earlier_growth_;
    if (needed <= kUncheckedLength || place_.cluster_directory.empty()) return false;
    if (!free_space_) free_space_ = place_.storage->free_space(place_.cluster_directory);
    return needed > *free_space_;
} catch (const std::exception&) {
    return false;  // A write to that disk will fail too, and name the cause.
}

bool PlainSession::is_over_limit() noexcept {
    if (!is_watching_) return false;
    if (time_limit_ns_ > 0 && place_.clock->nano_time() - start_ns_ > time_limit_ns_)
        is_out_of_time_ = true;
    return is_out_of_time_ || is_out_of_space();
}

void PlainSession::watch(FunctionRef<void()> action) {
    findings_ = {};
    findings_.may_write = may_write();
    const std::int64_t earlier_changes = functions_.total_changes();
    std::optional<SqlError> error = attempt(is_strict(), [&] {
        const ScopedValue watching(is_watching_, true);
        action();
    });
    has_unchecked_keys_ = has_unchecked_keys_ || findings_.skips_key_checks;
    has_changed_statistics_ = has_changed_statistics_ || findings_.changes_statistics;
    must_close_ = must_close_ || findings_.leaves_state || findings_.changes_statistics;
    const int code = error ? error->code() : SQLITE_OK;
    if ((code & 0xFF) == SQLITE_IOERR) throw SqlError(*error);
    if (error && !findings_.refusal.empty()) error.emplace(findings_.refusal, SQLITE_AUTH);
    if (code == SQLITE_TOOBIG)
        error.emplace("a statement, a value or a row is longer than 8 MiB", SQLITE_TOOBIG);
    if (is_out_of_space()) {
        abort_ = error.emplace(
            "the SQL needs more disk space than the member has free. Add space, or do the work in "
            "parts",
            SQLITE_FULL);
    }
    if (is_out_of_time_) {
        abort_ = error.emplace(
            fmt::format("the {} has exceeded its time limit of {} s. Add an index, or do the work "
                        "in parts",
                        may_write() ? "command" : "query",
                        static_cast<double>(time_limit_ns_) / kNanosPerSecond),
            SQLITE_INTERRUPT);
    }
    if (!error) return;
    // The statement may have kept its changes, or SQLite may have undone earlier ones.
    const bool may_keep_rows = (code == SQLITE_TOOBIG || code == SQLITE_MISMATCH) &&
                               functions_.total_changes() != earlier_changes;
    if (may_keep_rows || (code == SQLITE_ABORT && has_written_) || !is_in_transaction())
        abort_ = error;
    throw SqlError(*error);
}

}  // namespace tern::cluster
