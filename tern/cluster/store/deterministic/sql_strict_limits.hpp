#pragma once
// While it exists, SQLite has the lengths for SQL that a caller has written (STO-9).

#include "tern/cluster/store/sqlite_connection.hpp"

namespace tern::cluster {

class StrictSqlLimits {
  public:
    explicit StrictSqlLimits(const SqliteConnection& connection)
        : connection_(connection),
          value_length_(sqlite().limit(connection.get(), SQLITE_LIMIT_LENGTH, kStrictSqlLength)),
          sql_length_(sqlite().limit(connection.get(), SQLITE_LIMIT_SQL_LENGTH, kStrictSqlLength)),
          pattern_length_(
              sqlite().limit(connection.get(), SQLITE_LIMIT_LIKE_PATTERN_LENGTH, kPatternLength)) {}
    ~StrictSqlLimits() {
        sqlite().limit(connection_.get(), SQLITE_LIMIT_LENGTH, value_length_);
        sqlite().limit(connection_.get(), SQLITE_LIMIT_SQL_LENGTH, sql_length_);
        sqlite().limit(connection_.get(), SQLITE_LIMIT_LIKE_PATTERN_LENGTH, pattern_length_);
    }
    StrictSqlLimits(const StrictSqlLimits&) = delete;
    StrictSqlLimits& operator=(const StrictSqlLimits&) = delete;

  private:
    static constexpr int kPatternLength = 256;

    const SqliteConnection& connection_;
    int value_length_;
    int sql_length_;
    int pattern_length_;
};

}  // namespace tern::cluster
