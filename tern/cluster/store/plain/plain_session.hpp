#pragma once
// The rules for SQL that only the leader runs (STO-1, STO-2). They allow all of SQLite that touches
// no file, within a time limit.
//
// The connection locks the database for good at its first write, which makes commits cheap. Until
// then it checks for another writer's changes before each transaction, as a follower must.

#include <memory>

#include "tern/cluster/store/plain/plain_functions.hpp"
#include "tern/cluster/store/plain/sql_authorizer.hpp"
#include "tern/cluster/store/sql_session.hpp"

namespace tern::cluster {

class PlainSession final : public SqlSession {
  public:
    /// SQLite scans its whole cache at many commits, and it reuses the coldest page first, so a
    /// small one is faster. The rest of its share goes to StorePages.
    static constexpr std::int64_t kMaxCacheLength = 2 << 20;

    PlainSession(SqliteSystem& system, const StorePlace& place, SqlLimits limits,
                 SqlRandom& random);

    void begin(SqlMode mode, const Database::Moment& moment) override;
    SqlResult execute(std::string_view sql, std::span<const SqlParameter> parameters) override;
    SqlResult execute_own(std::string_view sql, std::span<const SqlParameter> parameters) override;
    void check_constraints() override;
    void roll_back() override;
    [[nodiscard]] bool must_close() const noexcept override { return must_close_; }
    [[nodiscard]] bool follow_changes() override;

    /// Runs Tern's own statements as a part of the entry.
    [[nodiscard]] SqlExecutor& own_tables() noexcept { return own_tables_; }
    /// Throws SqlError unless this is an INSERT, UPDATE or DELETE that could run without arguments.
    void check_change(std::string_view sql);
    /// From now on, roll_back() keeps what the schema script has done.
    void end_script();

  private:
    struct Statement : SqliteStatement {
        using SqliteStatement::SqliteStatement;
        SqlFindings findings;
        bool writes = false;
        bool changes_rows = false;  ///< It is an INSERT, an UPDATE or a DELETE.
        bool is_select = false;
    };
    struct OwnTables final : SqlExecutor {
        explicit OwnTables(PlainSession& of) : session(of) {}
        SqlResult execute_with(std::string_view sql,
                               std::span<const SqlParameter> parameters) override {
            session.begin_transaction();
            return session.execute_own(sql, parameters);
        }
        PlainSession& session;
    };

    std::unique_ptr<Statement> prepare(std::string_view sql);
    SqlResult execute_new(std::string_view key, std::string_view sql,
                          std::span<const SqlParameter> parameters);
    SqlResult run(Statement& statement, std::span<const SqlParameter> parameters);
    SqlResult run_special(Statement& statement, std::span<const SqlParameter> parameters);
    void control_transaction(SqlFindings::Control control);
    void finish_dump();
    void watch(FunctionRef<void()> action);
    [[nodiscard]] bool is_strict() const noexcept;
    [[nodiscard]] bool is_out_of_space() noexcept;
    [[nodiscard]] bool is_over_limit() noexcept;
    void lock_for_writing();
    void announce_schema_change();
    [[nodiscard]] std::uint32_t read_schema_cookie();
    void end_transaction() override;

    PlainFunctions functions_;
    OwnTables own_tables_{*this};
    std::map<std::string, std::unique_ptr<Statement>, std::less<>> cached_;
    std::uint32_t schema_cookie_;
    bool is_writer_ = false;
    bool must_close_ = false;
    // The current statement:
    SqlFindings findings_;
    bool is_watching_ = false;
    // The current transaction:
    bool has_written_ = false;
    bool has_changed_schema_ = false;
    bool has_changed_statistics_ = false;
    bool has_open_begin_ = false;
    bool is_loading_dump_ = false;
    // The current entry or query:
    std::int64_t time_limit_ns_ = 0;
    std::int64_t start_ns_ = 0;
    bool is_out_of_time_ = false;
    std::int64_t earlier_growth_ = 0;
    std::int64_t earlier_writes_ = 0;
    std::optional<std::int64_t> free_space_;
};

}  // namespace tern::cluster
