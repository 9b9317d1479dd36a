// Members whose machines fail them in part, with real processes and default settings.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>

#include "tern/node/embedded_client.hpp"
#include "tests/support/counter_hosts.hpp"
#include "tests/support/small_disk.hpp"

namespace tern::impaired_members {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

class ImpairedMembers : public support::CounterHosts {
  protected:
    std::string failed_health(int host) const {
        return run_on(host, {"tern", "health", data(host)}, 1);
    }
};

TEST_F(ImpairedMembers, ALeaderBehindAFirewallHandsOverAndIsNamedEverywhere) {
    start_three();
    const int blocked = leader();
    shell(
        "nft 'add table ip t; add chain ip t c { type filter hook input priority 0; }; add rule ip "
        "t c udp dport 9000 drop'",
        blocked);
    EXPECT_EQ(add(1), "1\n");
    EXPECT_THAT(failed_health(blocked), HasSubstr("check the firewall"));
    EXPECT_THAT(ask({"status", "--timeout", "20"}, {}),
                HasSubstr("ingress port cannot be reached"));
    EXPECT_THAT(run({"tern", "metrics", "--once", data(blocked)}),
                ContainsRegex("aeron_cluster_impairments[^\n]* 8\n"));
    shell("nft delete table ip t", blocked);
    await_health(blocked);
}

TEST_F(ImpairedMembers, AFullDiskRefusesCommandsWithTheReasonUntilThereIsRoom) {
    const support::SmallDisk disk(platform_, path("0"), 400);
    if (!disk.is_there()) GTEST_SKIP() << disk.why_not();
    start_counter(0, "10.77.0.1:9000");
    EXPECT_EQ(add(1), "1\n");
    shell("fallocate -l 300M 0/filler");
    await_log(0, "refuses commands");
    EXPECT_THAT(ask({"counter", "add", "100", "--timeout", "3"}, {}, 1),
                HasSubstr("more free space"));
    EXPECT_THAT(ask({"status"}, {}, 1), AllOf(HasSubstr("not serving"), HasSubstr("almost full")));
    stop(0);
    start(0, {});
    await_log(0, "bytes of free space");
    EXPECT_THAT(failed_health(0), HasSubstr("almost full"));
    shell("rm 0/filler");
    EXPECT_EQ(add(1), "2\n");
    stop(0);
}

TEST_F(ImpairedMembers, AConnectedClientLearnsOfAFullDiskAndCarriesOnAfterwards) {
    const support::SmallDisk disk(platform_, path("0"), 400);
    if (!disk.is_there()) GTEST_SKIP() << disk.why_not();
    start(0, {"--members", "10.77.0.1:9000", "-Daeron.cluster.leader.heartbeat.timeout=500ms"},
          {"example_visitors_member"});
    await_log(0, ": ready");
    cluster::ClusterClientContext context;
    context.ingress_endpoints = "10.77.0.1:9000";
    const auto client = node::exactly_once_client(context, {.timeout_ns = 6 * kNanosPerSecond});
    EXPECT_THAT(client->call("Ada"), HasSubstr("visitor 1"));
    shell("fallocate -l 300M 0/filler");
    await_log(0, "refuses commands");
    EXPECT_THAT([&] { client->call("Bob"); },
                ::testing::ThrowsMessage<Error>(HasSubstr("more free space")));
    shell("rm 0/filler");
    await_log(0, "accepts commands again");
    EXPECT_THAT(client->call("Eve"), HasSubstr("visitor 2"));
    client->close();
    stop(0);
}

TEST_F(ImpairedMembers, ABackupIsUnhealthyUntilItCanCopy) {
    const auto backup =
        spawn_on(3, {"tern", "backup", "-Daeron.cluster.consensus.endpoints=10.77.0.1:9001",
                     "-Daeron.cluster.consensus.channel=aeron:udp?endpoint=10.77.0.4:9001",
                     "-Daeron.cluster.backup.catchup.endpoint=10.77.0.4:0",
                     "-Daeron.archive.control.channel=aeron:udp?endpoint=10.77.0.4:8010",
                     "-Daeron.archive.replication.channel=aeron:udp?endpoint=10.77.0.4:0",
                     "-Daeron.dir=" + path("driver"), "-Daeron.archive.dir=" + path("archive"),
                     "-Daeron.cluster.dir=" + path("cluster")});
    const Words health{"tern", "health", path("cluster")};
    const auto deadline_ns = platform_.clock.nano_time() + support::kPatienceNs;
    while (!spawn(health)->read_all(support::kPatienceNs).contains("is not advancing")) {
        ASSERT_LT(platform_.clock.nano_time(), deadline_ns);
        ASSERT_FALSE(backup->wait(kNanosPerSecond / 2));
    }
    run_on(3, health, 1);
    start_counter(0, "10.77.0.1:9000");
    support::await_line(*backup, "up to date");
    run_on(3, health, 0);
}

TEST_F(ImpairedMembers, AMemberRestartsItselfAfterALongPauseUnlessItIsToldToStop) {
    const Words impatient{"-Daeron.client.liveness.timeout=2s", "-Daeron.driver.timeout=2000"};
    for (const int host : {0, 1, 2}) {
        auto flags = impatient;
        flags.emplace_back(host == 0 ? "-Dtern.node.threading=single"
                                     : "-Dtern.node.threading=shared");
        start_counter(host, kMembers, flags);
    }
    (void)leader();
    EXPECT_EQ(add(1), "1\n");
    for (const int host : {0, 1, 2}) members_[host]->signal(SIGSTOP);
    ask({"counter", "read", "--timeout", "4"}, {}, 1);
    members_[2]->terminate();
    for (const int host : {0, 1, 2}) members_[host]->signal(SIGCONT);
    for (const int host : {0, 1}) await_log(host, "restarting the node");
    EXPECT_TRUE(members_[2]->wait(support::kPatienceNs));
    EXPECT_EQ(add(1), "2\n");
}

TEST_F(ImpairedMembers, ADeletedDirectoryIsRebuiltWithoutASupervisor) {
    start_three();
    EXPECT_EQ(add(1), "1\n");
    shell("mv 1/data gone && rm -r gone");
    await_log(1, "restarting the node");
    await_log(1, ": ready");
    stop(1);
    start(1, {});
    await_health(1);
    stop(0);
    EXPECT_EQ(add(1), "2\n");
}

}  // namespace
}  // namespace tern::impaired_members
