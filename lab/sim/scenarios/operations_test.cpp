// Cluster-wide operations that a tool asks for on a follower's machine.

#include <gtest/gtest.h>

#include "lab/sim/actors/change_actor.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/consensus/lifecycle/termination_duty.hpp"

namespace tern::sim {
namespace {

using cluster::Operation;

std::string operate_on(sim::Run& run, StagedMember& member, const cluster::ControlRequest& request,
                       cluster::ChangeState expected = cluster::ChangeState::done) {
    ChangeActor tool(run, *member.host, member.node->layout(), request);
    tool.start();
    run.await("the tool to exit", kStoryPatienceNs, [&] { return !tool.is_running(); });
    if (tool.answer().state != expected) run.violation("the answer is: " + tool.answer().text);
    return tool.answer().text;
}

void await_stopped_cluster(sim::Run& run, MembersStage& cluster) {
    run.await("all members to exit", kStoryPatienceNs, [&] {
        return std::ranges::none_of(cluster.members(),
                                    [](auto& each) { return each.node->is_running(); });
    });
}

TEST(AFollowersTool, CanDoEveryOperation) {
    expect_to_work([](sim::Run& run) {
        Trio cluster(run, {.sync_level = 1, .has_data_defaults = true});
        auto& follower = *cluster.first;
        const auto committed = cluster.leader->node->commit_position();
        EXPECT_GE(std::stoll(operate_on(run, follower, {Operation::snapshot})), committed);
        operate_on(run, follower, {Operation::suspend});
        const auto suspended_at = cluster.leader->node->commit_position();
        operate_on(run, follower, {Operation::shutdown}, cluster::ChangeState::refused);
        cluster.pass(kNanosPerSecond);
        EXPECT_EQ(cluster.leader->node->commit_position(), suspended_at);
        operate_on(run, follower, {Operation::resume});
        cluster.serve_again("after the resume");
        EXPECT_TRUE(
            operate_on(run, follower, {Operation::raise_version, 9}, cluster::ChangeState::refused)
                .contains("Upgrade it first"));
        operate_on(run, follower, {Operation::transfer, cluster.second->id});
        EXPECT_EQ(&cluster.await_leader(), cluster.second);
        for (const auto stop : {Operation::shutdown, Operation::abort}) {
            cluster.await_all_active();
            operate_on(run, *cluster.follower(), {stop});
            await_stopped_cluster(run, cluster);
        }
        cluster.end();
    });
}

TEST(AFollowersTool, GetsItsShutdownFromTheNextLeader) {
    expect_to_depend_on(Fault::stop_not_awaited, [](sim::Run& run) {
        Trio cluster(run);
        for (const auto* follower : {cluster.first, cluster.second})
            run.world().network().block_port(cluster.leader->host->index(), follower->host->index(),
                                             kLogPort);
        operate_on(run, *cluster.first, {Operation::shutdown});
        await_stopped_cluster(run, cluster);
    });
}

TEST(AMemberThatHasVotedInALaterTerm, StopsWithItsCluster) {
    expect_to_work([](sim::Run& run) {
        Trio cluster(run);
        cluster.stop(*cluster.second);
        with_storage(*cluster.second, [&](platform::Storage& storage) {
            cluster::NodeStateFile(storage, cluster.second->node->layout().cluster_directory())
                .propose_max(9, 0, 0);
            return true;
        });
        operate_on(run, *cluster.first, {Operation::shutdown});
        cluster.second->node->start();
        await_stopped_cluster(run, cluster);
        EXPECT_TRUE(has_line(cluster.second->node->findings(), cluster::kStrandedText));
        cluster.end();
    });
}

}  // namespace
}  // namespace tern::sim
