#include "tern/tools/sql/sql_arguments.hpp"

#include <gtest/gtest.h>

#include "tern/base/error.hpp"

namespace tern::tools {
namespace {

std::string typed_arguments(const std::string& sql, const std::vector<std::string>& arguments) try {
    return type_sql_arguments(sql, arguments).dump();
} catch (const ConfigurationError&) {
    return "refused";
}

TEST(SqlArguments, ANumberIsOneThatSqliteWritesInTheSameWay) {
    EXPECT_EQ(typed_arguments("INSERT INTO t VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
                              {"-42", "1.5", "007", "1e3", "1.50", "nan", "", "1e999"}),
              R"([-42,1.5,"007","1e3","1.50","nan","","1e999"])");
}

TEST(SqlArguments, AComparisonThatMayBeMeantEitherWayIsRefused) {
    struct Case {
        const char* condition;
        const char* with_5;
        const char* with_05;
    };
    constexpr const char* kText = R"(["05"])";
    for (const auto& [condition, with_5, with_05] :
         std::vector<Case>{{"t.\"a b\" = ? AND lower(c) < 'x'", "[5]", kText},
                           {"a NOT IN (1, ?, 3)", "[5]", kText},
                           {"a < ?", "[5]", "refused"},
                           {"a NOT BETWEEN 1 AND ?", "[5]", "refused"},
                           {"? = a * 2", "[5]", "refused"},
                           {"max(a, ?) = 7", "[5]", "refused"},
                           {"length(trim(a)) > ?", "[5]", "refused"},
                           {"a < ? + 1", "[5]", kText},
                           {"a < datetime(?, 'unixepoch')", "[5]", kText},
                           {"date(a) < CAST(? AS TEXT)", "[5]", kText},
                           {"SUBSTR(a, 1, 2) != ?", R"(["5"])", kText},
                           {"strftime('%m', a) IN (?)", R"(["5"])", kText},
                           {"strftime('%m', a) < ?", "refused", "refused"},
                           {"a || b = ?", "refused", "refused"},
                           {"coalesce(lower(a), '') = ?", "refused", "refused"},
                           {"lower(a) = :x OR b + 1 = :x", "refused", "refused"},
                           {"a = 'it''s < ?' /* > ? */ AND b = ? -- < ?", "[5]", kText}}) {
        const std::string sql = std::string("DELETE FROM t WHERE ") + condition;
        EXPECT_EQ(typed_arguments(sql, {"5"}), with_5) << condition;
        EXPECT_EQ(typed_arguments(sql, {"05"}), with_05) << condition;
    }
    EXPECT_EQ(typed_arguments("UPDATE t SET a = ?2 WHERE hex(b) = ?1 AND c < ?", {"1", "2", "3"}),
              R"(["1",2,3])");
}

TEST(SqlArguments, AMalformedStatementIsLeftToTheService) {
    for (const char* sql :
         {"", "?", ")) ? ((", "in (?", "? '", "[ ?", "? /*", "?0 ?99999999999999999999"})
        EXPECT_EQ(typed_arguments(sql, {"5"}), "[5]") << sql;
}

}  // namespace
}  // namespace tern::tools
