#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "tern/cluster/store/database.hpp"

namespace tern::cluster {
namespace {

class StrictStore : public ::testing::Test {
  protected:
    /// Returns the rows, or one row with the error.
    static std::vector<SqlRow> outcome(Database& database, const std::string& sql) {
        std::vector<SqlRow> rows;
        try {
            database.transact({}, [&] { rows = database.execute(sql).rows; });
        } catch (const SqlError& error) {
            rows = {{SqlValue(error.what())}};
        }
        return rows;
    }
    std::string text(const std::string& sql) { return outcome(*strict_, sql).at(0).at(0).text(); }
    static std::string numbers(int count) {
        return fmt::format(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {}) ", count);
    }
    void expect_same_outcome(const std::string& sql) {
        EXPECT_EQ(outcome(*strict_, sql), outcome(*ordinary_, sql)) << sql;
    }

    std::unique_ptr<Database> strict_ = make_database({}, SqlLimits::strict);
    std::unique_ptr<Database> ordinary_ = make_database({});
};

/// Without the charge, each of these ends within the limit after much more work than it stands for.
TEST_F(StrictStore, ChargesStepsForTheWorkOfAFunction) {
    strict_->migrate({},
                     "CREATE TABLE t AS SELECT printf('%.60000c', 'a') AS long, "
                     "printf('%.200c', 'a') || 'b' AS short, "
                     "json_array(printf('%.60000c', 'a')) AS document");
    for (const auto& [count, expression] :
         {std::pair(300, "trim(long, short)"), std::pair(300, "instr(short, long)"),
          std::pair(300, "replace(short, long, '')"), std::pair(300, "long LIKE short"),
          std::pair(300, "long GLOB short"), std::pair(6000, "document ->> 1"),
          std::pair(2000, "json_extract(document, '$[1]', '$[2]')"),
          std::pair(1, "printf('%.400000000c', 'x')"),
          std::pair(1, "format('%.*c', -400000000, 'x')")}) {
        ASSERT_THAT(
            text(fmt::format("{} SELECT count({}) || '' FROM n, t", numbers(count), expression)),
            ::testing::HasSubstr("more than 10000000 steps"))
            << expression;
    }
    EXPECT_EQ(text(numbers(100) + "SELECT count(long LIKE '%b%') || '' FROM n, t"), "100");
}

TEST_F(StrictStore, ChargesForEachRowThatATriggerCounts) {
    strict_->migrate(
        {},
        "CREATE TABLE t(a); CREATE TRIGGER quota BEFORE INSERT ON t "
        "WHEN (SELECT count(*) FROM t) > 1000000 BEGIN SELECT RAISE(FAIL, 'full'); END");
    EXPECT_THAT(text(numbers(5000) + "INSERT INTO t SELECT i FROM n"),
                ::testing::HasSubstr("more than 10000000 steps"));
    EXPECT_EQ(text("SELECT count(*) || '' FROM t"), "0");
}

TEST_F(StrictStore, RefusesWorkThatItCannotCount) {
    EXPECT_THAT(text("SELECT max(1, 2, 3, 4, 5, 6, 7, 8, 9)"),
                ::testing::HasSubstr("at most 8 arguments"));
    for (const char* sql :
         {"PRAGMA quick_check", "CREATE TABLE u AS SELECT * FROM pragma_quick_check"})
        EXPECT_THAT(text(sql), ::testing::HasSubstr("does not allow PRAGMA"));
}

TEST_F(StrictStore, AllowsItsFunctionsInASchema) {
    for (const char* sql :
         {"CREATE TABLE t(a CHECK (a LIKE '{%'), b AS (a ->> 'b'), c COLLATE NOCASE)",
          "CREATE INDEX i ON t(trim(a, '{')) WHERE instr(a, 'b')",
          R"(INSERT INTO t VALUES ('{"b":[1]}', 'a'), ('{}', 'B'), ('{"b":2}', NULL))",
          "INSERT INTO t VALUES ('[]', 'x')", "ALTER TABLE t ADD COLUMN d DEFAULT 1 CHECK (d > 0)",
          "ALTER TABLE t ADD COLUMN e DEFAULT 0 CHECK (e > 0)", "ALTER TABLE t RENAME TO u",
          "SELECT *, max(c, 'A', 'aa'), count(*) OVER (ORDER BY a ROWS 1 PRECEDING) FROM u",
          "SELECT count(*), count(c), count(*) FILTER (WHERE b = 2), max(c) FROM u",
          "SELECT json_group_array(json_object('b', a -> 'b', 'c', c)) FROM u",
          "SELECT json_array(value) FROM json_each('[[1], \"[1]\"]')"})
        expect_same_outcome(sql);
    EXPECT_EQ(text("SELECT sum(d) || '' FROM u"), "3");
}

std::string random_sql_expression(std::mt19937_64& random, int depth) {
    constexpr std::array kValues{
        "NULL",  "1",   "-2.5",     "''",        "'aBé '", "x'6100'",          "'%b%'",
        "'*é?'", "'$'", "'$.a[0]'", "'%s %.3c'", "'[1]'",  R"('{"a":[1,{}]}')"};
    constexpr std::array kFunctions{"instr",        "replace",     "trim",       "ltrim",
                                    "rtrim",        "like",        "glob",       "printf",
                                    "[->]",         "[->>]",       "json",       "json_set",
                                    "json_extract", "json_object", "json_array", "json_quote",
                                    "json_type",    "json_patch",  "date",       "typeof"};
    if (depth == 0 || random() % 3 == 0) return kValues.at(random() % kValues.size());
    std::string call = fmt::format("{}(", kFunctions.at(random() % kFunctions.size()));
    for (auto left = 1 + (random() % 3); left > 0; --left)
        call += random_sql_expression(random, depth - 1) + (left == 1 ? ")" : ", ");
    return call;
}

TEST_F(StrictStore, ItsFunctionsAgreeWithSqlites) {
    std::mt19937_64 random(1);
    for (int i = 0; i < 10'000 && !HasFailure(); ++i)
        expect_same_outcome("SELECT " + random_sql_expression(random, 2 + (i % 2)));
}

}  // namespace
}  // namespace tern::cluster
