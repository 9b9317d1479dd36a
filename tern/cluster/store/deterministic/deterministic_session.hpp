#pragma once
// The rules for SQL that every member and every replay runs (STO-2, STO-3, STO-9). They decide what
// a log means, so they must never change for a statement that has had an outcome.

#include <memory>

#include "tern/cluster/store/deterministic/sql_functions.hpp"
#include "tern/cluster/store/deterministic/sql_guard.hpp"
#include "tern/cluster/store/sql_session.hpp"

namespace tern::cluster {

class DeterministicSession final : public SqlSession {
  public:
    DeterministicSession(SqliteSystem& system, const StorePlace& place, SqlLimits limits);

    void begin(SqlMode mode, const Database::Moment& moment) override;
    SqlResult execute(std::string_view sql, std::span<const SqlParameter> parameters) override;
    SqlResult execute_own(std::string_view sql, std::span<const SqlParameter> parameters) override;
    void roll_back() override;
    [[nodiscard]] std::uint64_t rows_hash() const noexcept override { return rows_hash_; }

    /// Its steps are not counted.
    void run_script(const std::string& script);

  private:
    struct Statement : SqliteStatement {
        using SqliteStatement::SqliteStatement;
        bool changes_schema = false;
        bool alters_table = false;
    };

    Statement& prepare(std::string_view sql);
    SqlGuard::Findings watch(FunctionRef<void()> action);
    void begin_writing();
    void note_schema_change(std::string_view sql);
    void end_transaction() override;

    SqlGuard guard_;
    SqlFunctions functions_;
    std::map<std::string, std::unique_ptr<Statement>, std::less<>> cached_;
    std::unique_ptr<Statement> uncached_;
    bool has_changed_schema_ = false;
    std::uint64_t rows_hash_ = 0;
};

}  // namespace tern::cluster
