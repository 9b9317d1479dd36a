// An operator changes the members of a running cluster.

#include <gtest/gtest.h>

#include <set>

#include "sim/scenarios/membership_operator.hpp"
#include "sim/scenarios/test_runs.hpp"
#include "sim/scenarios/trio.hpp"
#include "tern/cluster/tool/member_state_edits.hpp"

namespace tern::sim::membership {
namespace {

using cluster::Change;
using cluster::ChangeState;

constexpr std::int64_t kLongTimeoutNs = 3 * kNanosPerSecond;

void make(sim::Run& run, MembershipOperator& admin, Change change, std::int32_t id = -1) {
    const auto answer = admin.make(change, id);
    if (answer.state != ChangeState::done) run.violation("refused: " + answer.text);
}

cluster::ConsensusModuleStatus status_of(const StagedMember& member) {
    return member.node->node()->module()->status();
}

/// Only the members on the same side can reach each other. Clients reach all of them.
void split(sim::Run& run, MembersStage& stage, const std::set<const StagedMember*>& side) {
    auto& network = run.world().network();
    network.heal();
    for (const auto& from : stage.members()) {
        for (const auto& to : stage.members()) {
            if (side.contains(&from) != side.contains(&to))
                network.block(from.host->index(), to.host->index());
        }
    }
}

/// Asks for a removal, and lets the leader see that all members are alive, but not act on it yet.
void prepare_removal(sim::Run& run, MembersStage& stage, MembershipOperator& admin,
                     StagedMember& leader, std::int32_t id) {
    for (auto& client : stage.clients()) client->set_quiet(true);
    stage.pass(2 * kNanosPerSecond);
    admin.begin(Change::remove, id, leader);
    run.await("an answer", kStoryPatienceNs, [&] { return !admin.answer().text.empty(); });
    admin.interrupt();
    stage.pass(kLongTimeoutNs / 7);
}

TEST(MembershipScenario, IsGood) {
    for (std::uint64_t seed = 1; seed <= 4; ++seed)
        TestRuns("membership", 8 * kNanosPerSecond).expect_good(seed);
}

TEST(Membership, GrowsFromOneToFiveAndShrinksToANewOneWithoutALostSession) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = 1, .spares = 4});
        MembershipOperator admin(run, cluster);
        cluster.snapshot(run);
        make(run, admin, Change::raise_level);
        for (const std::int32_t id : {1, 2, 3, 4}) {
            make(run, admin, Change::add, id);
            make(run, admin, Change::promote, id);
            cluster.serve_again("with a new voter");
        }
        EXPECT_EQ(status_of(cluster.await_leader()).voter_count, 5U);
        for (const std::int32_t id : {0, 2, 4, 1}) {
            make(run, admin, Change::remove, id);
            auto& removed = *cluster.members()[static_cast<std::size_t>(id)].node;
            run.await("it to stop", kStoryPatienceNs, [&] { return !removed.is_running(); });
            EXPECT_TRUE(has_line(removed.notices, "has been removed"));
            cluster.serve_again("without a former voter");
        }
        for (auto& client : cluster.clients()) EXPECT_EQ(client->lost_sessions(), 0);
        cluster.dismiss_outsiders();
        cluster.end_all(run);
        cluster.serve_again("after a restart");
        cluster.finish();
    });
}

TEST(ALearner, NeitherMakesAQuorumNorLeads) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = 2, .spares = 1});
        MembershipOperator admin(run, cluster);
        make(run, admin, Change::raise_level);
        make(run, admin, Change::add, 2);
        cluster.await_all_active();
        for (auto& voter : std::span(cluster.members()).first(2)) {
            cluster.lose(voter, false);
            cluster.pass(3 * kNanosPerSecond);
            EXPECT_EQ(cluster.leader(), nullptr);
            cluster.bring_back();
            cluster.serve_again("by both voters");
        }
        cluster.finish();
    });
}

TEST(Membership, ReplacesADeadMemberButRefusesWhatWouldStopTheCluster) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = 3, .spares = 1});
        MembershipOperator admin(run, cluster);
        const auto refusal = [&](Change change, std::int32_t id) {
            const auto answer = admin.make(change, id);
            return answer.state == ChangeState::refused ? answer.text : "";
        };
        EXPECT_TRUE(refusal(Change::add, 3).contains("raise-level"));
        cluster.await_all_active();
        make(run, admin, Change::raise_level);
        cluster.lose(cluster.members()[1], true);
        EXPECT_TRUE(refusal(Change::remove, 2).contains("the cluster would stop"));
        EXPECT_TRUE(refusal(Change::promote, 7).contains("there is no member 7"));
        EXPECT_EQ(status_of(cluster.await_leader()).membership_version, 1);
        make(run, admin, Change::add, 3);
        make(run, admin, Change::promote, 3);
        make(run, admin, Change::remove, 1);
        EXPECT_TRUE(refusal(Change::add, 1).contains("never used twice"));

        // The dead member returns with its old list.
        const auto term = status_of(cluster.await_leader()).leadership_term_id;
        cluster.bring_back();
        await_error(run, cluster.members()[1], "has been removed from the cluster");
        EXPECT_EQ(status_of(cluster.await_leader()).leadership_term_id, term);
        cluster.dismiss_outsiders();
        cluster.finish();
    });
}

TEST(Membership, IsRecoveredByAMemberWhoseStateFileIsDamaged) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        MembershipOperator admin(run, trio);
        make(run, admin, Change::raise_level);
        trio.stop(*trio.first);
        flip(*trio.first, "cluster/tern-state.dat", 8192 + 24);  // the number of voters
        trio.await_voters();
        EXPECT_EQ(status_of(*trio.first).voter_count, 3U);
        trio.end();
    });
}

TEST(Membership, GoesOnFromALearnerAfterAllVotersAreLost) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = 1, .spares = 2});
        MembershipOperator admin(run, cluster);
        make(run, admin, Change::raise_level);
        make(run, admin, Change::add, 1);
        cluster.await_all_active();
        for (auto& client : cluster.clients()) client->set_quiet(true);
        cluster.pass(kNanosPerSecond);
        cluster.end_all(run);
        cluster.members()[0].is_outside = true;
        auto& learner = cluster.members()[1];
        cluster::accept_loss(learner.host->start("tool").platform(),
                             learner.node->layout().cluster_directory());
        for (auto& client : cluster.clients()) client->set_quiet(false);
        cluster.serve_again("by the former learner");
        make(run, admin, Change::add, 2);
        make(run, admin, Change::promote, 2);
        cluster.dismiss_outsiders();
        cluster.finish();
    });
}

TEST(ALeaderThatIsCutOff, CannotRemoveTheOthers) {
    expect_to_depend_on(Fault::change_before_settled, [](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = kLongTimeoutNs});
        MembershipOperator admin(run, trio);
        make(run, admin, Change::raise_level);
        prepare_removal(run, trio, admin, *trio.leader, trio.first->id);
        split(run, trio, {trio.leader});
        for (const auto* other : {trio.first, trio.second}) {
            admin.begin(Change::remove, other->id, *trio.leader);
            trio.pass(40 * kNanosPerMilli);  // The tool sends one request.
        }
        admin.interrupt();
        for (auto& client : trio.clients()) client->set_quiet(false);
        trio.pass(3 * kLongTimeoutNs);
        if (trio.leader->node->is_serving()) return run.violation("both sides have a leader");
        trio.end();
    });
}

TEST(AVoter, IsNotRemovedWhileTheOthersLackWhatItHelpedToCommit) {
    const auto story = [](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = kLongTimeoutNs});
        MembershipOperator admin(run, trio);
        make(run, admin, Change::raise_level);
        run.world().network().block_port(trio.leader->host->index(), trio.first->host->index(),
                                         MembersStage::kLogPort);
        trio.serve_again("without one follower");
        trio.serve_again("without one follower");
        admin.begin(Change::remove, trio.second->id, *trio.leader);
        trio.pass(kLongTimeoutNs / 5);
        admin.interrupt();
        trio.wipe(*trio.leader);
        trio.bring_back();
        trio.serve_again("after the loss of the leader's disk");
        trio.end();
    };
    expect_to_depend_on(Fault::change_before_log_is_held, story);
    expect_to_depend_on(Fault::only_former_voters_hold_log, story);
}

TEST(AnAbandonedChange, DoesNotOutrankALaterLeaders) {
    expect_to_depend_on(Fault::configuration_not_claimed, [](sim::Run& run) {
        ServingCluster cluster(run, {.members = 4, .heartbeat_timeout_ns = kLongTimeoutNs});
        MembershipOperator admin(run, cluster);
        cluster.await_all_active();
        make(run, admin, Change::raise_level);
        const auto demote = [&](StagedMember& leader, StagedMember& other,
                                const std::set<const StagedMember*>& side) {
            prepare_removal(run, cluster, admin, leader, other.id);
            split(run, cluster, side);
            admin.begin(Change::remove, other.id, leader);
            run.await("the demotion", kStoryPatienceNs,
                      [&] { return status_of(leader).voter_count == 3; });
            admin.interrupt();
            for (auto& client : cluster.clients()) client->set_quiet(false);
        };
        auto& first = cluster.await_leader();
        auto& demoted = cluster.members()[first.id == 3 ? 2 : 3];
        demote(first, demoted, {&first});
        run.await("another leader", kStoryPatienceNs,
                  [&] { return !first.node->is_serving() && cluster.leader() != nullptr; });
        auto& second = *cluster.leader();
        const auto& ally = *std::ranges::find_if(cluster.members(), [&](const auto& member) {
            return &member != &first && &member != &second && &member != &demoted;
        });
        demote(second, first, {&first, &ally});
        cluster.pass(4 * kLongTimeoutNs);
        if (first.node->is_serving() || ally.node->is_serving())
            return run.violation("both sides have a leader");
        cluster.bring_back();
        cluster.serve_again("by all");
        cluster.finish();
    });
}

}  // namespace
}  // namespace tern::sim::membership
