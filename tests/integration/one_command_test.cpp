// Members that are started with --data, as real processes on hosts of a private network.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/member_hosts.hpp"

namespace tern::integration {
namespace {

using support::await_line;
using support::expect_exit;
using ::testing::AllOf;
using ::testing::HasSubstr;

class OneCommand : public support::MemberHosts {
  protected:
    static constexpr int kHosts = 3;
    static constexpr const char* kList = "10.77.0.1:9000,10.77.0.2:9000,10.77.0.3:9000";

    OneCommand() : MemberHosts(kHosts) {}

    static std::string add(int number) {
        return run({"tern", "counter", "add", std::to_string(number), "--endpoints", kList});
    }

    /// Stateless: both ports of every datagram from another member must be in the range.
    void raise_firewalls() const {
        for (int host = 0; host < kHosts; ++host) {
            network_->run_on_host(host, R"(nft -f - <<EOF
                table inet firewall {
                    counter refused {}
                    chain input {
                        type filter hook input priority 0; policy drop;
                        ip saddr 10.77.0.254 accept
                        udp sport 9000-9029 udp dport 9000-9029 accept
                        meta l4proto udp counter name refused
                    }
                }
EOF)");
        }
    }
    void expect_nothing_refused() const {
        for (int host = 0; host < kHosts; ++host) {
            EXPECT_NO_THROW(network_->run_on_host(
                host, "nft list counter inet firewall refused | grep 'packets 0 '"));
        }
    }
};

TEST_F(OneCommand, MembersFailOverCatchUpAndRejoinWithinTheirPortRange) {
    raise_firewalls();
    const Words flags{"--members", kList, "--service", "counter"};
    for (int host = 0; host < kHosts; ++host) start(host, flags);
    EXPECT_EQ(add(1), "1\n");
    run({"tern", "cluster-tool", data(leader()), "snapshot"});

    // The leader crashes and misses two terms, so it replicates one and catches up in the other.
    const int crashed = leader();
    members_.erase(crashed);
    EXPECT_EQ(add(2), "3\n");
    const int restarted = leader();
    stop(restarted);
    start(restarted, {});
    EXPECT_EQ(add(4), "7\n");
    start(crashed, {});
    await_log(crashed, "FOLLOWER in leadership term");

    const int wiped = (leader() + 1) % kHosts;
    stop(wiped);
    platform_.storage.remove_all(data(wiped));
    start(wiped, flags);
    await_log(wiped, "snapshot");
    await_log(wiped, "is a voter");

    stop(leader());  // Now the quorum needs the member that was wiped.
    EXPECT_EQ(add(8), "15\n");
    stop_all();
    expect_nothing_refused();
}

TEST_F(OneCommand, ToolsFindAMemberByItsDirectoryWhichAloneRestartsIt) {
    start(0, {"--members", "localhost:9000", "--service", "kv"});
    await_health(0);
    EXPECT_EQ(run_on(0, {"tern", "kv", "put", "colour", "green"}), "done\n");
    EXPECT_THAT(run({"tern", "health", data(0) + "/"}),
                AllOf(HasSubstr(data(0) + "/cluster"), HasSubstr(data(0) + "/archive"),
                      HasSubstr(driver_directory(0))));
    EXPECT_THAT(run({"tern", "errors", data(0)}),
                AllOf(HasSubstr("CONSENSUS_MODULE"), HasSubstr("ARCHIVE"), HasSubstr("DRIVER")));
    EXPECT_THAT(run({"tern", "metrics", "--once", data(0)}),
                AllOf(HasSubstr("aeron_cluster_"), HasSubstr("aeron_archive_")));
    EXPECT_THAT(run({"tern", "stat", data(0)}), HasSubstr("Cluster node role"));
    run({"tern", "cluster-tool", data(0), "shutdown", "--wait"});
    expect_exit(*members_.at(0), 0);
    EXPECT_TRUE(platform_.storage.exists(data(0) + "/archive/archive.catalog.checksums"));
    EXPECT_FALSE(platform_.storage.exists(driver_directory(0)));
    EXPECT_THAT(run({"tern", "errors", data(0)}), HasSubstr("CONSENSUS_MODULE"));

    start(0, {});
    EXPECT_EQ(run_on(0, {"tern", "kv", "get", "colour"}), "green\n");
    stop_all();
}

TEST_F(OneCommand, MistakesAtTheFirstStartCreateNothing) {
    const auto refusal = [&](const Words& flags, int exit_code) {
        start(0, flags);
        std::string output = expect_exit(*members_.at(0), exit_code);
        EXPECT_FALSE(platform_.storage.exists(data(0))) << output;
        return output;
    };
    EXPECT_THAT(refusal({"--members", kList, "--id", "3"}, 2), HasSubstr("no member with id 3"));
    EXPECT_THAT(refusal({"--members", kList, "--id", "1"}, 1),
                HasSubstr("10.77.0.2 is not an address of this machine"));
    EXPECT_THAT(refusal({"--members", "10.77.0.2:9000,10.77.0.3:9000"}, 2), HasSubstr("use --id"));
    EXPECT_THAT(refusal({"--members", "127.0.0.1:9000,10.77.0.2:9000"}, 1),
                HasSubstr("loopback address"));
    EXPECT_THAT(refusal({"--members", ""}, 2), HasSubstr("--members needs a value"));
    EXPECT_THAT(refusal({"--members", kList, "-Daeron.cluster.member.id=1"}, 2),
                HasSubstr("use --id and --members"));
    EXPECT_THAT(refusal({"--members", kList, "-Dtern.node.member=x"}, 2),
                HasSubstr("is not a setting"));
    EXPECT_THAT(run_on(0, {"tern", "node", "--members", kList}, 2), HasSubstr("add --data"));
}

TEST_F(OneCommand, MembersWithDifferentListsFoundNothingUntilOneIsCorrected) {
    const Words flags{"--members", kList, "--service", "counter"};
    start(0, flags);
    start(1, flags);
    start(2, {"--members", fmt::format("{},10.77.0.4:9000", kList), "--service", "counter"});
    await_log(0, "member 2 was started with another member list");
    await_log(2, "was started with another member list");
    stop(2);
    start(2, flags);
    EXPECT_THAT(add(5), HasSubstr("5"));
    stop_all();
}

TEST_F(OneCommand, ADirectoryRefusesOtherFlagsOnceItsMemberRunsOrHasALog) {
    const std::string pair = "10.77.0.1:9000,10.77.0.2:9000";
    start(0, {"--members", kList});
    await_log(0, "node started");
    const auto refusal = [&](int host, Words flags, int exit_code) {
        const std::string before = member_file(0);
        flags.insert(flags.begin(), {"tern", "node", "--data", data(0)});
        std::string output = run_on(host, flags, exit_code);
        EXPECT_EQ(member_file(0), before);
        return output;
    };
    EXPECT_THAT(refusal(0, {"--members", pair}, 2), HasSubstr(kList));
    stop(0);

    // It never joined a cluster, so its flags can still be corrected.
    for (const int host : {0, 1}) start(host, {"--members", pair, "--service", "counter"});
    EXPECT_EQ(add(1), "1\n");
    stop_all();
    EXPECT_THAT(refusal(0, {"--members", kList}, 2), HasSubstr("with the members " + pair));
    EXPECT_THAT(refusal(1, {"--id", "1"}, 2), HasSubstr("holds the data of member 0"));
    EXPECT_THAT(refusal(1, {"--members", pair}, 1), HasSubstr("holds the data of member 0"));
    EXPECT_THAT(refusal(0, {"--service", "kv"}, 2), HasSubstr("--service counter"));
    EXPECT_THAT(run_on(0, {"example_visitors_member", "--data", data(0)}, 2),
                HasSubstr("--service counter"));
    EXPECT_THAT(run_on(0, {"tern", "node", "--data", data(0) + "/cluster"}, 2),
                HasSubstr("is not a data directory"));

    // Without the file, one member's data must not become a cluster of its own.
    platform_.storage.remove(data(0) + "/member.conf");
    EXPECT_THAT(run_on(0, {"tern", "node", "--data", data(0)}, 2),
                HasSubstr("once with --members"));
    start(0, {"--members", pair, "--service", "counter"});
    start(1, {});
    EXPECT_EQ(add(1), "2\n");
    stop_all();
}

TEST_F(OneCommand, AProgramIsAWholeMemberAndItsClientNeedsNoDriver) {
    const Words program{"example_visitors_member"};
    const auto visit = [](const std::string& name) {
        return run({"example_visitors_client", kList, name});
    };
    raise_firewalls();
    for (int host = 0; host < kHosts; ++host) {
        start(host, {fmt::format("--members={}", kList)}, program);
    }
    const int first = leader();
    EXPECT_EQ(visit("Ada"), "Hello Ada, you are visitor 1\n");
    run({"tern", "cluster-tool", data(first), "snapshot"});
    stop(first);
    static_cast<void>(leader());
    EXPECT_EQ(visit("Grace"), "Hello Grace, you are visitor 2\n");
    EXPECT_THAT(run_on(first, {"tern", "node", "--data", data(first)}, 2),
                HasSubstr("start that program"));

    constexpr std::int64_t kInFirstPayload = 40;
    platform_.storage.open(data(first) + "/archive/1-0.rec", platform::Access::read_write)
        ->write_at(kInFirstPayload, as_bytes(std::string_view("damage")));
    start(first, {}, program);
    await_log(first, "copying the snapshot");
    await_log(first, ": ready");

    // A missing file makes the member restart itself, with a new instance of the service.
    platform_.storage.remove(data(first) + "/cluster/node-state.dat");
    await_log(first, "restarting the node");
    await_log(first, "is a voter");
    stop(leader());
    static_cast<void>(leader());
    EXPECT_EQ(visit("Barbara"), "Hello Barbara, you are visitor 3\n");
    stop_all();
    expect_nothing_refused();
}

TEST_F(OneCommand, AServiceInItsOwnProcessFindsItsNodeByTheDataDirectory) {
    start(0, {"--members", "10.77.0.1:9000"});
    await_log(0, "waiting for 1 service container");
    const Child service = spawn_on(0, {"example_greeting_service", "--data", data(0) + "/"});
    await_health(0);
    EXPECT_EQ(run({"example_visitors_caller", "10.77.0.1:9000", "Ada"}),
              "Hello Ada, you are visitor 1\n");
    run({"tern", "cluster-tool", data(0), "shutdown", "--wait"});
    expect_exit(*service, 0);
    expect_exit(*members_.at(0), 0);
}

}  // namespace
}  // namespace tern::integration
