#pragma once
// Changes of the schema under the plain rules: scripts, their backfills, and the indexes that
// another version of SQLite must rebuild (STO-1). Each runs in the session's current entry, and
// throws SqlError.

#include <string_view>

#include "tern/cluster/store/plain/plain_session.hpp"

namespace tern::cluster {

/// Runs the script, apart from its backfills, which it stores.
void run_schema_step(PlainSession& session, std::string_view script);

[[nodiscard]] bool has_stored_backfill(SqlExecutor& own);
/// Runs the first backfill once, and removes it if it has changed no row. Returns false if there is
/// none.
bool run_backfill_batch(PlainSession& session);

/// If another version of SQLite has written the store, this rebuilds the indexes that depend on the
/// results of its functions.
void adapt_indexes(PlainSession& session);

}  // namespace tern::cluster
