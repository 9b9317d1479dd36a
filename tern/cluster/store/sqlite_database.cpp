// The Database on SQLite. It opens a session with the rules that are in force, and stops the member
// after a failure that other members do not share.

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/store/canonical_pages.hpp"
#include "tern/cluster/store/database.hpp"
#include "tern/cluster/store/deterministic/deterministic_session.hpp"
#include "tern/cluster/store/plain/plain_session.hpp"
#include "tern/cluster/store/plain/schema_steps.hpp"

namespace tern::cluster {
namespace {

class SqliteDatabase final : public Database {
  public:
    SqliteDatabase(const StorePlace& place, SqlLimits limits)
        : place_(place), limits_(limits), system_(own_share(place)) {}

    SqlResult execute_with(std::string_view sql,
                           std::span<const SqlParameter> parameters) override {
        const auto execute = [&] {
            return checked([&] { return session_->execute(sql, parameters); });
        };
        if (mode_ != SqlMode::idle) return execute();
        SqlResult result;
        run(SqlMode::idle, {}, [&] { result = execute(); });
        return result;
    }

    std::uint64_t transact(Moment moment, FunctionRef<void()> entry) override {
        return run(SqlMode::entry, moment, entry);
    }

    std::uint64_t migrate(Moment moment, const std::string& script) override {
        if (is_plain_) {
            migrate(
                moment, script, [] {}, false);
            return 0;
        }
        return run(SqlMode::script, moment, [&] {
            checked([&] { static_cast<DeterministicSession&>(*session_).run_script(script); });
        });
    }

    void migrate(Moment moment, const std::string& script, FunctionRef<void()> then,
                 bool is_dry_run) override {
        has_backfill_.reset();
        run(SqlMode::script, moment, [&] {
            checked([&] { run_schema_step(plain(), script); });
            then();
            if (!is_dry_run) return;
            check_constraints();
            checked([&] { session_->undo(); });
        });
    }

    void read(Moment moment, FunctionRef<void()> query) override {
        run(SqlMode::query, moment, [&] {
            try {
                query();
            } catch (const AgentTermination&) {
                throw;
            } catch (const Refusal&) {
                throw;
            } catch (const std::exception&) {
                if (session_->abort()) throw QueryLimitError(*session_->abort());
                throw;
            }
        });
    }

    bool has_backfill() override {
        if (!has_backfill_) has_backfill_ = is_plain_ && has_stored_backfill(own_tables_);
        return *has_backfill_;
    }

    void continue_backfill(Moment moment) override {
        has_backfill_.reset();
        run(SqlMode::entry, moment, [&] { checked([&] { run_backfill_batch(plain()); }); });
    }

    void adapt_to_library() override {
        run(SqlMode::script, {}, [&] { checked([&] { adapt_indexes(plain()); }); });
    }

    void replicate_changes() override {
        if (std::exchange(is_plain_, true)) return;
        session_.reset();
        has_backfill_.reset();
        system_.write_canonical_pages();
        system_.pages().keep_recent_pages(std::max<std::int64_t>(
            (place_.cache_length / SqlSession::kCacheDivisor) - PlainSession::kMaxCacheLength, 0));
    }

    bool is_replicating_changes() const noexcept override { return is_plain_; }

    void forget_pages(bool is_replaced) override {
        has_stale_pages_ = !planted(Fault::stale_page_cache);
        is_replaced_ = is_replaced_ || is_replaced;
        has_backfill_.reset();
    }

    void roll_back() override {
        if (mode_ != SqlMode::idle) checked([&] { session_->roll_back(); });
    }

    void check_constraints() override {
        if (mode_ != SqlMode::idle) checked([&] { session_->check_constraints(); });
    }

    SqlExecutor& own_tables() noexcept override { return own_tables_; }

    bool has_faulty_disk() const noexcept override { return has_faulty_disk_; }

    StorePages& pages() override {
        return *checked([&] { return &system_.pages(); });
    }

    std::int64_t page_count() override { return system_.database().size() / kPageLength; }

    void save(FunctionRef<void(ConstBytes)> write) override {
        CanonicalPages pages = checked([&] { return CanonicalPages(system_.database()); });
        for (ConstBytes part; !(part = checked([&] { return pages.next(); })).empty();) write(part);
    }

    void load(ConstBytes pages) override {
        checked([&] { system_.database().write(system_.database().size(), pages); });
    }

  private:
    struct OwnTables final : SqlExecutor {
        explicit OwnTables(SqliteDatabase& of) : database(of) {}
        SqlResult execute_with(std::string_view sql,
                               std::span<const SqlParameter> parameters) override {
            try {
                return database.checked(
                    [&] { return database.open().execute_own(sql, parameters); });
            } catch (const AgentTermination&) {
                throw;
            } catch (...) {
                database.fail(std::current_exception());
            }
        }
        SqliteDatabase& database;
    };

    static StorePlace own_share(StorePlace place) {
        place.cache_length -= place.cache_length / SqlSession::kCacheDivisor;
        return place;
    }

    /// The session is made at the first statement, which follows load().
    SqlSession& open() {
        if (std::exchange(has_stale_pages_, false) &&
            (std::exchange(is_replaced_, false) || (session_ && !session_->follow_changes())))
            session_.reset();
        if (session_) return *session_;
        if (is_plain_) {
            session_ = std::make_unique<PlainSession>(system_, place_, limits_, random_);
        } else {
            session_ = std::make_unique<DeterministicSession>(system_, place_, limits_);
        }
        return *session_;
    }

    PlainSession& plain() {
        if (!is_plain_) throw Error("the store does not replicate its changes");
        return static_cast<PlainSession&>(*session_);
    }

    std::uint64_t run(SqlMode mode, const Moment& moment, FunctionRef<void()> body) {
        const ScopedValue scoped(mode_, mode);
        const bool may_write = mode == SqlMode::entry || mode == SqlMode::script;
        checked([&] { open().begin(mode, moment); });
        try {
            body();
        } catch (...) {
            end(may_write && planted(Fault::failed_entry_keeps_rows));
            throw;
        }
        const std::uint64_t rows_hash = session_->rows_hash();
        end(may_write);
        return rows_hash;
    }

    void end(bool commits) {
        const auto close_if_needed = [&] {
            if (session_->must_close()) session_.reset();
            system_.throw_failure();
        };
        try {
            checked([&] { commits ? session_->commit() : session_->undo(); });
        } catch (const SqlError&) {
            checked(close_if_needed);
            throw;
        }
        checked(close_if_needed);
    }

    /// Remembers any failure that other members do not share, because the service may catch it.
    template <typename Action>
    std::invoke_result_t<Action> checked(const Action& action) {
        if (failure_) throw AgentTermination(*failure_);
        try {
            return action();
        } catch (const SqlError& error) {
            const int code = error.code() & 0xFF;
            const auto [cause, is_in_database] = system_.take_failure();
            if (cause && !is_in_database && mode_ == SqlMode::query) std::rethrow_exception(cause);
            constexpr std::array kLocal{SQLITE_NOTADB, SQLITE_IOERR, SQLITE_CANTOPEN};
            if (!cause && session_ && std::ranges::count(kLocal, code) == 0) throw;
            fail(cause ? cause : std::current_exception());
        } catch (...) {
            fail(std::current_exception());
        }
    }

    [[noreturn]] void fail(const std::exception_ptr& cause) {
        try {
            std::rethrow_exception(cause);
        } catch (const AgentTermination& termination) {
            failure_ = termination;
            has_faulty_disk_ = termination.is_curable();
        } catch (const std::exception& error) {
            const auto* const of_system = dynamic_cast<const SystemError*>(&error);
            has_faulty_disk_ = of_system != nullptr && of_system->error_number() == EIO;
            failure_.emplace(
                fmt::format(
                    "the service's store has failed: {}. This member stops so that its state "
                    "cannot diverge. Check its disk and its memory, and restart it",
                    error.what()),
                false);
        }
        throw AgentTermination(*failure_);
    }

    StorePlace place_;
    SqlLimits limits_;
    SqliteSystem system_;
    OwnTables own_tables_{*this};
    SqlRandom random_;
    std::unique_ptr<SqlSession> session_;
    std::optional<AgentTermination> failure_;
    SqlMode mode_ = SqlMode::idle;
    bool has_faulty_disk_ = false;
    bool is_plain_ = false;
    bool has_stale_pages_ = false;
    bool is_replaced_ = false;
    std::optional<bool> has_backfill_;
};

}  // namespace

std::unique_ptr<Database> make_database(const StorePlace& place, SqlLimits limits) {
    load_sqlite();
    return std::make_unique<SqliteDatabase>(place, limits);
}

}  // namespace tern::cluster
