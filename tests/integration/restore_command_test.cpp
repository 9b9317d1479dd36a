// `tern restore` for a cluster of three, with real processes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/support/counter_hosts.hpp"

namespace tern::restore_command {
namespace {

using ::testing::HasSubstr;

class RestoreCommand : public support::CounterHosts {
  protected:
    std::string restore(Words words, int exit_code = 0) const {
        words.insert(words.begin(), {"tern", "restore", path("old/data"), data(1)});
        return run_on(1, words, exit_code);
    }
};

TEST_F(RestoreCommand, TakesAClusterBackToATimeAndShutsOutItsOldMembers) {
    start_three();
    add(5);
    tool(0, {"raise-level"});
    tool(0, {"snapshot"});
    add(2);
    add(1000);
    const int source = leader();
    const auto opened = run({"tern", "log", data(source), "--json"});
    const auto line = opened.rfind('\n', opened.rfind("session-open")) + 1;
    const std::string time =
        nlohmann::json::parse(opened.substr(line, opened.find('\n', line) - line))["time"];
    stop_all();
    shell(fmt::format("cp -a {} old && rm -r 0 1", source));

    const auto report = nlohmann::json::parse(restore({"--before", time, "--json"}));
    EXPECT_GT(report["snapshot_position"], 0);
    EXPECT_GT(report["omitted_bytes"], 0);
    for (const int host : {0, 1}) start_counter(host);
    EXPECT_EQ(add(0), "7\n");
    EXPECT_THAT(run_on(2, {"tern", "node", "--data", data(2)}, 1), HasSubstr("cluster identity"));
    shell("rm -r 2");
    start_counter(2);
    await_health(2);
    stop(1);
    EXPECT_EQ(add(1), "8\n");
}

TEST_F(RestoreCommand, RefusesMistakesAndPassesOverDamage) {
    scratch_.expect_damage();
    start_counter(0, "10.77.0.1:9000");
    add(5);
    tool(0, {"snapshot"});
    add(2);
    stop(0);
    shell("mv 0 old");
    EXPECT_THAT(restore({"--before", ""}, 2), HasSubstr("--before"));
    EXPECT_THAT(restore({"--before", "1000000"}, 1), HasSubstr("the log ends before"));
    EXPECT_THAT(restore({"--before", "2999-01-01T00:00Z"}, 1), HasSubstr("the log ends before"));
    EXPECT_THAT(restore({"--before", "1"}, 1), HasSubstr("nothing to restore"));

    shell("rm old/data/archive/1-0.rec");
    EXPECT_THAT(restore({}), HasSubstr("cannot be used"));
    EXPECT_THAT(restore({}, 2), HasSubstr("overwrites nothing"));
    shell("touch 1/data/cluster/restore.incomplete");
    EXPECT_THAT(run_on(1,
                       {"tern", "node", "--data", data(1), "--members", "10.77.0.2:9000",
                        "--service", "counter", "--trusted-network"},
                       2),
                HasSubstr("has not finished"));
    shell("rm 1/data/cluster/restore.incomplete");
    start(1, {});
    EXPECT_EQ(add(0), "7\n");
    stop(1);

    shell("rm -r 1 && printf damage | dd of=old/data/archive/0-0.rec bs=1 seek=140 conv=notrunc");
    EXPECT_THAT(restore({}, 1), HasSubstr("keep the intact part with --before 97"));
    restore({"--before", "97"});
}

}  // namespace
}  // namespace tern::restore_command
