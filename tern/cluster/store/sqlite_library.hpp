#pragma once
// The system's SQLite. It is loaded when the first store opens, so other programs do not need it.

#define SQLITE_ENABLE_PREUPDATE_HOOK
#include <sqlite3.h>

namespace tern::cluster {

// clang-format off
#define TERN_SQLITE_FUNCTIONS(X)                                                                   \
    X(bind_blob64) X(bind_double) X(bind_int64) X(bind_null) X(bind_parameter_count)               \
    X(bind_text64) X(bind_value) X(changes64) X(close) X(column_blob) X(column_bytes)              \
    X(column_count) X(column_double) X(column_int64) X(column_name) X(column_type)  \
    X(column_value) X(create_function) X(db_config) X(drop_modules) X(errmsg) X(errstr) X(exec)    \
    X(extended_errcode) X(finalize) X(get_autocommit) X(limit) X(open_v2) X(prepare_v2)            \
    X(preupdate_count) X(preupdate_hook) X(preupdate_new) X(preupdate_old) X(progress_handler)     \
    X(reset) X(result_blob64) X(result_error) X(result_error_nomem) X(result_error_toobig)         \
    X(result_int64) X(result_value) X(set_authorizer) X(set_last_insert_rowid) X(step)             \
    X(stmt_isexplain) X(stmt_readonly) X(stmt_status) X(user_data) X(value_blob) X(value_bytes)    \
    X(value_double) X(value_int64) X(value_type) X(vfs_register) X(vfs_unregister)                \
    X(hard_heap_limit64) X(interrupt) X(memory_used) X(soft_heap_limit64) X(aggregate_context)     \
    X(clear_bindings) X(create_window_function) X(result_subtype) X(value_subtype)                \
    X(bind_parameter_name) X(db_status) X(free) X(libversion_number) X(malloc64) X(total_changes64)
// clang-format on

struct SqliteLibrary {
// NOLINTNEXTLINE(bugprone-macro-parentheses)
#define TERN_SQLITE_MEMBER(name) decltype(::sqlite3_##name)* name = nullptr;
    TERN_SQLITE_FUNCTIONS(TERN_SQLITE_MEMBER)
#undef TERN_SQLITE_MEMBER
};

/// Throws ConfigurationError if the library is missing, or lacks a function. Any thread may call
/// it.
void load_sqlite();
/// It needs a successful load_sqlite().
[[nodiscard]] const SqliteLibrary& sqlite() noexcept;

}  // namespace tern::cluster
