// Ordinary mistakes of an operator, with real processes. None may lose data or serve a wrong state.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/counter_hosts.hpp"

namespace tern::operator_slips {
namespace {

using support::await_line;
using support::expect_exit;
using ::testing::HasSubstr;
using ::testing::Not;

class OperatorSlips : public support::CounterHosts {
  protected:
    static constexpr const char* kAlone = "10.77.0.1:9000";
};

TEST_F(OperatorSlips, AMemberRestoredFromACopyWaitsForTheOthers) {
    start_three();
    stop(1);
    shell("cp -a 1 copy");
    start(1, {});
    await_health(1);
    stop(2);
    EXPECT_EQ(add(5), "5\n");
    stop_all();
    shell("rm -r 1 && mv copy 1");
    for (const int host : {1, 2}) start(host, {});
    await_log(1, "has been copied or restored");
    await_log(1, "is waiting until a quorum");
    start(0, {});
    EXPECT_EQ(add(0), "5\n");
    await_health(1);
}

TEST_F(OperatorSlips, AVolumeFromAStagingCopyIsRefused) {
    start_three();
    stop_all();
    shell("mkdir production && cp -a 0 1 2 production");
    start_three();
    EXPECT_EQ(add(1000), "1000\n");
    stop_all();
    shell("mv 2 staging && rm -r 0 1 && mv production/* .");
    start_three();
    EXPECT_EQ(add(1), "1\n");
    stop(2);
    shell("rm -r 2 && mv staging 2");
    EXPECT_THAT(run_on(2, {"tern", "node", "--data", data(2)}, 1), HasSubstr("ran elsewhere"));
    EXPECT_EQ(add(0), "1\n");
}

TEST_F(OperatorSlips, AnEmptyMemberThatListsOnlyItselfRejoinsItsCluster) {
    start_three();
    EXPECT_EQ(add(5), "5\n");
    tool(0, {"raise-level"});
    stop(0);
    shell("rm -r 0");
    start(0, {"--members", kAlone, "--service", "counter", "--join"});
    await_log(0, "FOLLOWER in leadership term");
    EXPECT_EQ(add(0), "5\n");
}

TEST_F(OperatorSlips, WithJoinOnlyBootstrapFoundsACluster) {
    for (const Words& program :
         {Words{"tern", "node", "--service", "counter"}, Words{"example_visitors_member"}}) {
        start(0, {"--join", "--members", kAlone}, program);
        await_log(0, "check that its volume is mounted");
        tool(0, {"bootstrap"});
        await_health(0);
        stop(0);
        start(0, {"--join"}, program);
        await_health(0);
        stop(0);
        shell("rm -r 0");
    }
}

TEST_F(OperatorSlips, ShellSyntaxInADirectorySettingIsRefused) {
    for (const std::string setting : {"tern.node.data", "aeron.cluster.dir", "aeron.archive.dir"}) {
        for (const std::string& path :
             {'"' + data(0) + '"', data(0) + " # the volume", data(0) + "/${NAME}"}) {
            EXPECT_THAT(run_on(0, {"tern", "node", fmt::format("-D{}={}", setting, path)}, 2),
                        HasSubstr("Write only the path"));
        }
    }
}

TEST_F(OperatorSlips, TheLastUsableSnapshotCannotBeInvalidated) {
    const Words flags{"--members",
                      kAlone,
                      "--service",
                      "kv",
                      "-Daeron.cluster.log.channel=aeron:udp?term-length=256k",
                      "-Daeron.archive.segment.file.length=256k",
                      "-Dtern.cluster.retention.snapshots=2"};
    const std::string value(30'000, 'x');
    start(0, flags);
    for (int i = 0; i < 10; ++i)
        run({"tern", "kv", "put", std::to_string(i), value, "--endpoints", kAlone});
    for (int i = 0; i < 2; ++i) tool(0, {"snapshot"});
    shell("timeout 60 sh -c 'while [ -e 0/data/archive/0-0.rec ]; do sleep 0.05; done'");
    stop(0);
    tool(0, {"invalidate-latest-snapshot"});
    EXPECT_THAT(tool(0, {"invalidate-latest-snapshot"}, 255), HasSubstr("has been deleted up to"));
    start(0, flags);
    EXPECT_EQ(run({"tern", "kv", "get", "0", "--endpoints", kAlone}), value + "\n");
}

TEST_F(OperatorSlips, AnUnreadableKeyDoesNotDelayARevocation) {
    issue("alpha", "member:0");
    issue("web", "client");
    shell("cp -a certs/alpha certs/web .");
    start(0, {"--members", kAlone, "--service", "counter", "--certs", scratch_.path() + "/alpha"});
    Words call{"tern",        "counter", "add",     "1",
               "--endpoints", kAlone,    "--certs", scratch_.path() + "/web"};
    EXPECT_EQ(run(call), "1\n");
    shell("chmod 640 alpha/key.pem");
    await_log(0, "chmod 600");
    certs({"revoke", "web"});
    shell("cp certs/peers alpha/peers && rm alpha/ca.pem");
    await_log(0, "ca.pem is missing");  // The peers file is read in the same pass.
    call.insert(call.end(), {"--timeout", "2"});
    EXPECT_NE(spawn(call)->wait(support::kPatienceNs), 0);
}

TEST_F(OperatorSlips, StoppingTheNodeStopsItsSeparateServiceCleanly) {
    start(0, {"--members", kAlone});
    await_log(0, "to attach");
    const auto service = spawn_on(0, {"tern", "service", "counter", "-Dtern.node.data=" + data(0)});
    EXPECT_EQ(add(1, kAlone), "1\n");
    members_.at(0)->terminate();
    EXPECT_THAT(expect_exit(*members_.at(0), 0), Not(HasSubstr("ERROR")));
    EXPECT_THAT(expect_exit(*service, 0), Not(HasSubstr("ERROR")));
}

TEST_F(OperatorSlips, ASeparateArchiveDoesNotWaitForANameThatItsDriverKnows) {
    const std::string directory = "-Daeron.dir=" + driver_directory(0);
    const auto driver =
        spawn_on(0, {"tern", "driver", directory, "-Daeron.name.resolver.supplier=csv_table",
                     "-Daeron.name.resolver.init.args=store.invalid,127.0.0.1,127.0.0.1"});
    run({"tern", "health", driver_directory(0), "--wait"});
    const auto archive =
        spawn_on(0, {"tern", "archive", "--no-driver", directory, "-Daeron.archive.dir=" + data(0),
                     "-Dtern.host.resolve.timeout=1h",
                     "-Daeron.archive.control.channel=aeron:udp?endpoint=store.invalid:8010",
                     "-Daeron.archive.replication.channel=aeron:udp?endpoint=store.invalid:0"});
    await_line(*archive, "is running");
    archive->terminate();
    expect_exit(*archive, 0);
}

}  // namespace
}  // namespace tern::operator_slips
