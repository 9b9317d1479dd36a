#include "tern/tools/sql/sql_request.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/store/database.hpp"

namespace tern::tools {
namespace {

using ::testing::HasSubstr;

class SqlRequests : public ::testing::Test {
  protected:
    std::string call(std::string_view request) try {
        std::string reply;
        database_->transact({}, [&] { reply = run_sql_request(*database_, request); });
        return reply;
    } catch (const cluster::Refusal& refusal) {
        return "refused " + std::string(refusal.reply());
    }

    std::unique_ptr<cluster::Database> database_ =
        cluster::make_database({}, cluster::SqlLimits::strict);
};

TEST_F(SqlRequests, KeepTheirRepliesUnderTheDeterministicRules) {
    EXPECT_EQ(call(R"(["SELECT 1", "SELECT 1; SELECT 2"])"),
              R"({"error":"execute() takes only one statement","statement":1})");
    EXPECT_EQ(
        call(R"({"sql": "SELECT :a", "args": {"a": 1}})"),
        R"({"error":"a statement must be a string, or {\"sql\": \"...\", \"args\": [...]}","statement":0})");
    EXPECT_EQ(call(R"({"sql": "SELECT ? AS a", "args": [100000000000000000000]})"),
              R"({"results":[{"columns":["a"],"rows":[[1e+20]],"changes":0}]})");
}

TEST_F(SqlRequests, RunScriptsWithNamedArguments) {
    database_->replicate_changes();
    EXPECT_EQ(call(R"({"sql": "CREATE TABLE t(a); INSERT INTO t VALUES (:a), (:b);)"
                   R"(INSERT INTO t VALUES (:a); SELECT sum(a) AS s FROM t; DELETE FROM t",)"
                   R"("args": {"a": 1, "b": 5}})"),
              R"({"results":[{"columns":[],"rows":[],"changes":3},)"
              R"({"columns":["s"],"rows":[[7]],"changes":0},)"
              R"({"columns":[],"rows":[],"changes":3}]})");
    std::string dump;
    for (int i = 0; i < 20'000; ++i) dump += "INSERT INTO t VALUES (1);\n";
    EXPECT_EQ(call(dump), R"({"results":[{"columns":[],"rows":[],"changes":20000}]})");
    EXPECT_THAT(call(R"({"sql": "SELECT ?; SELECT ?", "args": [1]})"), HasSubstr("only named"));
}

TEST_F(SqlRequests, RefuseWithEveryError) {
    database_->replicate_changes();
    call("CREATE TABLE t(a PRIMARY KEY, b REFERENCES t DEFERRABLE INITIALLY DEFERRED)");
    EXPECT_EQ(call(R"(["SELECT 1", "INSERT INTO t VALUES (1, 1);\n\nSELECT c"])"),
              R"(refused {"error":"line 3: no such column: c","statement":2})");
    EXPECT_EQ(call("INSERT INTO t VALUES (1, 2); SELECT 1"),
              R"(refused {"error":"FOREIGN KEY constraint failed","statement":1})");
    EXPECT_THAT(call("SELECT count(*) FROM t"), HasSubstr("[[0]]"));
}

TEST_F(SqlRequests, RefuseAnIntegerBeyond64Bits) {
    database_->replicate_changes();
    const auto with = [&](const std::string& value) {
        return call(R"({"sql": "SELECT ? -- \"100000000000000000000\\", "args": [)" + value + "]}");
    };
    for (const char* value :
         {"9223372036854775808", "-9223372036854775809", "100000000000000000000"})
        EXPECT_THAT(with(value), HasSubstr("64 bits")) << value;
    for (const char* value : {"9223372036854775807", "-9223372036854775808", "1e30", "true",
                              "100000000000000000000.0", "0.100000000000000000000"})
        EXPECT_THAT(with(value), HasSubstr("results")) << value;
}

}  // namespace
}  // namespace tern::tools
