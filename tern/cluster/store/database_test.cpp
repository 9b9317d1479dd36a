#include "tern/cluster/store/database.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <bit>
#include <random>

#include "tern/cluster/store/sqlite_connection.hpp"
#include "tern/cluster/store/store_pages.hpp"
#include "tern/platform/sim/world.hpp"

namespace tern::cluster {
namespace {

using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

constexpr std::string_view kCountTo =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ?) ";

class StoreDatabase : public ::testing::Test {
  protected:
    StoreDatabase() { place_.storage->create_directories("/data", platform::Visibility::shared); }

    std::uint64_t entry(FunctionRef<void()> body) {
        return db_->transact({position_ += 32, 86'400'000}, body);
    }
    template <typename... Arguments>
    SqlResult write(std::string_view sql, const Arguments&... arguments) {
        SqlResult result;
        entry([&] { result = db_->execute(sql, arguments...); });
        return result;
    }
    std::int64_t count() { return db_->execute("SELECT count(*) FROM t").value().integer(); }
    void fill(int rows) {
        db_->migrate({}, "CREATE TABLE t(a, b)");
        write(std::string(kCountTo) + "INSERT INTO t SELECT i, randomblob(500) FROM n", rows);
    }
    static std::string saved(Database& database) {
        std::string bytes;
        database.save([&](ConstBytes pages) { bytes += as_text(pages); });
        return bytes;
    }
    void restart() {
        const std::string bytes = saved(*db_);
        db_ = make_database(place_);
        db_->load(as_bytes(bytes));
    }

    void use_checkpoints() {
        place_.cluster_directory = "/data";
        db_ = make_database(place_);
    }
    void begin_checkpoint() {
        if (!db_->pages().can_begin_checkpoint()) await_checkpoint();
        checkpoint_ = ++position_;
        db_->pages().begin_checkpoint(checkpoint_, static_cast<std::uint64_t>(checkpoint_));
    }
    void await_checkpoint() {
        while (db_->pages().poll()) world_.scheduler().run_round();
    }
    void restart_from_checkpoint() {
        begin_checkpoint();
        await_checkpoint();
        db_ = make_database(place_);
        db_->pages().load(checkpoint_, static_cast<std::uint64_t>(checkpoint_));
    }

    platform::sim::World world_{1};
    platform::sim::Host& host_ = world_.add_host("host");
    StorePlace place_{&host_.start("member").platform().storage, "/data/working", 64 << 10};
    std::unique_ptr<Database> db_ = make_database(place_);
    std::int64_t position_ = 0;
    std::int64_t checkpoint_ = 0;
};

TEST_F(StoreDatabase, ReturnsEveryTypeAsItWasGiven) {
    const std::string text("a\0b", 3);
    const auto result = db_->execute("SELECT ?, ?, ?, ?, ?, ?, ? AS last", nullptr, INT64_MIN, 0.5,
                                     text, as_bytes(text), std::string_view(), ConstBytes());
    const SqlRow row = result.row();
    EXPECT_TRUE(row[0].is_null());
    EXPECT_EQ(row[1].integer(), INT64_MIN);
    EXPECT_EQ(row[2].real(), 0.5);
    EXPECT_EQ(row[3].text(), text);
    EXPECT_EQ(as_text(row[4].blob()), text);
    EXPECT_EQ(row[5].text(), "");
    EXPECT_TRUE(row[6].blob().empty());
    EXPECT_EQ(result.columns->back(), "last");
    EXPECT_EQ(db_->execute("SELECT ?", row[3]).value(), row[3]);
    EXPECT_THAT([&] { (void)row[0].integer(); },
                ThrowsMessage<Error>(HasSubstr("is NULL, not an integer")));
    EXPECT_THROW(db_->execute("SELECT ?", UINT64_MAX), Error);
    EXPECT_THROW(db_->execute("SELECT ?"), SqlError);
}

TEST_F(StoreDatabase, UndoesOnlyTheEntryThatFails) {
    db_->migrate({},
                 "CREATE TABLE t(a UNIQUE, parent REFERENCES t(a) DEFERRABLE INITIALLY DEFERRED);"
                 "CREATE TRIGGER no BEFORE INSERT ON t WHEN new.a = 13 BEGIN SELECT "
                 "RAISE(ROLLBACK, 'no'); END");
    write("INSERT INTO t(a) VALUES (1)");
    // The service catches each of these failures, and yet its entry cannot succeed.
    for (const std::string& sql : std::vector<std::string>{
             "INSERT OR ROLLBACK INTO t(a) VALUES (1)", "INSERT INTO t(a) VALUES (13)",
             "INSERT INTO t VALUES (3, 99)", "INSERT INTO t(rowid) VALUES (9223372036854775807)",
             "INSERT INTO t(a) VALUES (4), (5), (6) RETURNING zeroblob(8000000)"}) {
        const auto body = [&] {
            db_->execute("INSERT INTO t(a) VALUES (2)");
            for (const std::string& each : {sql, std::string("INSERT INTO t(a) VALUES (7)")}) {
                try {
                    db_->execute(each);
                } catch (const SqlError&) {
                }
            }
        };
        EXPECT_THROW(entry(body), SqlError) << sql;
        EXPECT_EQ(count(), 1) << sql;
    }
    entry([&] {
        EXPECT_EQ(db_->execute("INSERT INTO t(a) VALUES (2), (3)").changes, 2);
        EXPECT_THROW(db_->execute("INSERT INTO t(a) VALUES (4), (1)"), SqlError);
    });
    EXPECT_EQ(count(), 3);
}

TEST_F(StoreDatabase, RefusesWhatCouldMakeMembersDiffer) {
    db_->migrate({}, "CREATE TABLE t(a, b DEFAULT (total_changes()))");
    for (const char* sql : {"BEGIN",
                            "COMMIT",
                            "SAVEPOINT s",
                            "PRAGMA foreign_keys=OFF",
                            "PRAGMA page_count",
                            "ATTACH '/data/other' AS other",
                            "VACUUM",
                            "VACUUM INTO '/data/copy'",
                            "ANALYZE",
                            "CREATE TEMP TABLE u(a)",
                            "CREATE TABLE temp.u(a)",
                            "CREATE TEMP VIEW v AS SELECT 1",
                            "CREATE TRIGGER temp.g AFTER INSERT ON t BEGIN SELECT 1; END",
                            "CREATE VIRTUAL TABLE v USING fts5(a)",
                            "SELECT * FROM dbstat",
                            "SELECT * FROM sqlite_stmt",
                            "SELECT * FROM pragma_cache_size",
                            "SELECT changes()",
                            "SELECT sqlite_version()",
                            "SELECT exp(1)",
                            "SELECT load_extension('x')",
                            "SELECT datetime('now', 'LocalTime')",
                            "SELECT date(0, CAST('utc' AS BLOB))",
                            "SELECT date(0, 'utc' || char(0) || 'x')",
                            "INSERT INTO t(a) VALUES (1)",
                            "UPDATE sqlite_schema SET sql = ''",
                            "EXPLAIN SELECT 1",
                            "SELECT 1; DROP TABLE t",
                            "-- nothing",
                            "SELECT \"no column\""})
        EXPECT_THROW(write(sql), SqlError) << sql;
    EXPECT_THAT([&] { write("PRAGMA page_count"); },
                ThrowsMessage<SqlError>(HasSubstr("does not allow PRAGMA")));
    EXPECT_THAT(place_.storage->list("/data"), ::testing::IsEmpty());
    EXPECT_EQ(count(), 0);
}

TEST_F(StoreDatabase, AllowsOrdinarySql) {
    db_->migrate(
        {},
        "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, day CHECK (date(day) = day));"
        "INSERT INTO t(day) VALUES ('2030-01-01');"
        "ALTER TABLE t ADD COLUMN c DEFAULT 1 CHECK (c > 0); ALTER TABLE t RENAME COLUMN c TO d;"
        "ALTER TABLE t ADD COLUMN e AS (d + 1); CREATE INDEX i ON t(lower(day)); UPDATE t SET d = "
        "2;"
        "CREATE TABLE w(k PRIMARY KEY, v) WITHOUT ROWID; INSERT INTO w VALUES (1, 2); DELETE FROM "
        "w;"
        "ALTER TABLE w RENAME TO x; ALTER TABLE x DROP COLUMN v; DROP TABLE x");
    EXPECT_EQ(write("SELECT sum(value ->> 'n') + (SELECT e FROM t) FROM "
                    "json_each('[{\"n\":1},{\"n\":2}]'); -- 6")
                  .value()
                  .integer(),
              6);
}

TEST_F(StoreDatabase, TakesTimeAndRandomNumbersFromTheLog) {
    const auto* const sql =
        "SELECT datetime('now', '+1 hour'), CURRENT_DATE, random(), hex(randomblob(3)), "
        "last_insert_rowid()";
    fill(1);
    const SqlRow first = write(sql).row();
    EXPECT_EQ(first[0].text(), "1970-01-02 01:00:00");
    EXPECT_EQ(first[1].text(), "1970-01-02");
    EXPECT_EQ(first[4].integer(), 0);
    EXPECT_NE(write(sql).row()[2], first[2]);
    restart();
    position_ -= 64;
    EXPECT_EQ(write(sql).row(), first);
    db_->read({.epoch_ms = 1000},
              [&] { EXPECT_EQ(db_->execute(sql).value().text(), "1970-01-01 01:00:01"); });
}

TEST_F(StoreDatabase, OnlyReadsOutsideAnEntryAndLimitsAQuery) {
    fill(1);
    EXPECT_THROW(db_->execute("DELETE FROM t"), SqlError);
    db_->read({}, [&] {
        EXPECT_THROW(db_->execute("DELETE FROM t"), SqlError);
        EXPECT_THAT([&] { db_->execute(std::string(kCountTo) + "SELECT i FROM n", 1'000'000); },
                    ThrowsMessage<SqlError>(HasSubstr("larger than 16 MiB")));
        EXPECT_THAT([&] { db_->execute(std::string(kCountTo) + "SELECT count(*) FROM n", -1); },
                    ThrowsMessage<SqlError>(HasSubstr("more than 10000000 steps")));
    });
    EXPECT_EQ(count(), 1);
}

TEST_F(StoreDatabase, LimitsTheTimeOfAQueryButNotOfACommand) {
    struct SlowMachine final : platform::Clock {
        std::int64_t nano_time() const noexcept override { return now_ns += 1'000'000'000; }
        std::int64_t epoch_ns() const noexcept override { return 0; }
        mutable std::int64_t now_ns = 0;
    } clock;
    place_.clock = &clock;
    db_ = make_database(place_);
    fill(20'000);
    const auto expect_timeout = [&](FunctionRef<void()> query) {
        const std::int64_t before_ns = clock.now_ns;
        db_->read({}, [&] {
            EXPECT_THAT(query, ThrowsMessage<SqlError>(HasSubstr("more than 5 s")));
            EXPECT_THROW(db_->execute("SELECT 1"), SqlError);
        });
        EXPECT_LT(clock.now_ns - before_ns, 10'000'000'000);
        db_->read({}, [&] { EXPECT_NO_THROW(db_->execute("SELECT 1")); });
        EXPECT_EQ(write("UPDATE t SET a = a + 1").changes, 20'000);
    };
    expect_timeout([&] { count(); });  // This reads all pages in one step.
    expect_timeout([&] { db_->execute(std::string(kCountTo) + "SELECT max(i) FROM n", 100'000); });
    expect_timeout([&] {
        for (int i = 0; i < 10'000; ++i) db_->execute("SELECT 1");
    });
    db_.reset();
}

TEST_F(StoreDatabase, EndsAnEndlessCommand) {
    fill(1);
    EXPECT_THAT(
        [&] { write(std::string(kCountTo) + "INSERT INTO t(a) SELECT i FROM n WHERE i < 9", -1); },
        ThrowsMessage<SqlError>(HasSubstr("more than 100000000 steps")));
    write("INSERT INTO t(a) VALUES (1)");
    EXPECT_EQ(count(), 2);
}

TEST_F(StoreDatabase, RunsOutOfStepsAtTheSameStatementAfterARestart) {
    fill(1);
    const std::string sql = std::string(kCountTo) + "SELECT count(*) FROM n, t";
    const auto statements_until_the_limit = [&] {
        int done = 0;
        const auto query = [&] {
            db_->execute(sql, 450'000);
            for (;; ++done) db_->execute(sql, 1);
        };
        EXPECT_THROW(db_->read({}, query), SqlError);
        return done;
    };
    db_->execute(sql, 37);
    write("CREATE TABLE u(a)");
    const int before = statements_until_the_limit();
    restart();
    EXPECT_GT(before, 0);
    EXPECT_EQ(statements_until_the_limit(), before);
}

TEST_F(StoreDatabase, HashesChangedRowsInAnyOrder) {
    fill(3);
    const auto hash_of = [&](const char* sql, bool is_reversed) {
        const auto copy = make_database({.reverses_unordered_rows = is_reversed});
        copy->load(as_bytes(saved(*db_)));
        return copy->transact({}, [&] { copy->execute(sql); });
    };
    EXPECT_EQ(hash_of("SELECT * FROM t", false), 0U);
    EXPECT_EQ(hash_of("UPDATE t SET b = a", false), hash_of("UPDATE t SET b = a", true));
    EXPECT_NE(hash_of("UPDATE t SET b = a", false), hash_of("UPDATE t SET b = a + (a = 2)", false));
    EXPECT_NE(hash_of("DELETE FROM t WHERE a = 1", false),
              hash_of("DELETE FROM t WHERE a = 2", false));
}

TEST_F(StoreDatabase, KeepsALargeStateOnDiskAndLeavesNoFile) {
    fill(6000);
    EXPECT_THROW(entry([&] {
                     db_->execute("CREATE INDEX i ON t(b)");
                     db_->execute("DELETE FROM t");
                     throw Error("undo");
                 }),
                 Error);
    EXPECT_EQ(db_->execute("SELECT count(DISTINCT b) FROM t").value().integer(), 6000);
    EXPECT_EQ(db_->execute("SELECT * FROM pragma_quick_check").value().text(), "ok");
    EXPECT_THAT(place_.storage->list("/data"), ::testing::IsEmpty());
}

TEST_F(StoreDatabase, RemembersADiskFailureThatTheServiceCatches) {
    for (const auto operation :
         {platform::sim::DiskOperation::read, platform::sim::DiskOperation::write}) {
        db_ = make_database(place_);
        fill(1000);
        host_.disk().fail_next(operation, "working", ENOSPC);
        const auto careless = [&] {
            try {
                db_->execute("UPDATE t SET b = randomblob(500)");
            } catch (const std::exception&) {
            }
        };
        EXPECT_THAT([&] { entry(careless); },
                    ThrowsMessage<AgentTermination>(HasSubstr("No space left")));
        EXPECT_THROW(count(), AgentTermination);
        EXPECT_THROW(saved(*db_), AgentTermination);
    }
}

TEST_F(StoreDatabase, SyncsItsWorkingFileInSmallBatches) {
    struct Time final : platform::Clock {
        std::int64_t nano_time() const noexcept override { return now_ns; }
        std::int64_t epoch_ns() const noexcept override { return 0; }
        std::int64_t now_ns = 0;
    } clock;
    place_.clock = &clock;
    use_checkpoints();
    fill(4000);
    restart_from_checkpoint();
    host_.disk().options().stall_ppm = 0;
    host_.disk().fail_next(platform::sim::DiskOperation::sync, "working", EIO);
    const auto most_unsynced_writes = [&](int commands, std::int64_t interval_ns) {
        bool is_in_entry = false;
        int writes = 0;
        int most = 0;
        host_.disk().on_change([&](const std::string& /*path*/) {
            writes = is_in_entry ? writes + 1 : 0;  // The other thread only syncs.
            most = std::max(most, writes);
        });
        for (int i = 0; i < commands; ++i, clock.now_ns += interval_ns) {
            is_in_entry = true;
            write("UPDATE t SET a = a + 1 WHERE rowid = ?", 1 + (i * 8 % 4000));
            is_in_entry = false;
            for (int round = 0; round < 5; ++round) world_.scheduler().run_round();
        }
        host_.disk().on_change({});
        return most;
    };
    EXPECT_LT(most_unsynced_writes(1000, 1'000'000), 300);
    EXPECT_GT(most_unsynced_writes(8000, 50'000), 1000) << "a busy store is left to the kernel";
    most_unsynced_writes(300, 10'000'000);
    EXPECT_LT(most_unsynced_writes(1000, 1'000'000), 300);
    EXPECT_EQ(db_->execute("SELECT sum(a - rowid) FROM t").value().integer(), 10'300);
    db_.reset();
}

TEST_F(StoreDatabase, StopsAtPagesThatAreNoDatabase) {
    db_->load(as_bytes(std::string(8192, 'x')));
    EXPECT_THROW(write("SELECT 1"), AgentTermination);
}

TEST_F(StoreDatabase, FailsOnlyTheEntryThatMeetsAWrongIndex) {
    db_->migrate({}, "CREATE TABLE t(a); CREATE INDEX i ON t(a + 111); INSERT INTO t VALUES (1)");
    std::string bytes = saved(*db_);
    bytes.replace(bytes.find("111"), 3, "222");
    db_ = make_database(place_);
    db_->load(as_bytes(bytes));
    const auto careless = [&] {
        db_->execute("INSERT INTO t VALUES (2)");
        EXPECT_THROW(db_->execute("DELETE FROM t WHERE a = 1"), SqlError);
    };
    EXPECT_THAT([&] { entry(careless); }, ThrowsMessage<SqlError>(HasSubstr("REINDEX")));
    write("REINDEX");
    EXPECT_EQ(write("DELETE FROM t WHERE a > 0").changes, 1);
}

TEST_F(StoreDatabase, RunsAnOrdinaryMigrationFile) {
    db_->migrate({},
                 "CREATE TABLE p(id INTEGER PRIMARY KEY); INSERT INTO p VALUES (1);"
                 "CREATE TABLE t(a REFERENCES p ON DELETE CASCADE); INSERT INTO t VALUES (1)");
    db_->migrate({},
                 "PRAGMA foreign_keys=OFF; BEGIN; CREATE TABLE q(id INTEGER PRIMARY KEY, b);"
                 "INSERT INTO q SELECT id, 0 FROM p; DROP TABLE p; ALTER TABLE q RENAME TO p;"
                 "PRAGMA foreign_key_check; COMMIT; PRAGMA foreign_keys=ON;");
    EXPECT_THROW(db_->migrate({}, "PRAGMA foreign_keys=OFF; DELETE FROM p"), SqlError);
    EXPECT_EQ(count(), 1);
    write("DELETE FROM p");
    EXPECT_EQ(count(), 0);
}

TEST_F(StoreDatabase, PutsThePagesOfAFailedCheckpointIntoTheNext) {
    use_checkpoints();
    fill(400);
    host_.disk().fail_next(platform::sim::DiskOperation::write, ".open", ENOSPC);
    begin_checkpoint();
    write("DELETE FROM t WHERE a > 350");
    ASSERT_TRUE(db_->pages().can_begin_checkpoint());
    begin_checkpoint();
    write("DELETE FROM t WHERE a > 300");
    EXPECT_THAT([&] { await_checkpoint(); }, ThrowsMessage<Error>(HasSubstr("No space left")));
    EXPECT_TRUE(StoreDirectory(*place_.storage, "/data", 0).at(StoreFile::failed, checkpoint_));
    const std::string before = saved(*db_);
    restart_from_checkpoint();
    EXPECT_EQ(count(), 300);
    EXPECT_TRUE(saved(*db_) == before);
}

TEST_F(StoreDatabase, ReadsTheLatestCheckpointThroughItsRecentPages) {
    place_.cache_length = 64 << 20;
    use_checkpoints();
    db_->replicate_changes();
    fill(6000);  // That is more than SQLite's own cache holds.
    for (const std::int64_t value : {1, 2, 3}) {
        write("UPDATE t SET a = ?", value);
        begin_checkpoint();
        await_checkpoint();
        EXPECT_EQ(db_->execute("SELECT sum(a) FROM t").value().integer(), 6000 * value);
    }
    host_.disk().fail_next(platform::sim::DiskOperation::read, "", EIO);
    EXPECT_EQ(db_->execute("SELECT sum(a) FROM t").value().integer(), 18'000);
}

TEST_F(StoreDatabase, FailsATransactionThatWouldNotFitOnTheDisk) {
    use_checkpoints();
    db_->replicate_changes();
    fill(16'000);
    host_.disk().options().capacity = 32 << 20;
    for (const char* sql : {"UPDATE t SET b = randomblob(500)", "INSERT INTO t SELECT * FROM t"})
        EXPECT_THAT([&] { write(sql); }, ThrowsMessage<SqlError>(HasSubstr("more disk space")));
    EXPECT_EQ(write("DELETE FROM t WHERE a > 15000").changes, 1000);
    EXPECT_EQ(count(), 15'000);
}

TEST_F(StoreDatabase, RewritesItsPagesInBoundedMemoryAndSpace) {
    constexpr int kRows = 3000;
    use_checkpoints();
    fill(0);
    write(std::string(kCountTo) + "INSERT INTO t SELECT 0, zeroblob(4000) FROM n", kRows);
    restart_from_checkpoint();
    std::int64_t free_after_first = 0;
    for (int pass = 0; pass < 4; ++pass) {
        for (int first = 0; first < kRows; first += 100)
            write("UPDATE t SET a = a + 1 WHERE rowid > ?1 AND rowid <= ?1 + 100", first);
        EXPECT_LE(db_->pages().file().memory_length(), place_.cache_length);
        if (pass == 0) free_after_first = place_.storage->free_space("/data");
    }
    EXPECT_GT(place_.storage->free_space("/data"), free_after_first - (1 << 20));
    EXPECT_THROW(entry([&] {
                     db_->execute("INSERT INTO t SELECT * FROM t");
                     throw SqlError("the service threw");
                 }),
                 SqlError);
    restart_from_checkpoint();
    EXPECT_EQ(db_->execute("SELECT sum(a) FROM t").value().integer(), 4 * kRows);
}

/// The pages in between are never read, so they need not exist.
TEST_F(StoreDatabase, GrowsBeyondFourTebibytes) {
    constexpr std::size_t kPageCountOffsetInHeader = 28;
    constexpr std::uint32_t kPages = (1U << 30) + 1;
    fill(1);
    std::string bytes = saved(*db_);
    const auto big_endian = std::bit_cast<std::array<char, 4>>(std::byteswap(kPages));
    std::ranges::copy(big_endian, bytes.begin() + kPageCountOffsetInHeader);
    db_ = make_database({});
    db_->load(as_bytes(bytes));
    db_->pages().file().grow(kPages * Database::kPageLength);
    write("INSERT INTO t VALUES (2, zeroblob(100000))");
    EXPECT_GT(db_->page_count(), kPages);
    EXPECT_EQ(count(), 2);
}

TEST_F(StoreDatabase, NamesTheLimitThatAQueryExceededWhateverTheServiceThrows) {
    const auto query = [&] {
        try {
            db_->execute(std::string(kCountTo) + "SELECT count(*) FROM n", 100'000'000);
        } catch (const SqlError&) {
            throw Error("a secret");
        }
    };
    EXPECT_THAT([&] { db_->read({}, query); }, ThrowsMessage<QueryLimitError>(HasSubstr("steps")));
}

TEST_F(StoreDatabase, KeepsTheServiceAwayFromItsOwnTables) {
    db_->own_tables().execute("CREATE TABLE __tern_keys(a)");
    for (const char* sql :
         {"SELECT * FROM __tern_keys", "DROP TABLE __TERN_keys", "CREATE TABLE __tern_events(a)"})
        EXPECT_THROW(write(sql), SqlError) << sql;
}

std::string random_store_statement(std::mt19937_64& random) {
    const auto below = [&](std::uint64_t limit) { return random() % limit; };
    const std::array conflicts{"ABORT", "FAIL", "IGNORE", "REPLACE", "ROLLBACK"};
    const auto table = fmt::format("t{}", below(3));
    const auto key = below(200);
    const auto* const conflict = conflicts.at(below(conflicts.size()));
    const auto length = below(10) == 0 ? below(20'000) : below(900);
    const auto kind = below(40);
    if (kind == 0)
        return fmt::format("CREATE TABLE {}(k PRIMARY KEY, v CHECK (v % 7 != 0), b) WITHOUT ROWID",
                           table);
    if (kind < 4) return fmt::format("CREATE TABLE {}(k INTEGER PRIMARY KEY, v UNIQUE, b)", table);
    if (kind == 4) return fmt::format("CREATE INDEX i{} ON {}(b)", below(3), table);
    if (kind == 5)
        return below(8) == 0 ? "DROP TABLE " + table : fmt::format("DROP INDEX i{}", below(3));
    if (kind < 9)
        return fmt::format("DELETE FROM {} WHERE k BETWEEN {} AND {}", table, key, key + below(9));
    if (kind < 15)
        return fmt::format("UPDATE OR {} {} SET v = v + 1, b = zeroblob({}) WHERE k / 4 = {}",
                           conflict, table, length, key / 4);
    if (kind < 20)
        return fmt::format("SELECT k, v, length(b) FROM {} WHERE k > {} ORDER BY k", table, key);
    return fmt::format("INSERT OR {} INTO {} VALUES ({}, {}, printf('%.{}c', 'x')), ({}, {}, NULL)",
                       conflict, table, key, below(900), length, below(200), below(900));
}

/// The twin has a large cache and never restarts, and yet must save the same bytes.
TEST_F(StoreDatabase, AgreesWithPlainSqliteThroughFailuresAndRestarts) {
    for (std::uint64_t seed = 1; seed <= 12; ++seed) {
        std::mt19937_64 random(seed);
        const SqliteConnection plain(":memory:", nullptr);
        const auto twin = make_database({});
        const bool has_checkpoints = seed % 2 == 0;
        place_.cluster_directory = has_checkpoints ? "/data" : "";
        db_ = make_database(place_);
        for (int number = 0; number < 400; ++number) {
            std::vector<std::string> statements(1 + (random() % 4));
            for (auto& sql : statements) sql = random_store_statement(random);
            const bool catches = random() % 2 == 0;
            const bool throws = random() % 8 == 0;
            const auto outcome_of = [&](auto transact, auto execute) {
                std::vector<std::vector<SqlRow>> seen;
                try {
                    transact([&] {
                        for (const std::string& sql : statements) {
                            try {
                                seen.push_back(execute(sql).rows);
                            } catch (const SqlError& error) {
                                seen.push_back({{SqlValue(error.what())}});
                                if (!catches || sql.contains("ROLLBACK")) throw;
                            }
                        }
                        if (throws) throw SqlError("the service threw");
                    });
                } catch (const SqlError&) {
                    seen.emplace_back();
                }
                return seen;
            };
            const auto expected = outcome_of(
                [&](auto body) {
                    plain.run_script("BEGIN");
                    try {
                        body();
                    } catch (const SqlError&) {
                        if (sqlite().get_autocommit(plain.get()) == 0) plain.run_script("ROLLBACK");
                        throw;
                    }
                    plain.run_script("COMMIT");
                },
                [&](const auto& sql) { return SqliteStatement(plain, sql).run(); });
            for (Database* const database : {db_.get(), twin.get()}) {
                if (seed > 8) database->replicate_changes();
                ASSERT_EQ(outcome_of([&](auto body) { database->transact({}, body); },
                                     [&](const auto& sql) { return database->execute(sql); }),
                          expected)
                    << "seed " << seed << ", entry " << number;
            }
            if (has_checkpoints && random() % 10 == 0) begin_checkpoint();
            if (random() % 30 == 0) has_checkpoints ? restart_from_checkpoint() : restart();
        }
        EXPECT_TRUE(saved(*db_) == saved(*twin)) << "seed " << seed;
    }
}

}  // namespace
}  // namespace tern::cluster
