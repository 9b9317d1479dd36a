#include "tern/cluster/store/plain/sql_authorizer.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/cluster/store/sql_session.hpp"
#include "tern/cluster/store/statement_text.hpp"

namespace tern::cluster {
namespace {

/// These describe or check the table or the index that their argument names.
constexpr std::string_view kDescribingPragmas =
    " foreign_key_check foreign_key_list index_info index_list index_xinfo integrity_check"
    " quick_check table_info table_list table_xinfo ";
/// These can only be read.
constexpr std::string_view kReadablePragmas =
    " auto_vacuum collation_list compile_options data_version database_list freelist_count"
    " function_list max_page_count module_list page_count page_size pragma_list schema_version ";
/// Scripts often set these, but they only tune a file that Tern manages. Setting one does nothing.
constexpr std::string_view kTuningPragmas =
    " busy_timeout cache_size encoding journal_mode locking_mode mmap_size synchronous temp_store ";
/// These settings last until the end of the entry.
constexpr std::string_view kEntryPragmas =
    " analysis_limit automatic_index legacy_alter_table recursive_triggers ";

bool is_listed_sql_name(std::string_view list, std::string_view name) {
    return !name.contains(' ') && sql_contains(list, fmt::format(" {} ", name));
}

bool is_true_in_sql(std::string_view value) {
    return is_listed_sql_name(" on yes true ", value) ||
           (!value.empty() && value[0] >= '1' && value[0] <= '9');
}

}  // namespace

int SqlFindings::refuse(std::string reason) {
    refusal = std::move(reason);
    return SQLITE_DENY;
}

int SqlFindings::authorize(int action, std::string_view first, const char* second,
                           std::string_view database) {
    const bool is_own = sql_contains(first, SqlSession::kOwnPrefix);
    switch (action) {
        case SQLITE_ATTACH:
        case SQLITE_DETACH:
            return refuse("the store does not allow ATTACH, because SQL must not reach a file");
        case SQLITE_FUNCTION:
            writes = writes || is_listed_sql_name(" optimize ", second);  // FTS3 has it.
            if (!is_listed_sql_name(" load_extension fts3_tokenizer ", second)) return SQLITE_OK;
            return refuse(fmt::format("the store does not allow {}()", second));
        case SQLITE_PRAGMA:
            return authorize_pragma(first, second);
        case SQLITE_TRANSACTION:
            control = first == "BEGIN"    ? Control::begin
                      : first == "COMMIT" ? Control::commit
                                          : Control::roll_back;
            return SQLITE_OK;
        case SQLITE_ANALYZE:
            changes_statistics = true;
            return is_own ? SQLITE_IGNORE : SQLITE_OK;
        case SQLITE_REINDEX:
            return SQLITE_OK;
        case SQLITE_READ:
            lists_schema = lists_schema || first.starts_with("sqlite_") ||
                           is_listed_sql_name(" dbstat pragma_table_list ", first);
            break;
        case SQLITE_DROP_TABLE:
            if (dropped_table.empty()) dropped_table = first;
            break;
        case SQLITE_INSERT:  // Every way of creating something temporary inserts into this schema.
            leaves_state = leaves_state || database == "temp";
            [[fallthrough]];
        case SQLITE_UPDATE:
        case SQLITE_DELETE:
            changes_statistics = changes_statistics || first.starts_with("sqlite_stat");
            break;
        default:
            break;
    }
    return is_own ? refuse("names that contain __tern_ are reserved for Tern's own tables")
                  : SQLITE_OK;
}

int SqlFindings::authorize_pragma(std::string_view name, const char* argument) {
    const auto is = [&](std::string_view list) { return is_listed_sql_name(list, name); };
    const bool sets = argument != nullptr;
    if (is(kDescribingPragmas)) {
        lists_schema = lists_schema || is(" table_list ");
        return sets && sql_contains(argument, SqlSession::kOwnPrefix) ? SQLITE_IGNORE : SQLITE_OK;
    }
    if (is(" application_id user_version ") || (is(kReadablePragmas) && !sets)) return SQLITE_OK;
    if (is(kTuningPragmas)) return sets ? SQLITE_IGNORE : SQLITE_OK;
    if (is(kEntryPragmas)) {
        leaves_state = leaves_state || sets;
        return SQLITE_OK;
    }
    if (is(" defer_foreign_keys ")) {  // SQLite forgets the violations when this is turned off.
        skips_key_checks = sets && !is_true_in_sql(argument);
        return SQLITE_OK;
    }
    if (is(" foreign_keys writable_schema ")) {
        if (!sets) return SQLITE_OK;
        (is(" foreign_keys ") ? foreign_keys : writable_schema) = is_true_in_sql(argument);
        return SQLITE_IGNORE;
    }
    if (is(" optimize ") && may_write) {
        writes = changes_statistics = true;
        return SQLITE_OK;
    }
    return refuse(fmt::format("the store does not allow {}PRAGMA {}{}", sets ? "setting " : "",
                              name, is(" optimize ") ? " in a query" : ""));
}

}  // namespace tern::cluster
