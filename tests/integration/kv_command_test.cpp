// `tern kv`, `counter` and `sql`, as people and scripts use them, with a cluster of one member.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

#include "tern/platform/posix/platform.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::integration {
namespace {

using support::await_line;
using support::expect_exit;
using ::testing::HasSubstr;

class ServiceCommands : public ::testing::Test {
  protected:
    void start(const std::string& service, const std::vector<std::string>& flags = {}) {
        std::vector<std::string> arguments = {"node", "--service", service};
        for (auto& define : support::as_defines(member_.settings())) arguments.push_back(define);
        arguments.insert(arguments.end(), flags.begin(), flags.end());
        node_ = support::start_tern(arguments);
        await_line(*node_, "LEADER in leadership term");
    }
    void end() {
        node_->terminate();
        expect_exit(*node_, 0);
        EXPECT_EQ(member_.error_logs(), "");
    }
    [[nodiscard]] std::unique_ptr<platform::posix::Process> run(
        const std::vector<std::string>& arguments) const {
        return support::start_tern(
            arguments, {{"AERON_CLUSTER_INGRESS_ENDPOINTS", member_.ingress_endpoint()}});
    }
    std::string expect(const std::vector<std::string>& arguments, int exit_code) const {
        return expect_exit(*run(arguments), exit_code);
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    const support::MemberFiles member_{platform_, scratch_.path()};
    std::unique_ptr<platform::posix::Process> node_;
};

TEST_F(ServiceCommands, WorkWithAnAeronDirectoryThatIsNotAscii) {
    const std::string aeron = scratch_.path() + "/Zoë";
    start("counter", {"-Daeron.dir=" + aeron});
    expect({"health", member_.cluster_directory(), "--wait"}, 0);
    EXPECT_EQ(expect({"counter", "add", "5", "--dir", aeron}, 0), "5\n");
    end();
}

TEST_F(ServiceCommands, KvSendsNothingToAnotherService) {
    start("counter");
    EXPECT_THAT(expect({"kv", "put", "colour", "green"}, 1), HasSubstr("a different service"));
    EXPECT_THAT(expect({"kv", "watch", "--timeout", "5"}, 1), HasSubstr("a different service"));
    EXPECT_EQ(expect({"counter", "read"}, 0), "0\n");
    end();
}

TEST_F(ServiceCommands, KvReportsAValueThatIsTooLongForTheLog) {
    start("kv");
    EXPECT_THAT(expect({"kv", "put", "key", std::string(20'000, 'x')}, 1),
                HasSubstr("bytes for the cluster's log"));
}

TEST_F(ServiceCommands, KvReadsChangesAndWatches) {
    start("kv");
    auto watcher = run({"kv", "watch"});
    auto one_key = run({"kv", "watch", "user", "--json"});
    auto prefix = run({"kv", "watch", "user", "--prefix"});
    for (auto* process : {&watcher, &one_key, &prefix}) await_line(**process, "watching");

    EXPECT_EQ(expect({"kv", "put", "colour", "green"}, 0), "done\n");
    EXPECT_EQ(expect({"kv", "get", "colour"}, 0), "green\n");
    EXPECT_EQ(expect({"kv", "get", "colour", "--json"}, 0),
              "{\"key\":\"colour\",\"value\":\"green\"}\n");
    EXPECT_EQ(expect({"kv", "put", "user", "two\nlines"}, 0), "done\n");
    EXPECT_EQ(expect({"kv", "get", "user"}, 0), "two\nlines\n") << "as it is, for a program";
    EXPECT_EQ(expect({"kv", "put", "user/1", "-5"}, 0), "done\n");
    EXPECT_EQ(expect({"kv", "delete", "colour"}, 0), "done\n");
    EXPECT_EQ(expect({"kv", "delete", "colour"}, 3), "tern: there is no key colour\n");
    EXPECT_EQ(expect({"kv", "get", "colour"}, 3), "tern: there is no key colour\n");
    EXPECT_THAT(expect({"kv", "put", "a", std::string(40'000, 'v')}, 2),
                HasSubstr("a value has at most 32768 bytes"));

    EXPECT_EQ(await_line(*watcher, "colour"), "put colour green");
    EXPECT_EQ(await_line(*watcher, "put"), "put user two\\nlines");
    EXPECT_EQ(await_line(*watcher, "put"), "put user/1 -5");
    EXPECT_EQ(await_line(*watcher, "delete"), "delete colour");
    EXPECT_THAT(await_line(*one_key, "{"),
                HasSubstr(R"({"operation":"put","key":"user","value":"two\nlines","position":)"));
    EXPECT_EQ(await_line(*prefix, "put"), "put user two\\nlines");
    EXPECT_EQ(await_line(*prefix, "put"), "put user/1 -5");
    for (auto* process : {&watcher, &one_key, &prefix}) {
        (*process)->signal(SIGINT);
        EXPECT_EQ(expect_exit(**process, 0), "");
    }
    EXPECT_THAT(expect({"counter", "add", "5"}, 1), HasSubstr("a different service"));
    end();
    EXPECT_THAT(expect({"kv", "get", "colour", "--timeout", "1"}, 1),
                HasSubstr("timed out after 1s"));
}

TEST_F(ServiceCommands, KvKeepsEveryByte) {
    start("kv");
    auto watcher = run({"kv", "watch"});
    await_line(*watcher, "watching");
    expect({"kv", "put", "++", "\x89PNG\\n\n"}, 0);
    EXPECT_EQ(expect({"kv", "get", "++"}, 0), "\x89PNG\\n\n");
    EXPECT_EQ(await_line(*watcher, "put"), R"(put ++ \x89PNG\\n\n)");
    EXPECT_EQ(expect({"kv", "get", "++", "--json"}, 0),
              R"({"key":"++","value":null,"value_base64":"iVBOR1xuCg=="})"
              "\n");
    expect({"kv", "put", "flag", "--", "-Zoë\u009b"}, 0);
    EXPECT_EQ(expect({"kv", "get", "flag", "--json"}, 0),
              "{\"key\":\"flag\",\"value\":\"-Zoë\\u009b\"}\n");
    EXPECT_THAT(expect({"kv", "delete", "flag", "--endpoints", ""}, 2), HasSubstr("is empty"));
}

TEST_F(ServiceCommands, SqlStoresAndPrintsTextsAsTheyWereTyped) {
    start("sql");
    expect({"sql", "CREATE TABLE notes(text TEXT)"}, 0);
    std::vector<std::string> words{"sql", "INSERT INTO notes VALUES ('C:\\new' || char(9, 27))",
                                   "--"};
    std::string printed = "text\nC:\\\\new\\t\\x1b\n";
    for (const std::string text : {"[draft]",
                                   "[1,2]",
                                   "Zoë 東京",
                                   "",
                                   "++",
                                   "-h",
                                   "007",
                                   "1e3",
                                   "1.50",
                                   "+49",
                                   "-0",
                                   "-0.0",
                                   " 5",
                                   "0x10",
                                   "42",
                                   "-1.5",
                                   "5.0",
                                   "0.0001",
                                   "0.00001",
                                   "0.30000000000000004",
                                   "123456789012345.0",
                                   "9223372036854775807",
                                   "9223372036854775808"}) {
        words[1] += ", (?)";
        words.push_back(text);
        printed += text + "\n";
    }
    expect(words, 0);
    EXPECT_EQ(expect({"sql", "SELECT text FROM notes ORDER BY rowid"}, 0), printed);
    EXPECT_THAT(expect({"sql", "INSERT INTO notes VALUES ('Zo\xeb')"}, 2), HasSubstr("UTF-8"));
}

TEST_F(ServiceCommands, SqlRunsAFileAsOneTransaction) {
    start("sql");
    const std::string path = scratch_.path() + "/script.sql";
    const auto run_file = [&](const std::string& text, int exit_code) {
        std::ofstream(path) << "\xEF\xBB\xBF" << text;
        return expect({"sql", "--file", path}, exit_code);
    };
    const std::string script =
        "SELECT 1 AS a;\r\nCREATE TABLE t(a);\r\nINSERT INTO t VALUES (1);\r\n";
    EXPECT_THAT(run_file(script + "SELECT b FROM t;\r\n", 1), HasSubstr("line 4: no such column"));
    EXPECT_THAT(expect({"sql", "SELECT * FROM t"}, 1), HasSubstr("no such table: t. Nothing"));
    EXPECT_EQ(run_file(script, 0), "a\n1\n1 row changed\n");
    EXPECT_EQ(run_file(R"({"sql": "SELECT a + :b AS c FROM t", "args": {"b": 2}})", 0), "c\n3\n");
    EXPECT_THAT(expect({"sql", "--file", path + ".missing"}, 2), HasSubstr("cannot read"));
    end();
}

TEST_F(ServiceCommands, SqlDeletesOnlyTheRowsThatMatch) {
    start("sql");
    expect({"sql", "CREATE TABLE visits(at TEXT)"}, 0);
    expect({"sql", "INSERT INTO visits VALUES ('2020-01-01'), ('2025-01-01'), ('2026-01-01')"}, 0);
    const auto remove = [&](const std::string& condition, const char* argument, int exit_code = 0) {
        return expect({"sql", "DELETE FROM visits WHERE " + condition, argument}, exit_code);
    };
    EXPECT_THAT(remove("unixepoch(at) < ?", "1.7e9", 2), HasSubstr("CAST(? AS NUMERIC)"));
    EXPECT_THAT(remove("date(at) > ?", "2026", 2), HasSubstr("CAST(? AS TEXT)"));
    EXPECT_EQ(remove("unixepoch(at) < ?", "1700000000"), "1 row changed\n");
    EXPECT_EQ(remove("unixepoch(at) < CAST(? AS NUMERIC)", "1.7e9"), "0 rows changed\n");
    EXPECT_EQ(remove("date(at) > CAST(? AS TEXT)", "2026"), "1 row changed\n");
    EXPECT_EQ(remove("strftime('%Y', at) <> ?", "2025"), "0 rows changed\n");
}

TEST_F(ServiceCommands, CounterAddsAndReads) {
    start("counter");
    EXPECT_EQ(expect({"counter", "read"}, 0), "0\n");
    EXPECT_EQ(expect({"counter", "add", "5"}, 0), "5\n");
    EXPECT_EQ(expect({"counter", "add", "-7", "--json"}, 0), "{\"total\":-2}\n");
    EXPECT_EQ(expect({"counter", "read", "--endpoints", "0=" + member_.ingress_endpoint()}, 0),
              "-2\n");
    EXPECT_EQ(expect({"counter", "add", "010"}, 0), "8\n");
    end();
}

TEST_F(ServiceCommands, TakeTheDriverThatIsNamed) {
    start("counter");
    EXPECT_EQ(expect({"counter", "add", "1", "--dir", member_.aeron_directory()}, 0), "1\n");
    EXPECT_EQ(expect({"counter", "add", "1", "-Daeron.dir=" + member_.aeron_directory()}, 0),
              "2\n");
    EXPECT_THAT(expect({"counter", "read", "--dir", scratch_.path() + "/none"}, 1),
                HasSubstr("no media driver in " + scratch_.path() + "/none"));
    end();
}

}  // namespace
}  // namespace tern::integration
