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
        // Only the plain rules use these:
        std::int64_t time_limit_ns = 0;  ///< for all SQL of the entry or query; 0 is none
        std::uint64_t random_seed = 0;
    };

    /// Commits what `entry` executes, or undoes it and lets the exception pass. Returns a hash of
    /// the changed rows that does not depend on their order, or 0 if there are none. It is
    /// always 0 under the plain rules.
    virtual std::uint64_t transact(Moment moment, FunctionRef<void()> entry) = 0;
    /// Runs a script as one transaction, without a limit on its steps. Returns the same hash.
    virtual std::uint64_t migrate(Moment moment, const std::string& script) = 0;
    /// The statements of `query` share one limit. Outside all three, statements can only read too.
    /// If `query` throws after a limit was exceeded, this throws QueryLimitError instead,
    /// unless the exception is a Refusal.
    virtual void read(Moment moment, FunctionRef<void()> query) = 0;

    /// Changes from the deterministic rules to the plain ones. Call it between entries. From then
    /// on, pages change only during an entry, a script, or a statement of own_tables(). An entry
    /// that is undone can still change free pages.
    virtual void replicate_changes() = 0;
    /// Call it between entries after writing to pages().file(). `is_replaced` says that the pages
    /// may come from another history, in which the same schema cookie means another schema.
    virtual void forget_pages(bool is_replaced) = 0;

    // These need the plain rules. Each is one transaction, which an exception undoes.

    /// Runs the script and then the callback, without a time limit. Foreign keys are off, and are
    /// checked at the end. A statement after the line `-- backfill` is only checked and stored.
    /// Earlier backfills are finished first, and it fails if they need more than 100 batches.
    virtual void migrate(Moment moment, const std::string& script, FunctionRef<void()> then,
                         bool is_dry_run) = 0;
    [[nodiscard]] virtual bool has_backfill() = 0;
    /// Runs the first stored backfill once, and removes it if it has changed no row.
    virtual void continue_backfill(Moment moment) = 0;
    /// If the store was last written by another version of SQLite, this rebuilds its partial
    /// indexes and those on expressions and generated columns. Otherwise it writes nothing.
    virtual void adapt_to_library() = 0;

    /// For Tern's own tables, whose names begin with `__tern_`. It may write only between entries.
    /// Its statements are neither counted nor hashed, and any failure is an AgentTermination.
    [[nodiscard]] virtual SqlExecutor& own_tables() noexcept = 0;

    /// Whether it has ended with an I/O error or a damaged page, which no entry can cause.
    [[nodiscard]] virtual bool has_faulty_disk() const noexcept = 0;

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
