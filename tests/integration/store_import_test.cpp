// `tern store import`, `tern store export --until` and `tern sql --store` on real members.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "tern/node/embedded_client.hpp"
#include "tests/support/counter_hosts.hpp"

namespace tern::store_import {
namespace {

using ::testing::HasSubstr;

class StoreImport : public support::CounterHosts {
  protected:
    void start_sql(int host) {
        start(host,
              {"--members", kMembers, "--service", "sql", "-Dtern.cluster.store.cache.size=256k"});
    }
    void start_all_sql() {
        for (const int host : {0, 1, 2}) start_sql(host);
        for (const int host : {0, 1, 2}) await_health(host);
    }
    static std::string client(std::vector<std::string> words, int exit_code = 0) {
        words.insert(words.begin(), "tern");
        words.insert(words.end(), {"--endpoints", kMembers, "--timeout", "60"});
        return support::expect_exit(*spawn(words), exit_code);
    }
    void write(const std::string& name, std::string_view text) const {
        std::ofstream(path(name)) << text;
    }
    /// It has another page size, a write-ahead log, auto-vacuum and a full-text index.
    void make_source() const {
        write("source.sql",
              "PRAGMA page_size=1024; PRAGMA auto_vacuum=FULL; PRAGMA journal_mode=WAL;"
              "CREATE TABLE shops(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT);"
              "CREATE TABLE orders(shop REFERENCES shops(id), note);"
              "CREATE VIRTUAL TABLE notes USING fts5(body);"
              "INSERT INTO shops(name) VALUES ('Städte'); INSERT INTO notes VALUES ('a quick fox');"
              "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 12000) "
              "INSERT INTO orders SELECT 1, randomblob(900) FROM n;");
        shell("sqlite3 source.db <source.sql >/dev/null");
    }
    static void expect_source() {
        EXPECT_EQ(client({"sql", "--store",
                          "SELECT name, (SELECT count(*) FROM orders) n, (SELECT body FROM notes "
                          "WHERE notes MATCH ?) body FROM shops",
                          "fox"}),
                  "name\tn\tbody\nStädte\t12000\ta quick fox\n");
    }
};

TEST_F(StoreImport, LoadsAFileAndKeepsTheClustersKeys) {
    make_source();
    start_all_sql();
    client({"sql", "CREATE TABLE calls(id INTEGER PRIMARY KEY)"});
    cluster::ClusterClientContext context;
    context.ingress_endpoints = kMembers;
    const auto caller = node::exactly_once_client(context);
    const std::string insert =
        "INSERT INTO calls VALUES (NULL) RETURNING id, hex(randomblob(2000))";
    const std::string first = caller->call(insert, {.key = "0"});
    for (int i = 1; i < 200; ++i) caller->call(insert, {.key = std::to_string(i)});

    EXPECT_THAT(client({"store", "import", path("source.db")}, 1), HasSubstr("\"calls\" has rows"));
    EXPECT_THAT(client({"store", "import", "--replace", path("source.db")}), HasSubstr("Imported"));
    expect_source();
    EXPECT_EQ(caller->call(insert, {.key = "0"}), first);

    client({"sql", "INSERT INTO notes VALUES ('a lazy dog')"});
    const int old_leader = leader();
    members_.erase(old_leader);
    start_sql(old_leader);
    EXPECT_EQ(client({"sql", "PRAGMA integrity_check"}), "integrity_check\nok\n");
    await_health(old_leader);
    tool(leader(), {"shutdown", "--wait"});
    for (const int host : {0, 1, 2})
        run_on(host, {"tern", "store", "export", data(host), path(fmt::format("{}.db", host))});
    shell("cmp 0.db 1.db && cmp 0.db 2.db");
}

TEST_F(StoreImport, LoadsAWholeDumpOrNothing) {
    make_source();
    shell(
        R"(sqlite3 source.db .dump >dump.sql && head -n 50 dump.sql >short.sql && gzip -k short.sql)");
    write("orphan.sql",
          "CREATE TABLE a(id INTEGER PRIMARY KEY); CREATE TABLE b(a REFERENCES a); INSERT INTO b "
          "VALUES (1);");
    write("typo.sql",
          "\xEF\xBB\xBF"
          "CREATE TABLE a(id);\r\nINSERT INTO b VALUES (1);\r\n");
    start_all_sql();
    for (const auto& [file, cause] : {std::pair("short.sql", "probably incomplete"),
                                      {"short.sql.gz", "must be unpacked"},
                                      {"orphan.sql", "a row of b refers to a missing row of a"},
                                      {"typo.sql", "line 2"}})
        EXPECT_THAT(client({"store", "import", path(file)}, 1), HasSubstr(cause));
    EXPECT_EQ(client({"sql", "SELECT count(*) n FROM sqlite_schema"}), "n\n0\n");
    client({"store", "import", path("dump.sql")});
    expect_source();
    EXPECT_THAT(client({"sql", "--store", "DELETE FROM orders"}, 1),
                HasSubstr("Nothing was changed"));
    expect_source();
}

TEST_F(StoreImport, ExportsAnEarlierStateWithoutASnapshot) {
    start_all_sql();
    client({"sql", "CREATE TABLE t AS SELECT random() AS n"});
    EXPECT_THAT(client({"status"}), HasSubstr("The leader runs the service"));
    const std::string kept = client({"sql", "SELECT n FROM t"});
    client({"sql", "DROP TABLE t"});
    stop_all();
    const std::string log = run({"tern", "log", data(1), "--json"});
    const auto line = log.rfind('\n', log.rfind("session-open")) + 1;
    const std::int64_t position =
        nlohmann::json::parse(log.substr(line, log.find('\n', line) - line))["position"];
    run_on(1, {"tern", "store", "export", data(1), path("before.db"), "--until",
               std::to_string(position)});
    run_on(1, {"tern", "store", "export", data(1), path("after.db")});
    write("kept", kept);
    shell("sqlite3 -header before.db 'SELECT n FROM t' | cmp - kept");
    shell("! sqlite3 after.db 'SELECT n FROM t' 2>/dev/null");
}

}  // namespace
}  // namespace tern::store_import
