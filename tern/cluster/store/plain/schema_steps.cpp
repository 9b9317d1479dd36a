#include "tern/cluster/store/plain/schema_steps.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "tern/cluster/store/statement_text.hpp"

namespace tern::cluster {
namespace {

/// A script may rely on the backfills of earlier ones, so it first finishes those that are short.
constexpr int kMaxBatchesBeforeScript = 100;

bool has_own_table(SqlExecutor& own, std::string_view name) {
    return !own.execute("SELECT 1 FROM sqlite_schema WHERE name = ?", name).empty();
}

bool marks_backfill(std::string_view comments) {
    return std::ranges::any_of(std::views::split(comments, '\n'), [](const auto& letters) {
        std::string line(letters.begin(), letters.end());
        std::erase_if(line, [](char letter) { return std::string_view(" \t\r").contains(letter); });
        constexpr std::string_view kMark = "--backfill";
        return line.size() == kMark.size() && sql_contains(line, kMark);
    });
}

/// Says where an error has happened.
void explain_sql_error(std::string_view place, FunctionRef<void()> action) try {
    action();
} catch (const SqlError& error) {
    throw SqlError(fmt::format("{}: {}", place, error.what()), error.code());
}

}  // namespace

void run_schema_step(PlainSession& session, std::string_view script) {
    for (int batch = 0; run_backfill_batch(session); ++batch) {
        if (batch == kMaxBatchesBeforeScript)
            throw SqlError("the backfill of an earlier script has not finished. Try again later");
    }
    session.enforce_foreign_keys(false);
    std::vector<std::string_view> backfills;
    for (SqlScript statements(script); const auto statement = statements.next();) {
        if (marks_backfill(statement->comments)) {
            backfills.push_back(statement->text);
        } else {
            at_line_of(script, statement->text, [&] { session.execute(statement->text, {}); });
        }
    }
    SqlExecutor& own = session.own_tables();
    for (const std::string_view backfill : backfills) {
        at_line_of(script, backfill, [&] { session.check_change(backfill); });
        own.execute("CREATE TABLE IF NOT EXISTS __tern_backfills(id INTEGER PRIMARY KEY, sql)");
        own.execute("INSERT INTO __tern_backfills(sql) VALUES (?)", backfill);
    }
    session.end_script();
}

bool has_stored_backfill(SqlExecutor& own) {
    return has_own_table(own, "__tern_backfills") &&
           !own.execute("SELECT 1 FROM __tern_backfills LIMIT 1").empty();
}

bool run_backfill_batch(PlainSession& session) {
    SqlExecutor& own = session.own_tables();
    if (!has_stored_backfill(own)) return false;
    const SqlRow first = own.execute("SELECT id, sql FROM __tern_backfills ORDER BY id").row();
    explain_sql_error(fmt::format("the backfill `{}` has failed", first[1].text()), [&] {
        if (session.execute(first[1].text(), {}).changes == 0)
            own.execute("DELETE FROM __tern_backfills WHERE id = ?", first[0]);
    });
    return true;
}

void adapt_indexes(PlainSession& session) {
    SqlExecutor& own = session.own_tables();
    const int version = sqlite().libversion_number();
    if (has_own_table(own, "__tern_library") &&
        !own.execute("SELECT 1 FROM __tern_library WHERE version = ?", version).empty())
        return;
    // The number of an expression is -2. Generated columns are hidden in the ways 2 and 3.
    const SqlResult indexes = own.execute(
        "SELECT i.name FROM sqlite_schema AS t, pragma_index_list(t.name) AS i "
        "WHERE t.type = 'table' AND t.rootpage != 0 AND (i.partial OR EXISTS ("
        "SELECT 1 FROM pragma_index_xinfo(i.name) WHERE key AND (cid = -2 OR cid IN ("
        "SELECT cid FROM pragma_table_xinfo(t.name) WHERE hidden >= 2))))");
    for (const SqlRow& index : indexes) {
        const std::string name = quote_sql_name(index[0].text());
        explain_sql_error(fmt::format("the index {} cannot be rebuilt", name),
                          [&] { session.execute("REINDEX main." + name, {}); });
    }
    own.execute("CREATE TABLE IF NOT EXISTS __tern_library(id INTEGER PRIMARY KEY, version)");
    own.execute("REPLACE INTO __tern_library VALUES (1, ?)", version);
}

}  // namespace tern::cluster
