#pragma once
// Watches the statements of a service through SQLite's hooks. It refuses what could make members
// differ, counts steps and time, and hashes the changed rows (STO-2, STO-3).
// Thread safety: none.

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "tern/cluster/store/deterministic/query_timer.hpp"
#include "tern/cluster/store/sqlite_connection.hpp"

namespace tern::cluster {

class SqlGuard {
  public:
    /// What has happened since the last call of begin().
    struct Findings {
        std::string_view refusal;  ///< why SQLite was stopped, or why the entry must fail
        bool changes_schema = false;
        bool alters_table = false;
        bool is_out_of_memory = false;
        std::uint64_t rows_hash = 0;
    };

    /// `growth` counts the bytes by which its files have grown.
    SqlGuard(const SqliteConnection& connection, const std::int64_t& growth);
    SqlGuard(const SqlGuard&) = delete;
    SqlGuard& operator=(const SqlGuard&) = delete;

    /// Call these around each statement of the service. Tern's own are not watched.
    void begin() noexcept;
    Findings end() noexcept;

    /// Only a query may have a clock, because the outcome of a log entry must not depend on time.
    /// With strict limits, it allows at most those of a query, and changed rows cost steps too.
    void allow_steps(std::int64_t count, SqlLimits limits, const platform::Clock* clock) noexcept {
        is_strict_ = limits == SqlLimits::strict;
        steps_left_ = is_strict_ ? std::min(count, kMaxSqlStepsPerQuery) : count;
        max_growth_ = growth_ + kMaxStrictSqlGrowth;
        timer_ = QueryTimer(clock);
    }
    /// Counts steps that SQLite does not. Returns false if the statement must stop.
    [[nodiscard]] bool charge(std::int64_t steps) noexcept;
    [[nodiscard]] bool is_strict() const noexcept { return is_strict_; }
    /// Steps count only between these two, because whether SQLite must first prepare a statement or
    /// read the schema depends on when the member started.
    void start_counting(bool alters_table) noexcept {
        is_counting_ = true;
        is_altering_table_ = alters_table;
    }
    void stop_counting(sqlite3_stmt* statement) noexcept;
    void on_page_read() noexcept;
    [[nodiscard]] bool is_out_of_time() const noexcept { return timer_.has_expired(); }
    [[nodiscard]] bool is_out_of_steps() const noexcept { return steps_left_ < 0; }
    [[nodiscard]] bool is_out_of_space() const noexcept {
        return is_strict_ && growth_ > max_growth_;
    }

  private:
    static constexpr int kStepsPerCheck = 1000;
    static constexpr int kChangedBytesPerStep = 8;

    int authorize(int action, const char* subject, const char* database) noexcept;
    void on_row(sqlite3* connection, int action, std::string_view table, std::int64_t old_id,
                std::int64_t new_id) noexcept;

    sqlite3* connection_;
    const std::int64_t& growth_;
    std::int64_t max_growth_ = 0;
    Findings findings_;
    bool is_watching_ = false;
    bool is_counting_ = false;
    bool is_strict_ = false;
    bool is_altering_table_ = false;
    std::int64_t steps_left_ = 0;
    QueryTimer timer_;
};

}  // namespace tern::cluster
