#include "tern/cluster/store/deterministic/deterministic_session.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/cluster/store/deterministic/sql_strict_limits.hpp"
#include "tern/cluster/store/statement_text.hpp"
#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {
namespace {

void make_deterministic(const SqliteConnection& connection) {
    connection.run_script("PRAGMA locking_mode=EXCLUSIVE");
    connection.configure(SQLITE_DBCONFIG_ENABLE_QPSG, true);
    for (const auto& [limit, value] :
         {std::pair(SQLITE_LIMIT_SQL_LENGTH, 1 << 20), std::pair(SQLITE_LIMIT_EXPR_DEPTH, 100),
          std::pair(SQLITE_LIMIT_TRIGGER_DEPTH, 32)})
        sqlite().limit(connection.get(), limit, value);
    std::array<const char*, 3> kept{"json_each", "json_tree", nullptr};
    connection.check(sqlite().drop_modules(connection.get(), kept.data()));
}

struct CountingEnd {
    sqlite3_stmt* statement;
    void operator()(SqlGuard* guard) const { guard->stop_counting(statement); }
};

}  // namespace

DeterministicSession::DeterministicSession(SqliteSystem& system, const StorePlace& place,
                                           SqlLimits limits)
    : SqlSession(system, place, limits),
      guard_(connection_, system.growth()),
      functions_(connection_, system.name(), limits == SqlLimits::strict ? &guard_ : nullptr) {
    make_deterministic(connection_);
    system.on_read([this] { guard_.on_page_read(); });
}

void DeterministicSession::begin(SqlMode mode, const Database::Moment& moment) {
    SqlSession::begin(mode, moment);
    functions_.seed(static_cast<std::uint64_t>(moment.log_position));
    const bool is_query = mode == SqlMode::query;
    guard_.allow_steps(is_query ? kMaxSqlStepsPerQuery : kMaxSqlStepsPerEntry,
                       mode == SqlMode::script ? SqlLimits::ordinary : limits_,
                       is_query ? place_.clock : nullptr);
    rows_hash_ = 0;
}

SqlResult DeterministicSession::execute(std::string_view sql,
                                        std::span<const SqlParameter> parameters) {
    Statement& statement = prepare(sql);
    const bool writes = sqlite().stmt_readonly(statement.get()) == 0;
    if (writes) begin_writing();
    if (may_write() && sqlite().stmt_isexplain(statement.get()) != 0)
        throw SqlError("EXPLAIN is allowed only in a query", SQLITE_AUTH);
    if (statement.changes_schema) note_schema_change(sql);
    SqlResult result;
    watch([&] {
        guard_.start_counting(statement.alters_table);
        const std::unique_ptr<SqlGuard, CountingEnd> counting(&guard_, {statement.get()});
        result = statement.run(parameters);
    });
    if (writes && !statement.changes_schema) result.changes = sqlite().changes64(connection_.get());
    return result;
}

SqlResult DeterministicSession::execute_own(std::string_view sql,
                                            std::span<const SqlParameter> parameters) {
    if (sql.starts_with("CREATE")) cached_.clear();
    return SqlSession::execute_own(sql, parameters);
}

/// A script with BEGIN, COMMIT or PRAGMA foreign_keys used to stop the member, so leaving those out
/// changes the meaning of no log.
void DeterministicSession::run_script(const std::string& script) {
    refuse_own_names(script);
    begin_writing();
    note_schema_change(script);
    std::string kept = script;
    for (SqlScript statements(script); const auto statement = statements.next();) {
        const auto is = [&](const char* words) { return sql_starts_with(statement->text, words); };
        if (!is("begin") && !is("commit") && !is("end") && !is("pragma foreign_key_check") &&
            !is("pragma foreign_keys"))
            continue;
        if (is("pragma foreign_keys = off") || is("pragma foreign_keys = 0") ||
            is("pragma foreign_keys = false") || is("pragma foreign_keys = no")) {
            enforce_foreign_keys(false);
        } else if (is("pragma foreign_keys") && !is("pragma foreign_keys = on") &&
                   !is("pragma foreign_keys = 1") && !is("pragma foreign_keys = true")) {
            continue;  // The guard refuses it.
        }
        std::fill_n(kept.begin() + (statement->text.data() - script.data()), statement->text.size(),
                    ' ');
    }
    watch([&] { connection_.run_script(kept); });
    if (has_unchecked_keys_) check_foreign_keys();
}

void DeterministicSession::roll_back() {
    SqlSession::roll_back();
    rows_hash_ = 0;
}

/// After a change of the schema, a cached statement would take other steps than a new one.
DeterministicSession::Statement& DeterministicSession::prepare(std::string_view sql) {
    if (abort_) throw SqlError(*abort_);
    if (has_changed_schema_) cached_.clear();
    if (const auto found = cached_.find(sql); found != cached_.end()) return *found->second;
    refuse_own_names(sql);
    auto& made = uncached_;
    const auto findings = watch([&] { made = std::make_unique<Statement>(connection_, sql); });
    made->changes_schema = findings.changes_schema;
    made->alters_table = findings.alters_table;
    if (made->changes_schema || has_changed_schema_ || sql.size() > kMaxCachedSqlLength)
        return *made;
    if (cached_.size() == kMaxCachedStatements) cached_.clear();
    return *cached_.emplace(sql, std::move(made)).first->second;
}

SqlGuard::Findings DeterministicSession::watch(FunctionRef<void()> action) {
    guard_.begin();
    std::optional<SqlError> error = attempt(guard_.is_strict(), [&] {
        std::optional<StrictSqlLimits> limits;
        if (guard_.is_strict()) limits.emplace(connection_);
        action();
    });
    const SqlGuard::Findings findings = guard_.end();
    if (findings.is_out_of_memory) error = run_out_of_memory(guard_.is_strict());
    const int code = error ? error->code() : SQLITE_OK;
    if (!findings.refusal.empty()) error.emplace(std::string(findings.refusal), SQLITE_AUTH);
    if (guard_.is_out_of_steps() && (code & 0xFF) != SQLITE_IOERR) {
        abort_ = error.emplace(
            fmt::format(
                "the SQL has taken more than {} steps. Add an index, or do the work in parts",
                mode_ == SqlMode::query || guard_.is_strict() ? kMaxSqlStepsPerQuery
                                                              : kMaxSqlStepsPerEntry),
            SQLITE_INTERRUPT);
    }
    if (guard_.is_out_of_space() && (code & 0xFF) != SQLITE_IOERR) {
        error = abort_.emplace(
            "the SQL needs more than 512 MiB of new or temporary space. Do the work in parts",
            SQLITE_INTERRUPT);
    }
    if (guard_.is_out_of_time() && (code & 0xFF) != SQLITE_IOERR) {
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
    if (has_begun() && (may_keep_rows || code == SQLITE_ABORT || !is_in_transaction()))
        abort_ = error;
    throw SqlError(*error);
}

void DeterministicSession::begin_writing() {
    require_entry();
    begin_transaction();
}

void DeterministicSession::note_schema_change(std::string_view sql) {
    has_changed_schema_ = true;
    rows_hash_ += mix_bytes(0, as_bytes(sql));
}

void DeterministicSession::end_transaction() {
    if (std::exchange(has_changed_schema_, false)) cached_.clear();
}

}  // namespace tern::cluster
