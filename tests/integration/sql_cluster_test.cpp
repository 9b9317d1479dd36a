// A store on real members, through the built-in service `sql`.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "tern/node/embedded_client.hpp"
#include "tests/support/counter_hosts.hpp"
#include "tests/support/small_disk.hpp"

namespace tern::sql_cluster {
namespace {

using ::testing::HasSubstr;

class SqlCluster : public support::CounterHosts {
  protected:
    void start_sql(int host, const std::string& list = kMembers) {
        start(host, {"--members", list, "--service", "sql", "-Dtern.cluster.store.cache.size=256k",
                     "-Dtern.cluster.retention.snapshots=1"});
    }
    static std::string sql(const std::string& statement, int exit_code = 0) {
        return support::expect_exit(
            *spawn({"tern", "sql", statement, "--endpoints", kMembers, "--timeout", "60"}),
            exit_code);
    }
    static void fill() {
        sql("CREATE TABLE t(id INTEGER PRIMARY KEY, n, filler)");
        sql("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 4000) "
            "INSERT INTO t SELECT i, 1, randomblob(900) FROM n");
    }
    static std::string total() { return sql("SELECT sum(n) AS n FROM t"); }
    void await_merge(int host) const {
        shell(
            fmt::format("cd {}/data/cluster/store/0 && timeout 60 sh -c 'until [ -e base.pages ] "
                        "&& ! ls *.pack; do sleep 0.05; done' >/dev/null 2>&1",
                        host));
    }
    void damage_page(int host, int page = 500) const {
        shell(
            fmt::format("echo damage | dd of={}/data/cluster/store/0/base.pages bs=4096 seek={} "
                        "conv=notrunc status=none",
                        host, page));
    }
};

TEST_F(SqlCluster, CopiesRepairsAndRestoresItsPages) {
    for (const int host : {0, 1, 2}) start_sql(host);
    fill();
    tool(leader(), {"snapshot"});
    stop(2);
    shell("rm -r 2");
    start_sql(2);
    await_log(2, "copied the store from member");
    await_health(2);

    await_merge(1);
    stop(1);
    damage_page(1);
    EXPECT_THAT(run_on(1, {"tern", "store", "export", data(1), path("damaged.db")}, 1),
                HasSubstr("is damaged or missing"));
    sql("UPDATE t SET n = 2");
    start_sql(1);
    await_log(1, "intact again: 4 KiB fetched");
    await_health(1);

    tool(leader(), {"shutdown", "--wait"});
    members_.clear();
    run_on(1, {"tern", "store", "export", data(1), path("1.db")});
    run_on(2, {"tern", "store", "export", data(2), path("2.db")});
    shell("cmp 1.db 2.db && mv 1 old && rm -r 0 2");
    run_on(1, {"tern", "restore", path("old/data"), data(1)});
    for (const int host : {0, 1, 2}) start_sql(host);
    EXPECT_EQ(total(), "n\n8000\n");
}

TEST_F(SqlCluster, KeepsLittleOfAReplayedLogInMemory) {
    for (const int host : {0, 1, 2}) start_sql(host);
    await_health(2);
    tool(leader(), {"transfer-leadership", "0"});
    stop(2);
    cluster::ClusterClientContext context;
    context.ingress_endpoints = kMembers;
    context.ingress_channel = "aeron:udp?term-length=32m";
    const auto client = node::exactly_once_client(context);
    // This is longer than the window of a replay.
    client->call("SELECT 1" + std::string(3 << 20, ' '));
    const std::string request = "DROP TABLE IF EXISTS t --" + std::string(60'000, ' ');
    for (int i = 0; i < 2500; ++i) client->call(request);
    const auto expect_little_memory = [&](int host) {
        const auto pid = std::stoll(tool(host, {"pid"}));
        std::ifstream status(fmt::format("/proc/{}/status", pid));
        std::int64_t peak_kib = INT64_MAX;
        for (std::string word; status >> word;) {
            if (word == "VmHWM:") status >> peak_kib;
        }
        EXPECT_LT(peak_kib, 120 << 10) << "on member " << host;
    };
    const auto backup = spawn_on(3, {"tern", "backup", "--data", data(3), "--endpoints", kMembers});
    support::await_line(*backup, "up to date");
    for (const int host : {0, 1}) expect_little_memory(host);
    for (const int replaying : {0, 2}) {  // Member 2 catches up first, and then has the log itself.
        start_sql(2);
        await_health(2);
        expect_little_memory(replaying);
        stop(2);
    }
}

TEST_F(SqlCluster, MembersThatAreAllDamagedRepairEachOther) {
    for (const int host : {0, 1, 2}) start_sql(host);
    fill();
    tool(leader(), {"snapshot"});
    for (const int host : {0, 1, 2}) await_merge(host);
    sql("UPDATE t SET n = 2");
    stop_all();
    for (const int host : {0, 1, 2}) damage_page(host, 500 + host);
    damage_page(0, 501);
    for (const int host : {0, 1, 2}) start_sql(host);
    EXPECT_EQ(total(), "n\n8000\n");
    tool(leader(), {"shutdown", "--wait"});
    for (const int host : {0, 1, 2})
        run_on(host, {"tern", "store", "export", data(host), path(fmt::format("{}.db", host))});
    shell("cmp 0.db 1.db && cmp 0.db 2.db");
}

TEST_F(SqlCluster, MovesToANewMemberAndIsRestoredToAnEarlierTime) {
    start_sql(0, "10.77.0.1:9000");
    fill();
    tool(0, {"raise-level"});
    tool(0, {"snapshot"});
    tool(0, {"add-member", "1=10.77.0.2:9000"});
    start_sql(1, "10.77.0.1:9000,10.77.0.2:9000");
    await_log(1, "copied the store from member 0");
    tool(0, {"promote", "1"});
    tool(0, {"transfer-leadership", "1"});
    tool(1, {"remove-member", "0"});
    members_.erase(0);
    sql("UPDATE t SET n = 2");
    sql("DROP TABLE t");
    const auto log = run({"tern", "log", data(1), "--json"});
    const auto line = log.rfind('\n', log.rfind("session-open")) + 1;
    const std::string time =
        nlohmann::json::parse(log.substr(line, log.find('\n', line) - line))["time"];
    stop(1);
    shell("mv 1 old && rm -r 0");
    run_on(0, {"tern", "restore", path("old/data"), data(0), "--before", time});
    start_sql(0, "10.77.0.1:9000");
    EXPECT_EQ(total(), "n\n8000\n");
}

TEST_F(SqlCluster, AFollowerWhoseDiskFillsUpCatchesUpAfterwards) {
    support::SmallDisk disk(platform_, path("2"), 400);
    if (!disk.is_there()) GTEST_SKIP() << disk.why_not();
    for (const int host : {0, 1, 2}) start_sql(host);
    await_health(2);
    tool(leader(), {"transfer-leadership", "0"});
    disk.fill();
    fill();
    tool(0, {"snapshot"});
    sql("UPDATE t SET n = 2");
    run_on(2, {"tern", "health", data(2)}, 1);
    disk.make_room();
    members_.erase(2);
    start_sql(2);
    tool(leader(), {"transfer-leadership", "2"});
    EXPECT_EQ(total(), "n\n8000\n");
    stop_all();
}

TEST_F(SqlCluster, AloneSeedsANewLogAndNamesItsDamage) {
    start_sql(0, "10.77.0.1:9000");
    fill();
    tool(0, {"snapshot"});
    sql("UPDATE t SET n = 2");
    stop(0);
    run_on(0, {"tern", "cluster-tool", data(0), "seed-recording-log-from-snapshot"});
    start_sql(0, "10.77.0.1:9000");
    EXPECT_EQ(total(), "n\n4000\n");
    await_merge(0);
    stop(0);
    damage_page(0);
    start_sql(0, "10.77.0.1:9000");
    await_health(0);
    const auto reader = spawn({"tern", "sql", "SELECT sum(n) FROM t", "--endpoints", kMembers});
    EXPECT_THAT(support::expect_exit(*members_.at(0), 1), HasSubstr("Run `tern restore`"));
}

TEST_F(SqlCluster, CarriesALongScriptAndItsReply) {
    start_sql(0, "10.77.0.1:9000");
    const std::string text(400'000, 'x');
    std::ofstream(path("long.sql")) << "SELECT '" << text << "' AS a";
    EXPECT_TRUE(run({"tern", "sql", "--file", path("long.sql"), "--endpoints", kMembers}) ==
                "a\n" + text + "\n");
}

TEST_F(SqlCluster, RefusesWhatExceedsItsLimitsAndLosesNothing) {
    start_sql(0, "10.77.0.1:9000");
    fill();
    const std::string endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) ";
    std::string doubling = "WITH a0 AS (SELECT 1 x)";
    for (int i = 1; i < 30; ++i)
        doubling += fmt::format(", a{0} AS (SELECT p.x FROM a{1} p, a{1} q)", i, i - 1);
    const std::vector<std::pair<std::string, const char*>> refusals{
        {endless + "SELECT count(*) FROM n", "time limit of 5 s"},
        {endless + "SELECT i, zeroblob(60000) FROM n ORDER BY -i", "the work in parts"},
        {"CREATE TABLE u AS " + endless + "SELECT zeroblob(60000) FROM n", "the work in parts"},
        {doubling + " SELECT * FROM a29", "too much memory"},
        {"UPDATE t SET filler = zeroblob(9000000)", "longer than 8 MiB"},
        {"SELECT * FROM t", "longer than 500 KiB"},
        {"ATTACH 'other.db' AS other", "does not allow"},
        {"VACUUM INTO 'other.db'", "does not allow"},
        {"SELECT load_extension('other')", "does not allow"},
        {"BEGIN; DELETE FROM t", "needs its COMMIT"}};
    for (const auto& [statement, reason] : refusals) {
        EXPECT_THAT(sql(R"(["UPDATE t SET n = 5 WHERE id = 1", ")" + statement + "\"]", 1),
                    HasSubstr(reason));
    }
    EXPECT_THAT(sql("SELECT count(*) FROM t a, t b WHERE lower(upper(hex(zeroblob(30000 + a.n - "
                    "b.n)))) = ''",
                    1),
                HasSubstr("time limit of 5 s"));
    for (const char* request :
         {"{", "[1]", R"({"sql": "DELETE FROM t", "arg": []})",
          R"({"sql": "SELECT ?", "args": [[]]})", R"({"sql": "SELECT ?", "args": [{"hex": "0g"}]})",
          R"({"sql": "SELECT ?", "args": [9223372036854775808]})"})
        EXPECT_THAT(sql(request, 1), HasSubstr("Nothing was changed")) << request;
    EXPECT_EQ(sql(R"({"sql": "SELECT ? a, ? b, ? c, ? d, hex(?) e, 1e999 f",
                      "args": [null, -9223372036854775808, 0.5, {"hex": "00fF"}, "\u0000é"]})"),
              "a\tb\tc\td\te\tf\nNULL\t-9223372036854775808\t0.5\tx'00ff'\t00C3A9\tInf\n");
    stop(0);
    start_sql(0, "10.77.0.1:9000");
    EXPECT_EQ(total(), "n\n4000\n");
}

}  // namespace
}  // namespace tern::sql_cluster
