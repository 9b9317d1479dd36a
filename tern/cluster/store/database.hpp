#pragma once
// A store as its host sees it: one transaction for each log entry, and its pages for snapshots.
// Chapter 57 has the rules. This header does not need SQLite's.
//
// After a failure that other members do not share, every function throws it again, as
// AgentTermination. Thread safety: none.

#include <cstdint>
#include <memory>
#include <string>

#include "tern/base/function_ref.hpp"
#include "tern/cluster/store/store.hpp"
#include "tern/cluster/store/store_place.hpp"

namespace tern::cluster {

class StorePages;

/// A query has exceeded a limit. The text is Tern's own, so the caller may see it.
class QueryLimitError : public SqlError {
  public:
    explicit QueryLimitError(const SqlError& cause) : SqlError(cause) {}
};

class Database : public Store {
  public:
    static constexpr std::int64_t kPageLength = 4096;

    /// The source of SQL's time and random numbers.
    struct Moment {
        std::int64_t log_position = 0;
        std::int64_t epoch_ms = 0;
    };

    /// Commits what `entry` executes, or undoes it and lets the exception pass. Returns a hash of
    /// the changed rows that does not depend on their order, or 0 if there are none.
    virtual std::uint64_t transact(Moment moment, FunctionRef<void()> entry) = 0;
    /// Runs a script as one transaction, without a limit on its steps. Returns the same hash.
    virtual std::uint64_t migrate(Moment moment, const std::string& script) = 0;
    /// The statements of `query` share one limit. Outside all three, statements can only read too.
    /// If `query` throws after a limit was exceeded, this throws QueryLimitError instead.
    virtual void read(Moment moment, FunctionRef<void()> query) = 0;

    /// For Tern's own tables, whose names begin with `__tern_`. It may write only between entries.
    /// Its statements are neither counted nor hashed, and any failure is an AgentTermination.
    [[nodiscard]] virtual SqlExecutor& own_tables() noexcept = 0;

    [[nodiscard]] virtual StorePages& pages() = 0;
    [[nodiscard]] virtual std::int64_t page_count() = 0;
    /// Passes on the whole database, a few pages at a time. Together they are a plain SQLite file.
    virtual void save(FunctionRef<void(ConstBytes)> write) = 0;
    /// Appends what save() has written. Call it before anything is executed.
    virtual void load(ConstBytes pages) = 0;
};

/// The database is empty. Throws ConfigurationError if SQLite is not available.
[[nodiscard]] std::unique_ptr<Database> make_database(const StorePlace& place,
                                                      SqlLimits limits = SqlLimits::ordinary);

}  // namespace tern::cluster
