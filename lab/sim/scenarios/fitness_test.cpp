// A leader that cannot do its job hands over, and one that can stays.

#include <gtest/gtest.h>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/scenarios/minority.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/impairments.hpp"

namespace tern::sim::fitness {
namespace {

namespace impairment = cluster::impairment;

std::int64_t term_of(const StagedMember& member) {
    return member.node->node()->module()->status().leadership_term_id;
}

void await_impairments(Trio& trio, StagedMember& member, cluster::Impairments expected) {
    trio.run.await("the impairments to be: " + cluster::describe_impairments(expected),
                   20 * kNanosPerSecond,
                   [&] { return trio.counter(member, cluster::kImpairmentsTypeId) == expected; });
}

void await_successor(Trio& trio, std::int64_t within_ns) {
    trio.run.await("another leader", within_ns, [&] {
        return trio.first->node->is_serving() || trio.second->node->is_serving();
    });
}

void expect_no_election(Trio& trio, std::int64_t duration_ns) {
    const auto term = term_of(*trio.leader);
    trio.pass(duration_ns);
    if (!trio.leader->node->is_serving() || term_of(*trio.leader) != term)
        trio.run.violation("there was an election");
}

template <LastingFault kFault, cluster::Impairments kNamed>
void yield_and_recover(sim::Run& run) {
    Trio trio(run, with_default_timeouts());
    trio.pass(2 * kNanosPerSecond);
    inflict(run, trio, *trio.leader, kFault);
    expect_prompt_service(run, trio);
    await_impairments(trio, *trio.leader, kNamed);
    await_successor(trio, 5 * kNanosPerSecond);
    heal_lasting_faults(run, trio);
    await_impairments(trio, *trio.leader, 0);
    trio.end();
}

TEST(AnImpairedLeader, YieldsIfClientsCannotReachIt) {
    expect_to_depend_on(Fault::impaired_leader_stays,
                        yield_and_recover<LastingFault::ingress_blocked, impairment::kUnreachable>);
}

TEST(AnImpairedLeader, YieldsIfItsSharedMemoryIsFull) {
    expect_to_work(yield_and_recover<LastingFault::full_shared_memory, impairment::kNoSharedMemory>,
                   1);
}

TEST(AnImpairedLeader, StaysIfAllShareItsFault) {
    expect_to_depend_on(Fault::shared_fault_causes_elections, [](sim::Run& run) {
        bool is_failing = true;
        Trio trio(run, {.wrap_service = [&](std::int32_t, const auto& kv) {
                      return std::make_shared<HookedService>(
                          kv, HookedService::Hooks{.before_snapshot = [&](cluster::Cluster&) {
                              if (is_failing) throw Error("cannot save");
                          }});
                  }});
        trio.snapshot(run);
        trio.request(*trio.leader, cluster::ControlToggle::snapshot);
        expect_no_election(trio, 3 * kNanosPerSecond);
        for (auto& member : trio.members())
            await_impairments(trio, member, impairment::kSnapshotsFail);
        is_failing = false;
        trio.snapshot(run);
        for (auto& member : trio.members()) await_impairments(trio, member, 0);
    });
}

/// The members cannot reach each other's ingress ports either, as behind a strict firewall.
TEST(AFitLeader, IsNotDeposedByAClientThatCannotReachIt) {
    expect_to_depend_on(Fault::client_deposes_leader, [](sim::Run& run) {
        Trio trio(run, with_default_timeouts());
        auto& network = run.world().network();
        for (auto& from : trio.members()) {
            for (auto& to : trio.members())
                network.block_port(from.host->index(), to.host->index(), 9002);
        }
        network.block_port(trio.client_driver().host().index(), trio.leader->host->index(), 9002);
        trio.clients().front()->kill();
        trio.start_all();
        expect_no_election(trio, 18 * kNanosPerSecond);
    });
}

TEST(AnAppointedLeader, StaysWhileItsCommitsStall) {
    expect_to_depend_on(Fault::appointed_leader_steps_down, [](sim::Run& run) {
        Trio trio(run, {.settings = {{"aeron.cluster.appointed.leader.id", "0"}}});
        for (auto* follower : {trio.first, trio.second})
            follower->node->stall_archive(2 * kNanosPerSecond);
        expect_no_election(trio, 3 * kNanosPerSecond);
        trio.end();
    });
}

template <LastingFault kFault>
void fail_over_silently(sim::Run& run) {
    Trio trio(run, with_default_timeouts({.clients = 4}));
    trio.pass(kNanosPerSecond);
    inflict(run, trio, *trio.leader, kFault);
    await_successor(trio, 1200 * kNanosPerMilli);
    heal_lasting_faults(run, trio);
    trio.end();
}

TEST(ASilentFailure, OfTheLeadersHostIsNoticedBeforeTheTimeout) {
    expect_to_depend_on(Fault::silent_leader_unsuspected,
                        fail_over_silently<LastingFault::frozen_host>);
}

TEST(ASilentFailure, OfTheLeadersDiskMakesItResign) {
    expect_to_depend_on(Fault::slow_disk_keeps_leading,
                        fail_over_silently<LastingFault::slow_disk>);
}

TEST(ASilentFailure, OfTheLeadersDiskDuringASnapshotMakesItResign) {
    expect_to_depend_on(Fault::slow_disk_keeps_leading, [](sim::Run& run) {
        Trio trio(run, with_default_timeouts());
        trio.request(*trio.leader, cluster::ControlToggle::snapshot);
        while (!has_segments(*trio.leader, 1)) trio.pass(20'000);
        trio.leader->node->stall_archive(5 * kNanosPerSecond);
        await_successor(trio, 4 * kNanosPerSecond);
        trio.end();
    });
}

TEST(ASilentFailure, OfOneLinkOrOfAllDisksCausesNoElection) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, with_default_timeouts());
        run.world().network().stall(trio.leader->host->index(), trio.first->host->index(),
                                    1500 * kNanosPerMilli);
        expect_no_election(trio, 3 * kNanosPerSecond);
        for (auto& member : trio.members()) member.node->stall_archive(1500 * kNanosPerMilli);
        expect_no_election(trio, 3 * kNanosPerSecond);
        for (auto& member : trio.members()) member.node->stall_module(kNanosPerSecond);
        expect_no_election(trio, 3 * kNanosPerSecond);
    });
}

TEST(AMissingFile, UnderARunningLeaderIsReplaced) {
    expect_to_depend_on(Fault::missing_data_not_repaired, [](sim::Run& run) {
        Trio trio(run, {.settings = {{"aeron.archive.segment.file.length", "4m"}}});
        trio.leader->host->disk().remove("/tern/archive/0-0.rec");
        run.await("the member to restart", 5 * kNanosPerSecond,
                  [&] { return !trio.leader->node->is_running(); });
        trio.end();
    });
}

TEST(ADamagedLeader, DoesNotKeepAWipedMemberFromRecovering) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        auto& network = run.world().network();
        trio.wipe(*trio.second);
        flip(*trio.leader, "archive/0-0.rec", 20);  // the term id of the first frame
        run.await("the leader to find the damage", kStoryPatienceNs, [&] {
            trio.start_all();
            return has_line(trio.leader->node->findings(), "data is damaged");
        });
        network.block_port(trio.leader->host->index(), trio.first->host->index(), kLogPort);
        trio.pass(400 * kNanosPerMilli);
        network.heal();
        run.await("the wiped member to recover", 15 * kNanosPerSecond, [&] {
            trio.start_all();
            return trio.second->node->is_in_office();
        });
        trio.end();
    });
}

TEST(MinorityScenario, IsGood) {
    for (int index = 0; index < 8; ++index)
        TestRuns("minority", RunOptions{}.duration_ns).expect_good(further_seed(index));
}

}  // namespace
}  // namespace tern::sim::fitness
