// Three members on hosts of their own, some of whom cannot hear others: the majority goes on, who
// led alone stands down and comes back, nothing that was answered is lost, and all end up with one
// state.

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "tern/base/duration.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tests/support/cluster_rig.hpp"
#include "tests/support/private_network.hpp"

namespace tern::support {
namespace {

class ClusterPartition : public ::testing::Test {
  protected:
    void SetUp() override {
        if (const std::string reason = PrivateNetwork::why_not(); !reason.empty()) {
            GTEST_SKIP() << "this machine permits no network namespaces: " << reason;
        }
        network_.emplace(ClusterRig::kMembers);
        rig_.emplace(1 * kNanosPerSecond, &*network_);
    }

    void start() {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_->start(id);
        leader_ = rig_->await_all_in_office();
        rig_->user().open();
        rig_->count(500);
    }
    [[nodiscard]] std::int32_t follower(std::int32_t which) const {
        return (leader_ + 1 + which) % ClusterRig::kMembers;
    }
    void expect_recovery() {
        network_->heal();
        rig_->await_all_in_office();
        rig_->count(500);
        rig_->expect_same_snapshots();
        EXPECT_EQ(rig_->user().lost_sessions(), "");
    }

    std::optional<PrivateNetwork> network_;
    std::optional<ClusterRig> rig_;
    std::int32_t leader_ = -1;
};

TEST_F(ClusterPartition, a_leader_that_is_alone_is_replaced) {
    start();
    // The client hears everybody.
    network_->cut(leader_, follower(0));
    network_->cut(leader_, follower(1));
    rig_->await_leader_after(leader_);
    rig_->count(1'000);
    expect_recovery();
}

TEST_F(ClusterPartition, a_killed_leader_is_replaced_on_the_report_of_its_host) {
    rig_->set("aeron.cluster.leader.heartbeat.timeout", "3600s");
    rig_->set("aeron.cluster.startup.canvass.timeout", "7200s");
    start();
    rig_->kill(leader_);
    const std::int32_t successor = rig_->await_leader_after(leader_);
    rig_->await_output(successor, "is closed, so this member starts an election");
    rig_->count(1'000);
    EXPECT_EQ(rig_->user().lost_sessions(), "");
}

TEST_F(ClusterPartition, a_stopped_leader_is_replaced_while_a_follower_joins_it) {
    rig_->set("aeron.cluster.leader.heartbeat.timeout", "3600s");
    rig_->set("aeron.cluster.startup.canvass.timeout", "7200s");
    start();
    rig_->terminate(follower(0));
    rig_->count(1'000);
    network_->run_on_host(follower(0),  // These are the ports of the log and the catchup.
                          fmt::format("nft 'table ip late {{ chain in {{ type filter hook input "
                                      "priority 0; ip saddr {} udp dport 9004-9005 drop; }}; }}'",
                                      PrivateNetwork::address(leader_)));
    rig_->start(follower(0));
    const auto state = fmt::format(
        "election {},", static_cast<int>(cluster::ElectionState::follower_catchup_await));
    rig_->await("the follower to request a catchup",
                [&] { return rig_->describe().contains(state); });
    rig_->terminate(leader_);
    rig_->await_leader_after(leader_);
    rig_->await_output(follower(0), "so this member stops joining it");
    rig_->count(1'000);
    EXPECT_EQ(rig_->user().lost_sessions(), "");
}

TEST_F(ClusterPartition, a_leader_that_nobody_hears_is_replaced) {
    start();
    network_->drop(PrivateNetwork::address(leader_), follower(0));
    network_->drop(PrivateNetwork::address(leader_), follower(1));
    rig_->await_leader_after(leader_);
    rig_->count(1'000);
    expect_recovery();
}

TEST_F(ClusterPartition, a_leader_that_hears_nobody_is_replaced) {
    start();
    network_->drop(PrivateNetwork::address(follower(0)), leader_);
    network_->drop(PrivateNetwork::address(follower(1)), leader_);
    rig_->await_leader_after(leader_);
    rig_->count(1'000);
    expect_recovery();
}

TEST_F(ClusterPartition, a_leader_whose_log_does_not_reach_its_only_follower_is_replaced) {
    start();
    network_->cut(leader_, follower(0));
    network_->run_on_host(follower(1),
                          fmt::format("nft 'table ip mtu {{ chain in {{ type filter hook input "
                                      "priority 0; ip saddr {} ip length > 400 drop; }}; }}'",
                                      PrivateNetwork::address(leader_)));
    rig_->await_leader_after(leader_);
    rig_->count(1'000);
    network_->run_on_host(follower(1), "nft delete table ip mtu");
    expect_recovery();
}

TEST_F(ClusterPartition, a_client_in_the_smaller_half_waits_for_the_others) {
    start();
    for (const std::int32_t other : {follower(0), follower(1)}) {
        network_->cut(leader_, other);
        network_->drop(PrivateNetwork::own_address(), other);
    }
    rig_->await_leader_after(leader_);
    expect_recovery();
}

TEST_F(ClusterPartition, a_follower_that_is_alone_holds_up_nobody) {
    start();
    network_->cut(follower(0), follower(1));
    network_->cut(follower(0), leader_);
    rig_->count(10'000);
    EXPECT_EQ(rig_->leader(), leader_);
    expect_recovery();
}

TEST_F(ClusterPartition, a_log_over_multicast_reaches_all) {
    rig_->set("aeron.cluster.log.channel",
              "aeron:udp?endpoint=224.20.30.39:20456|interface=10.77.0.0/24|term-length=1m");
    start();
    rig_->count(10'000);
    network_->cut(leader_, follower(0));
    network_->cut(leader_, follower(1));
    rig_->await_leader_after(leader_);
    rig_->count(1'000);
    expect_recovery();
}

TEST_F(ClusterPartition, two_members_that_found_a_cluster_at_once_serve_without_the_third) {
    rig_->set("tern.cluster.founding.needs.all", "true");
    // Member 0 counts member 1 as present for this long after the link is cut.
    rig_->set("aeron.cluster.leader.heartbeat.timeout", "5s");
    rig_->set("aeron.cluster.startup.canvass.timeout", "10s");
    const auto bootstrap = [&](std::int32_t id) {
        const auto directory = rig_->member(id).files.cluster_directory();
        expect_exit(*start_tern({"cluster-tool", directory, "bootstrap"}), 0);
    };
    network_->cut(0, 2);
    for (const int id : {0, 1}) rig_->start(id);
    for (const int id : {0, 1}) rig_->await_output(id, "No reply from member 2.");
    network_->cut(0, 1);
    bootstrap(0);
    rig_->start(2);
    rig_->await_output(2, "No reply from member 0.");
    bootstrap(1);
    rig_->await("members 1 and 2", [&] { return rig_->is_in_office(1) && rig_->is_in_office(2); });
    rig_->terminate(2);
    network_->heal();
    rig_->await_all_in_office();
    rig_->await_output(0, "founded the cluster at the same time");
    rig_->user().open();
    rig_->count(100);
}

}  // namespace
}  // namespace tern::support
