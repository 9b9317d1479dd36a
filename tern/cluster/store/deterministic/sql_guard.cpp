#include "tern/cluster/store/deterministic/sql_guard.hpp"

#include <bit>
#include <cmath>
#include <utility>

#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {
namespace {

/// A whole number counts as an integer, because SQLite may store it as either type.
std::uint64_t mix_sql_value(std::uint64_t hash, sqlite3_value* value) {
    const SqliteLibrary& library = sqlite();
    const int type = library.value_type(value);
    if (type == SQLITE_NULL) return mix_word(hash, SQLITE_NULL);
    if (type == SQLITE_TEXT || type == SQLITE_BLOB) {
        const auto* const data = static_cast<const std::byte*>(library.value_blob(value));
        const auto length =
            data == nullptr ? 0 : static_cast<std::size_t>(library.value_bytes(value));
        return mix_bytes(mix_word(hash, length << 8 | static_cast<unsigned>(type)), {data, length});
    }
    if (type == SQLITE_FLOAT) {
        const double real = library.value_double(value);
        if (real != std::trunc(real) || std::abs(real) >= 0x1p63)
            return mix_word(mix_word(hash, SQLITE_FLOAT), std::bit_cast<std::uint64_t>(real));
    }
    return mix_word(mix_word(hash, SQLITE_INTEGER),
                    static_cast<std::uint64_t>(library.value_int64(value)));
}

}  // namespace

SqlGuard::SqlGuard(const SqliteConnection& connection, const std::int64_t& growth)
    : connection_(connection.get()), growth_(growth) {
    sqlite().set_authorizer(
        connection.get(),
        [](void* self, int action, const char* subject, const char*, const char* database,
           const char*) {
            return static_cast<SqlGuard*>(self)->authorize(action, subject, database);
        },
        this);
    sqlite().progress_handler(
        connection.get(), kStepsPerCheck,
        [](void* self) { return static_cast<SqlGuard*>(self)->charge(kStepsPerCheck) ? 0 : 1; },
        this);
    sqlite().preupdate_hook(
        connection.get(),
        [](void* self, sqlite3* handle, int action, const char*, const char* table,
           sqlite3_int64 old_id, sqlite3_int64 new_id) {
            static_cast<SqlGuard*>(self)->on_row(handle, action, table, old_id, new_id);
        },
        this);
}

bool SqlGuard::charge(std::int64_t steps) noexcept {
    if (!is_counting_) return true;
    steps_left_ -= steps;
    timer_.add_steps(steps);
    return !is_out_of_steps() && !is_out_of_space() && !is_out_of_time();
}

void SqlGuard::begin() noexcept {
    findings_ = {};
    is_watching_ = true;
}

SqlGuard::Findings SqlGuard::end() noexcept {
    is_watching_ = false;
    return findings_;
}

/// The counter is reset, because it decides when SQLite next calls the progress handler.
void SqlGuard::stop_counting(sqlite3_stmt* statement) noexcept {
    is_counting_ = false;
    is_altering_table_ = false;
    const int steps =
        sqlite().stmt_status(statement, SQLITE_STMTSTATUS_VM_STEP, 1) % kStepsPerCheck;
    steps_left_ -= steps;
    timer_.add_steps(steps);
}

/// SQLite does not call the progress handler within a step, but it does notice an interrupt there.
void SqlGuard::on_page_read() noexcept {
    if (!is_counting_) return;
    timer_.add_steps(QueryTimer::kStepsPerPageRead);
    if (is_out_of_time()) sqlite().interrupt(connection_);
}

int SqlGuard::authorize(int action, const char* subject, const char* database) noexcept {
    if (!is_watching_) return SQLITE_OK;
    const auto refuse = [this](std::string_view reason) {
        findings_.refusal = reason;
        return SQLITE_DENY;
    };
    constexpr std::string_view kTemporary =
        "the store has no temporary tables, views or triggers, because a restart would lose them";
    switch (action) {
        case SQLITE_SELECT:
        case SQLITE_READ:
        case SQLITE_UPDATE:
        case SQLITE_DELETE:
        case SQLITE_FUNCTION:
        case SQLITE_RECURSIVE:
            return SQLITE_OK;
        case SQLITE_INSERT:  // Every way of creating something temporary inserts into this schema.
            return std::string_view(database) == "main" ? SQLITE_OK : refuse(kTemporary);
        case SQLITE_ALTER_TABLE:
            findings_.alters_table = true;
            [[fallthrough]];
        case SQLITE_CREATE_INDEX:
        case SQLITE_CREATE_TABLE:
        case SQLITE_CREATE_TRIGGER:
        case SQLITE_CREATE_VIEW:
        case SQLITE_DROP_INDEX:
        case SQLITE_DROP_TABLE:
        case SQLITE_DROP_TRIGGER:
        case SQLITE_DROP_VIEW:
        case SQLITE_REINDEX:
            findings_.changes_schema = true;
            return SQLITE_OK;
        case SQLITE_CREATE_TEMP_TRIGGER:
            return refuse(kTemporary);
        case SQLITE_TRANSACTION:
        case SQLITE_SAVEPOINT:
            return refuse(
                "each log entry is one transaction, so the store does not allow BEGIN, COMMIT, "
                "ROLLBACK or savepoints. Throw an exception to undo the entry");
        case SQLITE_PRAGMA:
            // ALTER TABLE checks the existing rows with this one. A caller could repeat its longest
            // step, which reads the whole store.
            if (std::string_view(subject) == "quick_check" && (!is_strict_ || is_altering_table_))
                return SQLITE_OK;
            [[fallthrough]];
        default:
            return refuse(
                "the store does not allow PRAGMA, ATTACH, ANALYZE or virtual tables, because they "
                "could make members differ");
    }
}

void SqlGuard::on_row(sqlite3* connection, int action, std::string_view table, std::int64_t old_id,
                      std::int64_t new_id) noexcept {
    if (!is_watching_) return;
    if (action != SQLITE_DELETE && new_id == INT64_MAX) {
        findings_.refusal =
            "the store does not allow the rowid 9223372036854775807, because SQLite would choose "
            "later ones at random";
    }
    const SqliteLibrary& library = sqlite();
    std::uint64_t hash = mix_bytes(static_cast<std::uint64_t>(action), as_bytes(table));
    hash = mix_word(hash, static_cast<std::uint64_t>(action == SQLITE_DELETE ? old_id : new_id));
    const auto read = action == SQLITE_DELETE ? library.preupdate_old : library.preupdate_new;
    for (int column = 0, count = library.preupdate_count(connection); column < count; ++column) {
        sqlite3_value* value = nullptr;
        const int status = read(connection, column, &value);
        if (status == SQLITE_OK) hash = mix_sql_value(hash, value);
        if (status == SQLITE_OK && is_strict_ && action != SQLITE_DELETE) {
            const int type = library.value_type(value);
            if (type == SQLITE_TEXT || type == SQLITE_BLOB)
                steps_left_ -= library.value_bytes(value) / kChangedBytesPerStep;
        }
        if (status == SQLITE_NOMEM) findings_.is_out_of_memory = true;
    }
    findings_.rows_hash += hash;
}

}  // namespace tern::cluster
