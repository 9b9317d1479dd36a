// An election in which the members are split between a leader and a later candidate.

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim::split_election {
namespace {

cluster::ConsensusModuleStatus status_of(const StagedMember* member) {
    return member->node->node()->module()->status();
}

/// In a five-member cluster, one member is down. Two support the winner of an election, and the
/// other two have voted in a later term.
TEST(ASplitElection, EndsAlthoughNeitherSideHasAQuorum) {
    expect_to_depend_on(Fault::outvoted_leader_stays, [](sim::Run& run) {
        ServingCluster cluster(run, {.members = 5});
        cluster.await_all_active();
        for (auto& client : cluster.clients()) client->set_quiet(true);
        cluster.pass(kNanosPerSecond);
        auto& down = cluster.await_leader();
        cluster.lose(down, true);
        std::vector<StagedMember*> rest;
        for (auto& member : cluster.members()) {
            if (&member != &down) rest.push_back(&member);
        }
        const auto has_won = [](auto* one) { return status_of(one).role == cluster::Role::leader; };
        while (std::ranges::none_of(rest, has_won)) run.pass(1'000);
        std::ranges::stable_partition(rest, has_won);
        auto* winner = rest[0];
        auto* follower = rest[1];

        // The other two hear the follower's canvass, but their ballot reaches neither it nor the
        // winner.
        auto& network = run.world().network();
        winner->node->process()->pause();
        for (const auto* other : {rest[2], rest[3]}) {
            network.block(winner->host->index(), other->host->index());
            network.block(other->host->index(), winner->host->index());
            network.block(other->host->index(), follower->host->index());
        }
        run.await("a vote in a later term", kStoryPatienceNs, [&] {
            return std::ranges::any_of(std::span(rest).last(2), [](auto* one) {
                return status_of(one).role == cluster::Role::candidate;
            });
        });
        cluster.pass(kNanosPerSecond);
        winner->node->process()->resume();
        cluster.pass(kNanosPerSecond);
        network.heal();
        for (auto& client : cluster.clients()) client->set_quiet(false);
        cluster.serve_again("by four members");
    });
}

}  // namespace
}  // namespace tern::sim::split_election
