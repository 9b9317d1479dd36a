#include "tern/cluster/store/sqlite_connection.hpp"

#include <fmt/format.h>

#include <new>

namespace tern::cluster {
namespace {

struct SqliteBinder {
    sqlite3_stmt* statement;
    int index;

    int operator()(std::nullptr_t) const { return sqlite().bind_null(statement, index); }
    int operator()(std::int64_t value) const {
        return sqlite().bind_int64(statement, index, value);
    }
    int operator()(double value) const { return sqlite().bind_double(statement, index, value); }
    // A null pointer would bind NULL instead of an empty value.
    int operator()(std::string_view text) const {
        return sqlite().bind_text64(statement, index, text.empty() ? "" : text.data(), text.size(),
                                    SQLITE_STATIC, SQLITE_UTF8);
    }
    int operator()(ConstBytes blob) const {
        return sqlite().bind_blob64(statement, index, blob.empty() ? "" : as_text(blob).data(),
                                    blob.size(), SQLITE_STATIC);
    }
};

}  // namespace

SqliteConnection::SqliteConnection(const char* path, const char* vfs)
    : handle_(nullptr, sqlite().close) {
    sqlite3* opened = nullptr;
    const int status = sqlite().open_v2(
        path, &opened,
        SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE,
        vfs);
    handle_.reset(opened);
    check(status);
}

void SqliteConnection::check(int status) const {
    if (status == SQLITE_OK) return;
    const int code = sqlite().extended_errcode(get());
    if (status == SQLITE_NOMEM || code == SQLITE_IOERR_NOMEM) throw std::bad_alloc();
    throw SqlError(sqlite().errmsg(get()), code);
}

void SqliteConnection::configure(int option, bool is_on) const noexcept {
    sqlite().db_config(get(), option, is_on ? 1 : 0, nullptr);
}

bool SqliteConnection::is_configured(int option) const noexcept {
    int is_on = 0;
    sqlite().db_config(get(), option, -1, &is_on);
    return is_on != 0;
}

void SqliteConnection::run_script(const std::string& sql) const {
    check(sqlite().exec(get(), sql.c_str(), nullptr, nullptr, nullptr));
}

SqliteStatement::SqliteStatement(const SqliteConnection& connection, std::string_view sql)
    : connection_(connection), handle_(nullptr, sqlite().finalize) {
    if (sql.size() > kMaxSqlValueLength) throw SqlError("the statement is too long", SQLITE_TOOBIG);
    if (sql.contains('\0')) throw SqlError("the statement contains a zero byte", SQLITE_ERROR);
    while (!sql.empty()) {  // What follows the statement may be a comment.
        sqlite3_stmt* prepared = nullptr;
        const char* rest = nullptr;
        connection.check(sqlite().prepare_v2(connection.get(), sql.data(),
                                             static_cast<int>(sql.size()), &prepared, &rest));
        sql.remove_prefix(static_cast<std::size_t>(rest - sql.data()));
        if (prepared == nullptr) continue;
        const bool is_second = handle_ != nullptr;
        handle_.reset(prepared);
        if (is_second) throw SqlError("execute() takes only one statement", SQLITE_ERROR);
    }
    if (!handle_) throw SqlError("the statement is empty", SQLITE_ERROR);
    auto names = std::make_shared<std::vector<std::string>>();
    for (int column = 0; column < sqlite().column_count(get()); ++column) {
        const char* const name = sqlite().column_name(get(), column);
        if (name == nullptr) throw std::bad_alloc();
        names->emplace_back(name);
    }
    columns_ = std::move(names);
}

void SqliteStatement::bind(std::span<const SqlParameter> parameters) {
    const int count = sqlite().bind_parameter_count(get());
    const bool are_named = !parameters.empty() && !parameters.front().name().empty();
    if (!are_named && count != std::ssize(parameters)) {
        throw SqlError(fmt::format("the statement has {} parameters, but {} arguments were given",
                                   count, parameters.size()),
                       SQLITE_RANGE);
    }
    for (int index = 1; index <= count; ++index) {
        const SqlParameter& parameter = are_named ? find_named(parameters, index)
                                                  : parameters[static_cast<std::size_t>(index - 1)];
        const int status = std::visit(SqliteBinder{get(), index}, parameter.value());
        if (status == SQLITE_NOMEM) throw std::bad_alloc();
        if (status != SQLITE_OK) throw SqlError(sqlite().errstr(status), status);
    }
}

/// An argument's name may have the parameter's first character, such as the colon.
const SqlParameter& SqliteStatement::find_named(std::span<const SqlParameter> parameters,
                                                int index) const {
    const char* const found = sqlite().bind_parameter_name(get(), index);
    const std::string_view name = found == nullptr ? "?" : found;
    for (const SqlParameter& parameter : parameters) {
        if (found != nullptr && (parameter.name() == name || parameter.name() == name.substr(1)))
            return parameter;
    }
    throw SqlError(fmt::format("no argument is named after the parameter {}", name), SQLITE_RANGE);
}

SqlResult SqliteStatement::run(std::span<const SqlParameter> parameters, std::size_t max_rows) {
    bind(parameters);
    const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> resetter(get(), sqlite().reset);
    SqlResult result{.columns = columns_};
    std::size_t length = 0;
    int status = SQLITE_OK;
    while ((status = sqlite().step(get())) == SQLITE_ROW) {
        SqlRow& row = result.rows.emplace_back();
        row.reserve(columns_->size());
        for (int column = 0; column < std::ssize(*columns_); ++column)
            row.push_back(read(column, length));
        if (result.rows.size() == max_rows) return result;
    }
    if (status != SQLITE_DONE) connection_.check(status);
    return result;
}

SqlValue SqliteStatement::read(int column, std::size_t& total_length) const {
    constexpr std::size_t kLengthOfAnyValue = 64;
    const SqliteLibrary& library = sqlite();
    const int type = library.column_type(get(), column);
    const bool has_bytes = type == SQLITE_TEXT || type == SQLITE_BLOB;
    const void* const data = has_bytes ? library.column_blob(get(), column) : nullptr;
    if (has_bytes && library.extended_errcode(connection_.get()) == SQLITE_NOMEM)
        throw std::bad_alloc();
    const ConstBytes bytes(
        static_cast<const std::byte*>(data),
        data == nullptr ? 0 : static_cast<std::size_t>(library.column_bytes(get(), column)));
    total_length += kLengthOfAnyValue + bytes.size();
    if (total_length > kMaxSqlResultLength) {
        throw SqlError("the result is larger than 16 MiB. Read it in parts, with LIMIT",
                       SQLITE_ABORT);
    }
    switch (type) {
        case SQLITE_INTEGER:
            return SqlValue(std::int64_t{library.column_int64(get(), column)});
        case SQLITE_FLOAT:
            return SqlValue(library.column_double(get(), column));
        case SQLITE_TEXT:
            return SqlValue(std::string(as_text(bytes)));
        case SQLITE_BLOB:
            return SqlValue(SqlValue::Blob(bytes.begin(), bytes.end()));
        default:
            return SqlValue(nullptr);
    }
}

}  // namespace tern::cluster
