// Three members as processes, on real time: leaders and followers that die, stall, leave and come
// back, while a client counts on. Nothing that it was answered is lost, and all members end up with
// one state.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdint>
#include <string>

#include "tern/base/duration.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::support {
namespace {

constexpr std::int64_t kHeartbeatTimeoutNs = 1 * kNanosPerSecond;

class ClusterMembersOnTheMachine : public ::testing::Test {
  protected:
    void SetUp() override {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
        rig_.await_all_in_office();
        rig_.user().open();
        rig_.count(100);
    }

    void TearDown() override { EXPECT_EQ(rig_.user().lost_sessions(), ""); }

    ClusterRig rig_{kHeartbeatTimeoutNs};
};

TEST_F(ClusterMembersOnTheMachine, a_killed_leader_is_replaced_and_comes_back_as_a_follower) {
    const std::int32_t killed = rig_.await_all_in_office();
    rig_.kill(killed);
    rig_.await_leader_after(killed);
    rig_.count(1'000);
    rig_.start(killed);
    rig_.await_all_in_office();
    rig_.count(1'000);
    rig_.expect_same_snapshots();
}

TEST_F(ClusterMembersOnTheMachine, a_killed_follower_catches_up) {
    const std::int32_t killed = (rig_.await_all_in_office() + 1) % ClusterRig::kMembers;
    rig_.kill(killed);
    rig_.count(5'000);
    rig_.start(killed);
    rig_.await_all_in_office();
    rig_.count(1'000);
    rig_.expect_same_snapshots();
}

TEST(ClusterUnderLoad, a_follower_that_was_away_for_a_million_messages_catches_up) {
    ClusterRig rig(10 * kNanosPerSecond);
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig.start(id);
    const std::int32_t away = (rig.await_all_in_office() + 1) % ClusterRig::kMembers;
    rig.terminate(away);
    rig.user().open();
    rig.user().set_max_unanswered(1'000);
    for (int i = 0; i < 10; ++i) rig.count(100'000);
    rig.user().set_max_unanswered(16);
    rig.start(away);
    rig.await_all_in_office();
    rig.count(1'000);
    rig.expect_same_snapshots();
}

TEST_F(ClusterMembersOnTheMachine, a_leader_that_stalls_steps_down) {
    const std::int32_t stalled = rig_.await_all_in_office();
    const auto& clock = rig_.platform().clock;
    const std::int64_t until_ns = clock.nano_time() + 3 * kHeartbeatTimeoutNs;
    rig_.signal(stalled, SIGSTOP);
    rig_.await_leader_after(stalled);
    rig_.count(1'000);
    rig_.await("three heartbeat time-outs", [&] { return clock.nano_time() >= until_ns; });
    rig_.signal(stalled, SIGCONT);
    rig_.await_all_in_office();
    rig_.count(1'000);
    rig_.expect_same_snapshots();
}

TEST_F(ClusterMembersOnTheMachine,
       one_that_stalls_past_its_clients_patience_ends_and_starts_again) {
    const std::int32_t stalled = (rig_.await_all_in_office() + 1) % ClusterRig::kMembers;
    rig_.terminate(stalled);
    rig_.set("aeron.client.liveness.timeout", "5s");
    rig_.start(stalled);
    rig_.await_all_in_office();
    rig_.signal(stalled, SIGSTOP);
    rig_.pass(6 * kNanosPerSecond);
    rig_.signal_part(stalled, 0, SIGCONT);
    rig_.await_output(stalled, "restarting the node");
    EXPECT_THAT(rig_.warnings(stalled), ::testing::HasSubstr("service interval exceeded"));
    rig_.await_all_in_office();
    rig_.count(1'000);
    rig_.expect_same_snapshots();
}

TEST_F(ClusterMembersOnTheMachine, a_leader_that_is_told_to_end_hands_over) {
    const std::int32_t ended = rig_.await_all_in_office();
    const auto& clock = rig_.platform().clock;
    const std::int64_t before_ns = clock.nano_time();
    rig_.terminate(ended);
    rig_.await_leader_after(ended);
    rig_.count(1);
    fmt::print("from SIGTERM to the next leader's first answer: {} ms\n",
               (clock.nano_time() - before_ns) / kNanosPerMilli);
    rig_.start(ended);
    rig_.await_all_in_office();
    rig_.expect_same_snapshots();
}

TEST_F(ClusterMembersOnTheMachine, a_leader_that_is_restarted_at_once_ends_no_session) {
    const std::int32_t restarted = rig_.leader();
    rig_.terminate(restarted);
    rig_.start(restarted);
    rig_.count(100);
    rig_.await_all_in_office();
}

TEST_F(ClusterMembersOnTheMachine, a_shutdown_ends_all_and_all_start_again_with_the_same_state) {
    for (int i = 0; i < 2; ++i) {
        rig_.count(1'000);
        rig_.await_all_in_office();
        const std::string errors = rig_.error_logs();
        rig_.shut_down();
        EXPECT_EQ(rig_.error_logs(), errors) << "an orderly end leaves nothing in them";
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
        rig_.await_all_in_office();
        rig_.user().open();
    }
    rig_.count(100);
}

TEST(ClusterShutdownOnTheMachine, names_members_that_have_not_acknowledged) {
    ClusterRig rig(kHeartbeatTimeoutNs);
    rig.set("aeron.cluster.termination.timeout", "1s");
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig.start(id);
    const std::int32_t leader = rig.await_all_in_office();
    const std::int32_t killed = (leader + 1) % ClusterRig::kMembers;
    rig.kill(killed);
    const auto tool = start_tern(
        {"cluster-tool", rig.member(leader).files.cluster_directory(), "shutdown", "--wait", "60"});
    EXPECT_THAT(expect_exit(*tool, 1),
                ::testing::HasSubstr(fmt::format("member {} has not acknowledged", killed)));
}

TEST_F(ClusterMembersOnTheMachine, a_member_without_its_directories_gets_everything_again) {
    const std::int32_t lost = (rig_.await_all_in_office() + 1) % ClusterRig::kMembers;
    rig_.count(2'000);
    rig_.expect_same_snapshots();
    rig_.count(2'000);
    rig_.kill(lost);
    rig_.delete_directories(lost);
    rig_.start(lost);
    rig_.await_all_in_office();
    rig_.count(1'000);
    rig_.expect_same_snapshots();
    // With one of the others away, the cluster depends on it.
    rig_.kill((lost + 1) % ClusterRig::kMembers);
    rig_.count(1'000);
}

}  // namespace
}  // namespace tern::support
