// Members as real processes: a cluster keeps serving, or stops completely, when one member lags,
// when a link drops large datagrams, and when its only member restarts.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <string>

#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/control_toggle.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tests/support/cluster_rig.hpp"
#include "tests/support/free_endpoint.hpp"

namespace tern::support {
namespace {

std::int32_t start_serving(ClusterRig& rig) {
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig.start(id);
    rig.await_all_in_office();
    rig.user().open();
    rig.count(100);
    return rig.await_all_in_office();
}

TEST(ClusterLiveness, AFollowerThatIsOneSnapshotBehindShutsDown) {
    namespace type = memory::counter_type;
    ClusterRig rig(5 * kNanosPerSecond);
    const auto leader_id = start_serving(rig);
    const auto& leader = rig.member(leader_id).files;
    const auto lagging_id = (leader_id + 1) % ClusterRig::kMembers;
    rig.signal(lagging_id, SIGSTOP);
    leader.toggle(static_cast<std::int64_t>(cluster::ControlToggle::snapshot));
    rig.await("the first snapshot", [&] {
        return leader.counter(type::kClusterControlToggle) ==
               static_cast<std::int64_t>(cluster::ControlToggle::neutral);
    });
    rig.begin_shutdown(leader_id);
    rig.await("the last snapshot",
              [&] { return leader.counter(type::kClusterSnapshotCount) == 2; });
    rig.signal(lagging_id, SIGCONT);
    rig.expect_shutdown();
}

TEST(ClusterLiveness, ALeaderWhoseLargeDatagramsAreDroppedIsReplaced) {
    if (const std::string reason = PrivateNetwork::why_not(); !reason.empty()) {
        GTEST_SKIP() << "this machine permits no network namespaces: " << reason;
    }
    const PrivateNetwork network(ClusterRig::kMembers);
    ClusterRig rig(1 * kNanosPerSecond, &network);
    const auto leader_id = start_serving(rig);
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        if (id == leader_id) continue;
        network.run_on_host(id,
                            fmt::format("nft 'table ip mtu {{ chain in {{ type filter hook input "
                                        "priority 0; ip saddr {} ip length > 400 drop; }}; }}'",
                                        PrivateNetwork::address(leader_id)));
    }
    rig.await_leader_after(leader_id);
    rig.count(1'000);
}

TEST(ClusterLiveness, AMemberFetchesAMissedTermOverArchiveResponseEndpoints) {
    ClusterRig rig(1 * kNanosPerSecond);
    std::string members;
    for (const auto& member : cluster::parse_cluster_members(rig.member(0).members)) {
        members += fmt::format("{},{},{}|", member.id, member.endpoints.mandatory(),
                               free_endpoint(rig.platform()));
    }
    rig.set("aeron.cluster.members", members);
    const auto former_id = start_serving(rig);
    rig.terminate(former_id);
    rig.await_leader_after(former_id);
    rig.count(100);
    rig.delete_directories(former_id);
    rig.start(former_id);
    rig.await_all_in_office();
    rig.expect_same_snapshots();
}

TEST(ClusterLiveness, AMemberOfSeveralSaysAtStartupThatItDoesNotSync) {
    const auto platform = platform::posix::make_platform();
    for (const std::string level : {"0", "1"}) {
        const ScratchDirectory scratch(platform);
        const ClusterRig rig(1 * kNanosPerSecond);
        MemberFiles member(platform, scratch.path(), 0, rig.member(0).members);
        member.set("aeron.archive.file.sync.level", level);
        member.set("aeron.archive.catalog.file.sync.level", level);
        auto arguments = as_defines(member.settings());
        arguments.insert(arguments.begin(), {"node", "--service", "counter"});
        const auto node = start_tern(arguments);
        member.await_counter(cluster::kRecoveryStageTypeId, 1);
        node->terminate();
        EXPECT_EQ(expect_exit(*node, 0).contains("does not sync its log"), level == "0");
    }
}

TEST(ClusterLiveness, ASessionSurvivesTheRestartOfTheOnlyMember) {
    const auto platform = platform::posix::make_platform();
    const ScratchDirectory scratch(platform);
    const MemberFiles member(platform, scratch.path());
    auto arguments = as_defines(member.settings());
    arguments.insert(arguments.begin(), {"node", "--service", "counter"});
    ClusterUser user(platform, scratch.path() + "/user", "0=" + member.ingress_endpoint());
    const auto idle = platform::make_idle_strategy("backoff");
    for (int run = 0; run < 2; ++run) {
        const auto node = start_tern(arguments);
        await_line(*node, "LEADER in leadership term");
        if (run == 0) user.open();
        const auto deadline_ns = platform.clock.nano_time() + kPatienceNs;
        for (const auto wanted = user.answers() + 100; user.answers() < wanted;) {
            ASSERT_LT(platform.clock.nano_time(), deadline_ns) << user.describe();
            idle->idle(user.do_work());
        }
        EXPECT_EQ(user.lost_sessions(), "");
        node->terminate();
        expect_exit(*node, 0);
    }
}

}  // namespace
}  // namespace tern::support
