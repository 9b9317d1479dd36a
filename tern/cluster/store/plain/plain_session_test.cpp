#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "tern/base/duration.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/store/database.hpp"
#include "tern/cluster/store/store_pages.hpp"
#include "tern/platform/clock.hpp"

namespace tern::cluster {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class PlainStore : public ::testing::Test {
  protected:
    /// Each reading takes a millisecond.
    struct SlowClock final : platform::Clock {
        std::int64_t nano_time() const noexcept override { return now_ns += kNanosPerMilli; }
        std::int64_t epoch_ns() const noexcept override { return 0; }
        mutable std::int64_t now_ns = 0;
    };

    static constexpr std::string_view kFamily =
        "CREATE TABLE parents(id INTEGER PRIMARY KEY);"
        "CREATE TABLE children(parent REFERENCES parents ON DELETE CASCADE);"
        "INSERT INTO parents VALUES (1), (2); INSERT INTO children VALUES (1), (1), (2);";
    static constexpr std::string_view kRebuild =
        "CREATE TABLE next(id INTEGER PRIMARY KEY, name); INSERT INTO next SELECT id, '' FROM "
        "parents; DROP TABLE parents; ALTER TABLE next RENAME TO parents;";

    std::unique_ptr<Database> make(SqlLimits limits = SqlLimits::ordinary) {
        auto database = make_database({.cache_length = 1 << 20, .clock = &clock_}, limits);
        database->replicate_changes();
        return database;
    }
    /// Returns the values that `action` has found, or its error.
    static std::string outcome(FunctionRef<void(SqlResult&)> action) try {
        SqlResult result;
        action(result);
        std::vector<std::string> values;
        for (const SqlRow& row : result) {
            for (const SqlValue& value : row) {
                const bool is_text = std::holds_alternative<std::string>(value.value());
                values.push_back(is_text           ? value.text()
                                 : value.is_null() ? "NULL"
                                                   : fmt::format("{}", value.real()));
            }
        }
        return fmt::format("{}", fmt::join(values, " "));
    } catch (const SqlError& error) {
        return fmt::format("error: {}", error.what());
    }
    template <typename... Arguments>
    std::string call(std::string_view sql, const Arguments&... arguments) {
        return outcome([&](SqlResult& result) {
            db_->transact(moment_, [&] { result = db_->execute(sql, arguments...); });
        });
    }
    std::string query(Database& database, std::string_view sql) {
        return outcome([&](SqlResult& result) {
            database.read(moment_, [&] { result = database.execute(sql); });
        });
    }
    std::string query(std::string_view sql) { return query(*db_, sql); }
    std::string migrate(const std::string& script, bool is_dry_run = false) {
        return outcome([&](SqlResult&) {
            db_->migrate(
                moment_, script, [] {}, is_dry_run);
        });
    }
    static std::string numbers(int count) {
        return fmt::format(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {}) ", count);
    }
    static std::string bytes_of(Database& database) {
        WorkingFile& file = database.pages().file();
        std::string bytes(static_cast<std::size_t>(file.size()), '\0');
        file.read(0, std::as_writable_bytes(std::span(bytes)));
        return bytes;
    }
    static void copy(Database& from, Database& to, bool is_replaced = false) {
        to.pages().file().truncate(0);
        to.pages().file().write(0, as_bytes(bytes_of(from)));
        to.forget_pages(is_replaced);
    }

    SlowClock clock_;
    Database::Moment moment_{.epoch_ms = 86'400'000};
    std::unique_ptr<Database> db_ = make();
    std::unique_ptr<Database> follower_ = make();
};

TEST_F(PlainStore, TakesOverFromTheDeterministicRules) {
    db_ = make_database({});
    db_->migrate({}, "CREATE TABLE t(a); INSERT INTO t VALUES (1)");
    EXPECT_THAT(call("SELECT exp(0)"), HasSubstr("does not allow"));
    const std::string before = bytes_of(*db_);
    db_->replicate_changes();
    EXPECT_TRUE(db_->is_replicating_changes());
    EXPECT_EQ(call("SELECT exp(0) + a FROM t"), "2");
    EXPECT_TRUE(bytes_of(*db_) == before);
}

TEST_F(PlainStore, WritesNothingInAQuery) {
    EXPECT_EQ(query("SELECT count(*) FROM sqlite_schema"), "0");
    EXPECT_FALSE(db_->has_backfill());
    EXPECT_EQ(db_->page_count(), 0);
    ASSERT_EQ(call("CREATE TABLE t(a UNIQUE); CREATE VIRTUAL TABLE f USING fts4(a)"), "");
    for (int i = 0; i < 2; ++i) call("INSERT INTO f VALUES ('a')");
    const std::string before = bytes_of(*db_);
    for (const char* sql : {"INSERT INTO t VALUES (1)", "PRAGMA user_version = 1", "ANALYZE",
                            "PRAGMA optimize", "SELECT * FROM pragma_optimize", "REINDEX",
                            "SELECT optimize(f) FROM f", "PRAGMA writable_schema = ON"})
        EXPECT_THAT(query(sql), HasSubstr("error")) << sql;
    EXPECT_EQ(query("BEGIN IMMEDIATE; SAVEPOINT a; COMMIT"), "");
    EXPECT_TRUE(bytes_of(*db_) == before);
}

TEST_F(PlainStore, AFollowerSeesNewPagesAndCanLead) {
    call("CREATE TABLE t(a); INSERT INTO t VALUES (1); CREATE VIRTUAL TABLE f USING fts5(a)");
    const auto expect_after = [&](const std::string& change, const char* sql, const char* rows) {
        query(*follower_, sql);
        ASSERT_EQ(call(change), "");
        copy(*db_, *follower_);
        EXPECT_EQ(query(*follower_, sql), rows) << change;
    };
    for (int term = 0; term < 3; ++term, std::swap(db_, follower_)) {
        expect_after("UPDATE t SET a = 2", "SELECT * FROM t", "2");
        expect_after("UPDATE t SET a = 3", "SELECT * FROM t", "3");
        expect_after(numbers(5000) + "INSERT INTO t SELECT i FROM n", "SELECT max(a) FROM t",
                     "5000");
        expect_after("DELETE FROM t WHERE rowid > 1", "SELECT * FROM t", "3");
        expect_after("ALTER TABLE t ADD b DEFAULT 4", "SELECT * FROM t", "3 4");
        expect_after("ALTER TABLE t DROP b", "SELECT * FROM t", "3");
        expect_after("INSERT INTO f VALUES ('red fox')", "SELECT * FROM f('fox')", "red fox");
        expect_after("DELETE FROM f", "SELECT * FROM f('fox')", "");
        EXPECT_EQ(query(*follower_, "PRAGMA integrity_check"), "ok");
    }
}

TEST_F(PlainStore, SeesAnotherSchemaWithTheSameCookie) {
    call("CREATE TABLE t(a)");
    copy(*db_, *follower_);
    EXPECT_EQ(query(*follower_, "SELECT count(a) FROM t"), "0");
    db_ = make();
    call("CREATE TABLE u(b); INSERT INTO u VALUES (7)");
    copy(*db_, *follower_, true);
    EXPECT_EQ(query(*follower_, "SELECT b FROM u"), "7");
}

TEST_F(PlainStore, AFollowerUsesNewStatistics) {
    call("CREATE TABLE t(a, b); CREATE INDEX by_a ON t(a); CREATE INDEX by_b ON t(b); ANALYZE");
    for (const char* column : {"a", "b"}) {
        call("DELETE FROM t;" + numbers(500) +
             fmt::format("INSERT INTO t({}) SELECT i FROM n", column));
        call("UPDATE t SET a = coalesce(a, 1), b = coalesce(b, 1); ANALYZE");
        copy(*db_, *follower_);
        EXPECT_THAT(query(*follower_, "EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = 1 AND b = 1"),
                    HasSubstr(std::string("by_") + column));
    }
}

TEST_F(PlainStore, UndoesAnEntryThatExceedsItsTime) {
    call("CREATE TABLE t(a); CREATE VIRTUAL TABLE r USING rtree(id, x, y);" + numbers(2000) +
         "INSERT INTO t SELECT zeroblob(3000) FROM n");
    moment_.time_limit_ns = 250 * kNanosPerMilli;
    const auto expect_timeout = [&](const std::string& sql, int repeats) {
        const std::int64_t before_ns = clock_.now_ns;
        const auto careless = [&] {
            db_->execute("INSERT INTO r VALUES (1, 2, 3)");
            try {
                for (int i = 0; i < repeats; ++i) db_->execute(sql);
            } catch (const SqlError&) {
            }
        };
        EXPECT_THAT(outcome([&](SqlResult&) { db_->transact(moment_, careless); }),
                    HasSubstr("time limit of 0.25 s"));
        EXPECT_LT(clock_.now_ns - before_ns, 300 * kNanosPerMilli);
        EXPECT_EQ(query("SELECT count(*) FROM r"), "0");
    };
    expect_timeout(numbers(1'000'000) + "SELECT max(i) FROM n", 1);
    expect_timeout("SELECT count(*) FROM t", 1);  // This reads all pages in one step.
    expect_timeout("SELECT 1", 100'000);
    EXPECT_THROW(db_->read(moment_, [&] { db_->execute("SELECT count(*) FROM t"); }),
                 QueryLimitError);
    EXPECT_EQ(migrate("CREATE INDEX i ON t(length(a))"), "");
}

TEST_F(PlainStore, PassesOnARefusalAfterALimit) {
    moment_.time_limit_ns = kNanosPerMilli;
    const auto refuse = [&] {
        EXPECT_THROW(db_->execute(numbers(1'000'000) + "SELECT max(i) FROM n"), SqlError);
        throw Refusal("too slow");
    };
    EXPECT_THROW(db_->transact(moment_, refuse), Refusal);
    EXPECT_THROW(db_->read(moment_, refuse), Refusal);
}

TEST_F(PlainStore, DrawsRandomNumbersFromAllSeeds) {
    std::set<std::string> seen;
    for (const std::uint64_t first_seed : {1U, 2U, 1U}) {
        db_ = make();
        for (const std::uint64_t seed : {first_seed, std::uint64_t{9}, std::uint64_t{0}}) {
            moment_.random_seed = seed;
            seen.insert(call("SELECT hex(randomblob(70))"));
            seen.insert(call("SELECT random()"));
        }
    }
    EXPECT_EQ(seen.size(), 12U) << "only the same seeds give the same numbers";
}

TEST_F(PlainStore, AllowsAllThatTouchesNoFile) {
    db_ = make(SqlLimits::strict);
    for (const auto& [sql, rows] : std::vector<std::pair<std::string, std::string>>{
             {"CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('a red fox'), ('a dog');"
              "SELECT highlight(f, 0, '<', '>') FROM f('fox') ORDER BY rank",
              "a red <fox>"},
             {"CREATE VIRTUAL TABLE r USING rtree(id, x, y); INSERT INTO r VALUES (1, 2, 3);"
              "SELECT id FROM r WHERE x < 2.5",
              "1"},
             {"SELECT pow(2, 3), datetime('now'), max(1, 2, 3, 4, 5, 6, 7, 8, 9)",
              "8 1970-01-02 00:00:00 9"},
             {"CREATE TABLE t(a); CREATE INDEX i ON t(date(a)); INSERT INTO t VALUES (1); ANALYZE;"
              "SELECT stat FROM sqlite_stat1 WHERE idx = 'i'",
              "1 1"},
             {"SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; SELECT count(*) FROM t", "1"},
             {"BEGIN; DELETE FROM t; ROLLBACK; BEGIN; INSERT INTO t VALUES (2); END;"
              "SELECT sum(a) FROM t",
              "3"},
             {"CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT CASE 1 WHEN 1 THEN ';' END; END;"
              "PRAGMA table_info(t) -- ;",
              "0 a  0 NULL 0"},
             {"PRAGMA journal_mode = WAL; PRAGMA user_version = 7; PRAGMA user_version", "7"},
             {"SELECT length(zeroblob(1000000) || 'a') > -1", "1"},
             {"DROP TABLE f; DROP TABLE r; PRAGMA optimize; PRAGMA integrity_check", "ok"}})
        EXPECT_EQ(call(sql), rows) << sql;
}

TEST_F(PlainStore, RefusesWhatCouldHarmTheMember) {
    db_ = make(SqlLimits::strict);
    call("CREATE TABLE t(a); CREATE VIRTUAL TABLE f USING fts5(a)");
    for (const auto& [sql, reason] : std::vector<std::pair<std::string, std::string>>{
             {"ATTACH ':memory:' AS other", "ATTACH"},
             {"VACUUM", "VACUUM"},
             {"PRAGMA page_size = 512", "page_size"},
             {"PRAGMA schema_version = 1", "schema_version"},
             {"PRAGMA hard_heap_limit = 1", "hard_heap_limit"},
             {"SELECT load_extension('none')", "load_extension"},
             {"SELECT fts3_tokenizer('simple')", "fts3_tokenizer"},
             {"SELECT * FROM sqlite_stmt", "no such table"},
             {"DELETE FROM f_data", "may not be modified"},
             {"PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = ''", "not be modified"},
             {"PRAGMA writable_schema = ON; INSERT INTO sqlite_schema SELECT 1, 2, 3, 4, 5",
              "dump"},
             {"PRAGMA writable_schema = ON; INSERT INTO sqlite_schema(type, name, tbl_name, "
              "rootpage, sql) VALUES ('table', 'v', 'v', 0, 'CREATE VIRTUAL TABLE (')",
              "malformed"},
             {"BEGIN; INSERT INTO t VALUES (1)", "needs its COMMIT"},
             {"INSERT INTO t VALUES (1); COMMIT", "no transaction"},
             {"INSERT INTO t VALUES (zeroblob(9000000))", "8 MiB"},
             {numbers(40) + "SELECT randomblob(8000000) || i FROM n ORDER BY 1", "error"}}) {
        EXPECT_THAT(call(sql), AllOf(HasSubstr("error"), HasSubstr(reason))) << sql;
        EXPECT_EQ(query("SELECT count(*) FROM t"), "0") << sql;
    }
}

TEST_F(PlainStore, KeepsNoStateInTheConnection) {
    call(kFamily);
    const auto* const state =
        "SELECT *, changes(), total_changes(), last_insert_rowid(), (SELECT count(*) FROM "
        "sqlite_temp_schema) FROM pragma_foreign_keys, pragma_recursive_triggers, "
        "pragma_defer_foreign_keys, pragma_legacy_alter_table";
    for (const std::string sql :
         {"CREATE TEMP TABLE u(a)", "PRAGMA foreign_keys = OFF", "PRAGMA recursive_triggers = ON",
          "PRAGMA defer_foreign_keys = ON", "PRAGMA legacy_alter_table = ON", "SAVEPOINT s",
          "CREATE TEMP TRIGGER g AFTER INSERT ON parents BEGIN SELECT 1; END",
          "INSERT INTO parents VALUES (NULL)"}) {
        EXPECT_EQ(call(sql), "") << sql;
        EXPECT_EQ(call(state), "1 0 0 0 0 0 0 0") << sql;
        call(sql + "; wrong");
        query(sql);
        EXPECT_EQ(call(state), "1 0 0 0 0 0 0 0") << sql;
        EXPECT_THAT(call("RELEASE s"), HasSubstr("no such savepoint"));
    }
}

TEST_F(PlainStore, BindsArgumentsByName) {
    const auto a = SqlParameter::named("a", 1);
    EXPECT_EQ(call("SELECT :a; SELECT @b, $a", a, SqlParameter::named("@b", "two")), "two 1");
    EXPECT_THAT(call("SELECT :c", a), HasSubstr("parameter :c"));
    EXPECT_THAT(call("SELECT ?; SELECT ?", 1), HasSubstr("only named"));
}

TEST_F(PlainStore, CountsOnlyTheRowsThatAStatementChanges) {
    call("CREATE TABLE t(a); CREATE INDEX i ON t(a)");
    db_->transact({}, [&] {
        EXPECT_EQ(db_->execute(numbers(3) + "INSERT INTO t SELECT i FROM n").changes, 3);
        EXPECT_EQ(db_->execute("CREATE INDEX IF NOT EXISTS i ON t(a)").changes, 0);
        EXPECT_EQ(db_->execute("SELECT * FROM t").columns->size(), 1U);
        EXPECT_EQ(db_->execute("ALTER TABLE t ADD b").changes, 0);
        EXPECT_EQ(db_->execute("SELECT * FROM t").columns->size(), 2U);
    });
}

TEST_F(PlainStore, KeepsTheChildRowsOfARebuiltTable) {
    for (const char* first : {"PRAGMA foreign_keys = OFF;", ""}) {
        db_ = make();
        call(kFamily);
        EXPECT_EQ(
            call(fmt::format("{} BEGIN; {} COMMIT; PRAGMA foreign_keys = ON", first, kRebuild)),
            "");
        EXPECT_EQ(query("SELECT count(*) FROM children"), "3");
    }
    for (const char* sql :
         {"DROP TABLE parents", "PRAGMA foreign_keys = 0; DELETE FROM parents",
          "PRAGMA defer_foreign_keys = 1; INSERT INTO children VALUES (9); PRAGMA "
          "defer_foreign_keys = 0"})
        EXPECT_THAT(call(sql), HasSubstr("a row of children")) << sql;
    EXPECT_EQ(call("DELETE FROM parents WHERE id = 1; SELECT count(*) FROM children"), "1");
}

TEST_F(PlainStore, LoadsADumpOfTheShell) {
    EXPECT_EQ(call(R"(PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, boss REFERENCES t);
INSERT INTO t VALUES(1,2);
INSERT INTO t VALUES(2,NULL);
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','f','f',0,'CREATE VIRTUAL TABLE f USING fts5(a)');
CREATE TABLE IF NOT EXISTS 'f_data'(id INTEGER PRIMARY KEY, block BLOB);
INSERT INTO f_data VALUES(1,X'0101');
INSERT INTO f_data VALUES(10,X'000000000101010001010101');
INSERT INTO f_data VALUES(137438953473,X'0000000c0430666f7801020204');
CREATE TABLE IF NOT EXISTS 'f_idx'(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT ROWID;
INSERT INTO f_idx VALUES(1,X'',2);
CREATE TABLE IF NOT EXISTS 'f_content'(id INTEGER PRIMARY KEY, c0);
INSERT INTO f_content VALUES(1,'fox');
CREATE TABLE IF NOT EXISTS 'f_docsize'(id INTEGER PRIMARY KEY, sz BLOB);
INSERT INTO f_docsize VALUES(1,X'01');
CREATE TABLE IF NOT EXISTS 'f_config'(k PRIMARY KEY, v) WITHOUT ROWID;
INSERT INTO f_config VALUES('version',4);
ANALYZE sqlite_schema;
INSERT INTO sqlite_stat1 VALUES('t',NULL,'2');
CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('t',40);
PRAGMA writable_schema=OFF;
COMMIT;
)"),
              "");
    EXPECT_EQ(call("INSERT INTO t(boss) VALUES (1) RETURNING id"), "41");
    EXPECT_EQ(call("INSERT INTO f VALUES ('red fox'); SELECT count(*) FROM f('fox')"), "2");
}

TEST_F(PlainStore, HidesAndProtectsItsOwnTables) {
    db_->own_tables().execute("CREATE TABLE __tern_keys(a UNIQUE)");
    db_->own_tables().execute("INSERT INTO __tern_keys VALUES (1)");
    call("CREATE TABLE t(a); ANALYZE; DROP TABLE IF EXISTS none");
    for (const auto& [sql, rows] : std::vector<std::pair<std::string, std::string>>{
             {"SELECT count(*) FROM sqlite_master WHERE name NOT LIKE '%stat_'", "1"},
             {"WITH s AS (SELECT name FROM sqlite_schema) SELECT min(name) FROM s", "sqlite_stat1"},
             {"SELECT name FROM main.sqlite_schema WHERE name NOT LIKE '%stat_'", "t"},
             {"SELECT name FROM sqlite_schema WHERE rowid <= 3", "t"},
             {"SELECT count(*) FROM pragma_table_list WHERE name NOT LIKE 'sqlite%'", "1"},
             {"SELECT count(*) FROM sqlite_stat1", "0"},
             {"SELECT * FROM pragma_table_info('__te' || 'rn_keys')", ""}})
        EXPECT_EQ(query(sql), rows) << sql;
    EXPECT_THAT(query("PRAGMA table_list"), ::testing::Not(HasSubstr("tern")));
    call("CREATE VIRTUAL TABLE r USING rtree(id, x, y, +note); ANALYZE");
    call("INSERT INTO r VALUES (1, 2, 3, ?)", "__tern_keys");
    copy(*db_, *follower_);
    EXPECT_EQ(query(*follower_, "SELECT note FROM r"), "__tern_keys");
    for (const char* sql : {"INSERT INTO t SELECT * FROM '__tern_keys'", "DROP TABLE __TERN_keys",
                            "CREATE VIRTUAL TABLE __tern USING fts5(a)"})
        EXPECT_THAT(call(sql), HasSubstr("error")) << sql;
}

TEST_F(PlainStore, MigratesInOneTransaction) {
    EXPECT_EQ(migrate(std::string(kFamily)), "");
    const std::string script =
        fmt::format("PRAGMA foreign_keys = ON;\r\nBEGIN;\r\n{}\r\nCOMMIT;\r\n", kRebuild);
    EXPECT_EQ(migrate(script, true), "");
    EXPECT_THAT(migrate(script + "SELECT wrong;"), HasSubstr("line 5: no such column"));
    for (const bool is_dry_run : {false, true})
        EXPECT_THAT(migrate(script + "DELETE FROM parents", is_dry_run), HasSubstr("children"));
    EXPECT_THROW(db_->migrate(
                     {}, script, [] { throw Error("no"); }, false),
                 Error);
    EXPECT_EQ(query("SELECT * FROM parents"), "1 2");
    const auto then = [&] {
        db_->execute("DELETE FROM children");
        db_->roll_back();
        db_->execute("UPDATE parents SET name = 'a'");
    };
    db_->migrate({}, script, then, false);
    EXPECT_EQ(query("SELECT *, (SELECT count(*) FROM children) FROM parents"), "1 a 3 2 a 3");
    EXPECT_THAT(call("INSERT INTO children VALUES (9)"), HasSubstr("FOREIGN KEY"));
}

TEST_F(PlainStore, RunsABackfillInBatches) {
    call("CREATE TABLE t(a);" + numbers(250) + "INSERT INTO t SELECT i FROM n");
    const std::string script =
        "ALTER TABLE t ADD b CHECK (b != 3);\r\n-- backfill\r\n"
        "UPDATE t SET b = a WHERE rowid IN (SELECT rowid FROM t WHERE b IS NULL LIMIT 2);";
    EXPECT_THAT(migrate("-- backfill\nUPDATE t SET c = 1"), HasSubstr("line 2: no such column"));
    EXPECT_THAT(migrate("-- backfill\nDROP TABLE t"), HasSubstr("must be an INSERT"));
    EXPECT_EQ(migrate(script, true), "");
    EXPECT_FALSE(db_->has_backfill());
    EXPECT_FALSE(follower_->has_backfill());
    EXPECT_EQ(migrate(script), "");
    db_->continue_backfill({});
    EXPECT_THROW(db_->continue_backfill({}), SqlError);
    EXPECT_EQ(call("UPDATE t SET a = 0 WHERE a = 3; SELECT count(b) FROM t"), "2");
    EXPECT_THAT(migrate("ALTER TABLE t DROP a"), HasSubstr("has not finished"));
    copy(*db_, *follower_);
    int batches = 0;
    for (; follower_->has_backfill() && batches < 200; ++batches) follower_->continue_backfill({});
    EXPECT_EQ(batches, 125);
    for (int i = 0; i < 100; ++i) db_->continue_backfill({});
    EXPECT_EQ(migrate("ALTER TABLE t DROP a"), "");
    EXPECT_FALSE(db_->has_backfill());
    EXPECT_EQ(query("SELECT count(b) FROM t"), "250");
}

/// Other definitions in the schema's text stand for a library that computes other results.
TEST_F(PlainStore, RebuildsIndexesForAnotherLibrary) {
    call(
        "CREATE TABLE t(a, g AS (a + 111) UNIQUE); CREATE INDEX e ON t(a + 111);"
        "CREATE INDEX \"p\"\"\" ON t(a) WHERE a > 111; INSERT INTO t VALUES (200)");
    db_->adapt_to_library();
    std::string bytes = bytes_of(*db_);
    for (std::size_t at = 0; (at = bytes.find(" 111")) != std::string::npos;)
        bytes.replace(at, 4, " 222");
    db_ = make();
    db_->load(as_bytes(bytes));
    db_->adapt_to_library();
    EXPECT_TRUE(bytes_of(*db_) == bytes);
    EXPECT_THAT(call("DELETE FROM t WHERE a = 200"), HasSubstr("run REINDEX"));
    db_->own_tables().execute("UPDATE __tern_library SET version = 3000000");
    db_->adapt_to_library();
    EXPECT_EQ(query("PRAGMA integrity_check"), "ok");
}

}  // namespace
}  // namespace tern::cluster
