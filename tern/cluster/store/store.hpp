#pragma once
// The SQL database in which a service can keep its state. docs/store.md is the guide.
//
//     store().execute("UPDATE accounts SET balance = balance + ? WHERE name = ?", 10, "Ada");
//     const auto balance = store().execute("SELECT sum(balance) FROM accounts").value().integer();
//
// Thread safety: the service's callbacks only.

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/base/error.hpp"

namespace tern::cluster {

/// The longest text, blob or row.
inline constexpr std::size_t kMaxSqlValueLength = std::size_t{8} << 20;
/// The size of a result, in which each value counts 64 bytes plus its length.
inline constexpr std::size_t kMaxSqlResultLength = std::size_t{16} << 20;
/// The steps of SQLite's virtual machine that one log entry, and one query, may take under the
/// deterministic rules. The first decides what a log means, so it must never change.
inline constexpr std::int64_t kMaxSqlStepsPerEntry = 100'000'000;
inline constexpr std::int64_t kMaxSqlStepsPerQuery = 10'000'000;
/// The longest statement, value or row with SqlLimits::strict under the deterministic rules.
inline constexpr std::size_t kStrictSqlLength = std::size_t{64} << 10;
/// The new and temporary disk space of one entry with SqlLimits::strict under those rules.
inline constexpr std::int64_t kMaxStrictSqlGrowth = std::int64_t{512} << 20;

/// Choose `strict` if the service runs SQL that its callers have written. The choice decides what a
/// log means, so a later build must keep it.
enum class SqlLimits : bool { ordinary, strict };

/// A statement has failed, and the member can go on. code() is SQLite's extended result code.
class SqlError : public Error {
  public:
    using Error::Error;
    /// Whether it has violated a CHECK, UNIQUE, NOT NULL or foreign key constraint.
    [[nodiscard]] bool is_constraint() const noexcept;
};

/// An argument of a statement. It does not own its text or blob.
class SqlParameter {
  public:
    using Value = std::variant<std::nullptr_t, std::int64_t, double, std::string_view, ConstBytes>;

    SqlParameter(std::nullptr_t = nullptr) noexcept {}
    template <std::integral Integer>
    SqlParameter(Integer integer) : value_(static_cast<std::int64_t>(integer)) {
        if constexpr (std::unsigned_integral<Integer>) {
            if (std::get<std::int64_t>(value_) < 0)
                throw Error("an SQL integer must be below 2^63");
        }
    }
    SqlParameter(double real) noexcept : value_(real) {}
    SqlParameter(const char* text) noexcept {
        if (text != nullptr) value_ = std::string_view(text);
    }
    SqlParameter(std::string_view text) noexcept : value_(text) {}
    SqlParameter(ConstBytes blob) noexcept : value_(blob) {}
    template <typename T>
    SqlParameter(const std::optional<T>& optional) {
        if (optional) *this = SqlParameter(*optional);
    }

    /// The argument for `:name`, `@name` or `$name`. Name all arguments of a statement, or none.
    [[nodiscard]] static SqlParameter named(std::string_view name, SqlParameter value) noexcept {
        value.name_ = name;
        return value;
    }

    [[nodiscard]] const Value& value() const noexcept { return value_; }
    [[nodiscard]] std::string_view name() const noexcept { return name_; }

  private:
    Value value_;
    std::string_view name_;
};

/// A value in a result. The functions that read it throw Error if it has another type.
class SqlValue {
  public:
    using Blob = std::vector<std::byte>;
    using Value = std::variant<std::nullptr_t, std::int64_t, double, std::string, Blob>;

    explicit SqlValue(Value value) noexcept : value_(std::move(value)) {}

    [[nodiscard]] bool is_null() const noexcept { return value_.index() == 0; }
    [[nodiscard]] std::int64_t integer() const;
    /// It also accepts an integer.
    [[nodiscard]] double real() const;
    [[nodiscard]] std::string text() const;
    [[nodiscard]] Blob blob() const;
    [[nodiscard]] const Value& value() const noexcept { return value_; }

    /// A value can be the argument of another statement.
    operator SqlParameter() const;
    bool operator==(const SqlValue&) const = default;

  private:
    Value value_;
};

using SqlRow = std::vector<SqlValue>;

struct SqlResult {
    std::vector<SqlRow> rows{};
    /// The number of rows that an INSERT, UPDATE or DELETE has changed, without those of triggers.
    std::int64_t changes = 0;
    std::shared_ptr<const std::vector<std::string>> columns{};  ///< their names

    [[nodiscard]] auto begin() const noexcept { return rows.begin(); }
    [[nodiscard]] auto end() const noexcept { return rows.end(); }
    [[nodiscard]] bool empty() const noexcept { return rows.empty(); }
    /// The first row, and its first value. They throw Error if there is no row.
    [[nodiscard]] SqlRow row() const;
    [[nodiscard]] SqlValue value() const;
};

class SqlExecutor {
  public:
    /// Runs one statement, whose `?` stand for the arguments. It may write only in the callbacks of
    /// log entries. Throws SqlError, which the service may catch, or AgentTermination if this
    /// member must stop. A store that replicates its changes also runs several statements, and
    /// returns the result of the last.
    template <typename... Arguments>
    SqlResult execute(std::string_view sql, const Arguments&... arguments) {
        const std::array<SqlParameter, sizeof...(Arguments)> parameters{SqlParameter(arguments)...};
        return execute_with(sql, parameters);
    }
    virtual SqlResult execute_with(std::string_view sql,
                                   std::span<const SqlParameter> parameters) = 0;

    virtual ~SqlExecutor() = default;
};

class Store : public SqlExecutor {
  public:
    /// Undoes what this log entry has changed in the store. The entry goes on, so it can answer.
    virtual void roll_back() = 0;
    /// Throws the SqlError with which the entry would fail if it ended now, for example because of
    /// a deferred foreign key.
    virtual void check_constraints() = 0;
    /// Whether only the leader runs the SQL. Otherwise every member does, under the deterministic
    /// rules.
    [[nodiscard]] virtual bool is_replicating_changes() const noexcept = 0;
};

}  // namespace tern::cluster
