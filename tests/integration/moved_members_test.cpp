// Members that change their addresses or lose their hosts, with real processes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/counter_hosts.hpp"

namespace tern::moved_members {
namespace {

class MovedMembers : public support::CounterHosts {};

TEST_F(MovedMembers, OneAndThenAllKeepTheirDataAtLevel1) {
    start_three();
    EXPECT_EQ(add(1), "1\n");
    tool(0, {"raise-level"});
    stop(2);
    tool(0, {"move-member", "2=10.77.0.4:9000"});
    shell("mv 2 3 && sed -i s/10.77.0.3/10.77.0.4/ 3/data/member.conf");
    start(3, {});
    await_health(3);
    stop(0);
    EXPECT_EQ(add(1), "2\n");

    stop_all();
    const std::string list = "10.77.0.1:9500,10.77.0.2:9500,10.77.0.4:9500";
    shell(fmt::format("sed -i 's/^members=.*/members={}/' */data/member.conf", list));
    for (const int host : {0, 1, 3}) start(host, {});
    EXPECT_EQ(add(1, list), "3\n");
    for (const int host : {0, 1, 3}) await_health(host);
}

TEST_F(MovedMembers, ADeadHostOfADefaultClusterIsReplacedByOneCommand) {
    start_three();
    EXPECT_EQ(add(1), "1\n");
    members_.erase(2);
    const std::string list = "0=10.77.0.1:9000,1=10.77.0.2:9000,3=10.77.0.4:9000";
    start_counter(3, list);
    tool(0, {"replace-member", "2", "3=10.77.0.4:9000"});

    // The new list in the start command must not keep a member from repairing itself.
    stop(1);
    shell("shred -xn1 1/data/cluster/tern-state.dat 1/data/cluster/tern-spare.dat");
    start_counter(1, list);
    await_log(1, ": ready");
    await_health(1);

    start(2, {});
    await_log(2, "has been removed");
    stop(0);
    EXPECT_EQ(add(1), "2\n");
}

TEST_F(MovedMembers, TwoThatExchangeTheirAddressesRejoin) {
    const auto start_named = [&](int id, int host) {
        platform::posix::ProcessOptions options;
        options.arguments = {"unshare",
                             "--mount",
                             "sh",
                             "-c",
                             R"(mount --bind "$0" /etc/hosts && exec "$@")",
                             path("hosts"),
                             TERN_BINARY,
                             "node",
                             "--data",
                             data(id),
                             "--id",
                             std::to_string(id),
                             "--members",
                             "m0:9000,m1:9000,m2:9000",
                             "--trusted-network",
                             "-Dtern.cluster.join=false",
                             "--service",
                             "counter"};
        options.output = platform::posix::Output::pipe;
        network_->on_host(
            host, [&] { members_[id] = std::make_unique<platform::posix::Process>(options); });
    };
    write_secret("hosts", "10.77.0.1 m0\n10.77.0.2 m1\n10.77.0.3 m2\n");
    for (const int id : {0, 1, 2}) start_named(id, id);
    (void)leader();
    for (const int id : {1, 2}) stop(id);
    write_secret("hosts", "10.77.0.1 m0\n10.77.0.3 m1\n10.77.0.2 m2\n");
    for (const int id : {1, 2}) start_named(id, 3 - id);
    for (const int id : {1, 2}) await_log(id, ": ready");
    await_health(0);
}

}  // namespace
}  // namespace tern::moved_members
