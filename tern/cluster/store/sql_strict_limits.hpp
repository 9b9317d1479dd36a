#pragma once
// While it exists, SQLite has the limits for SQL that a caller has written (STO-9).

#include <cstdint>

#include "tern/cluster/store/sqlite_connection.hpp"

namespace tern::cluster {

class StrictSqlLimits {
  public:
    /// A statement of a few hundred bytes can expand to gigabytes before it takes its first step.
    /// SQLite can limit only the memory of the whole process.
    StrictSqlLimits(const SqliteConnection& connection, std::int64_t page_cache_length)
        : connection_(connection),
          value_length_(sqlite().limit(connection.get(), SQLITE_LIMIT_LENGTH, kStrictSqlLength)),
          sql_length_(sqlite().limit(connection.get(), SQLITE_LIMIT_SQL_LENGTH, kStrictSqlLength)),
          pattern_length_(
              sqlite().limit(connection.get(), SQLITE_LIMIT_LIKE_PATTERN_LENGTH, kPatternLength)) {
        // A sort takes as much as the page cache, which may still grow to its size too.
        sqlite().hard_heap_limit64(sqlite().memory_used() + kMemory + (3 * page_cache_length));
    }
    ~StrictSqlLimits() {
        sqlite().hard_heap_limit64(0);
        sqlite().soft_heap_limit64(0);
        sqlite().limit(connection_.get(), SQLITE_LIMIT_LENGTH, value_length_);
        sqlite().limit(connection_.get(), SQLITE_LIMIT_SQL_LENGTH, sql_length_);
        sqlite().limit(connection_.get(), SQLITE_LIMIT_LIKE_PATTERN_LENGTH, pattern_length_);
    }
    StrictSqlLimits(const StrictSqlLimits&) = delete;
    StrictSqlLimits& operator=(const StrictSqlLimits&) = delete;

  private:
    static constexpr std::int64_t kMemory = 32 << 20;
    static constexpr int kPatternLength = 256;

    const SqliteConnection& connection_;
    int value_length_;
    int sql_length_;
    int pattern_length_;
};

}  // namespace tern::cluster
