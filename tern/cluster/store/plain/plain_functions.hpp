#pragma once
// Replaces the SQL functions that would show the process's random numbers, or an earlier entry's
// changes. Thread safety: none.

#include <cstdint>

#include "tern/cluster/store/plain/sql_random.hpp"
#include "tern/cluster/store/sqlite_connection.hpp"

namespace tern::cluster {

class PlainFunctions {
  public:
    /// The connection must run nothing after this object is gone.
    PlainFunctions(const SqliteConnection& connection, SqlRandom& random);
    PlainFunctions(const PlainFunctions&) = delete;
    PlainFunctions& operator=(const PlainFunctions&) = delete;

    void begin_entry(std::uint64_t seed) noexcept;
    /// The rows that the entry has changed so far.
    [[nodiscard]] std::int64_t total_changes() const noexcept;

  private:
    sqlite3* connection_;
    SqlRandom& random_;
    std::int64_t earlier_changes_ = 0;
};

}  // namespace tern::cluster
