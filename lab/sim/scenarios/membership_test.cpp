// An operator changes the members of a running cluster.

#include <gtest/gtest.h>

#include <set>

#include "lab/sim/scenarios/membership_operator.hpp"
#include "lab/sim/scenarios/message_loss.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/tool/member_state_edits.hpp"

namespace tern::sim::membership {
namespace {

using cluster::Change;
using cluster::ChangeState;
using cluster::ConfigurationMessage;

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

/// Runs the tool only until the leader counts `voter_count` voters.
void change_voters(sim::Run& run, MembershipOperator& admin, Change change, StagedMember& leader,
                   const StagedMember& other, std::size_t voter_count) {
    admin.begin(change, other.id, leader);
    run.await("the change of the voters", kStoryPatienceNs,
              [&] { return status_of(leader).voter_count == voter_count; });
    admin.interrupt();
}

/// Lets the clients work, and checks that no two members serve them at the end.
void expect_one_leader_at_most(sim::Run& run, MembersStage& stage) {
    for (auto& client : stage.clients()) client->set_quiet(false);
    stage.pass(4 * kLongTimeoutNs);
    const auto is_serving = [](const StagedMember& member) { return member.node->is_serving(); };
    if (std::ranges::count_if(stage.members(), is_serving) > 1)
        run.violation("both sides have a leader");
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
        EXPECT_TRUE(refusal(Change::remove, 7).contains("there is no member 7"));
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

TEST(Membership, ReplacesAMemberThatDiedAtLevel0) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = 3, .spares = 1});
        MembershipOperator admin(run, cluster);
        cluster.await_all_active();
        auto& dead = cluster.await_leader();
        cluster.lose(dead, true);
        cluster.serve_again("by the other two");
        cluster.pass(3 * kNanosPerSecond);
        make(run, admin, Change::raise_level);
        make(run, admin, Change::add, 3);
        make(run, admin, Change::promote, 3);
        make(run, admin, Change::remove, dead.id);
        cluster.bring_back();
        await_error(run, dead, "has been removed from the cluster");
        cluster.dismiss_outsiders();
        cluster.finish();
    });
}

TEST(Membership, ChangesWhileAMemberWaitsOnAFullDisk) {
    expect_to_depend_on(Fault::full_disk_stops_changed_member, [](sim::Run& run) {
        Trio trio(run, {.settings = {{"aeron.archive.file.sync.level", "1"},
                                     {"aeron.archive.catalog.file.sync.level", "1"}}});
        MembershipOperator admin(run, trio);
        auto& member = *trio.second;
        trio.stop(member);
        trio.lose(member, true);
        make(run, admin, Change::raise_level);
        auto& disk = member.host->disk();
        const auto capacity = std::exchange(disk.options().capacity, disk.used_space("/"));
        member.node->set_may_fail(true);
        trio.bring_back();
        trio.start_all();
        const auto lives = member.node->lives();
        run.await("the member to put the change off", kStoryPatienceNs,
                  [&] { return has_line(member.node->findings(), "when its disk has room"); });
        disk.options().capacity = capacity;
        trio.await_voters();
        run.await("the others to offer the change again", kStoryPatienceNs, [&] {
            return member.node->lives() != lives || !member.node->is_running() ||
                   status_of(member).membership_version == 1;
        });
        if (member.node->lives() != lives || !member.node->is_running())
            run.violation("the member has restarted");
        trio.end();
    });
}

TEST(AMovedMember, CountsTowardsAQuorumAtItsNewAddress) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        MembershipOperator admin(run, trio);
        make(run, admin, Change::raise_level);
        trio.lose(*trio.first, true);
        trio.pass(3 * kNanosPerSecond);

        std::vector<std::string> ips;
        for (const auto& member : trio.members()) ips.push_back(ip_of(*member.host));
        auto list = cluster::parse_cluster_members(member_options(ips, 0).settings.front().second);
        auto& moved = list.at(static_cast<std::size_t>(trio.first->id));
        moved.endpoints.consensus = ip_of(*trio.first->host) + ":9103";
        moved.endpoints.log = ip_of(*trio.first->host) + ":9104";
        ChangeActor tool(run, *trio.second->host, trio.second->node->layout(),
                         {Change::move, moved.id, moved.endpoints.mandatory()});
        tool.start();
        run.await("the move", kStoryPatienceNs, [&] { return !tool.is_running(); });
        EXPECT_EQ(tool.answer().state, ChangeState::done) << tool.answer().text;

        trio.first->node->set("aeron.cluster.members", cluster::encode_cluster_members(list));
        trio.bring_back();
        trio.await_all_active();
        trio.lose(*trio.leader, true);
        trio.serve_again("with the moved member in the quorum");
        trio.bring_back();
        trio.end();
    });
}

TEST(Membership, IsRecoveredByAMemberWhoseStateFileIsDamaged) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        MembershipOperator admin(run, trio);
        make(run, admin, Change::raise_level);
        trio.stop(*trio.first);
        for (const bool has_spare : {true, false}) {
            flip(*trio.first, "cluster/tern-state.dat", 8192 + 24);  // the number of voters
            if (!has_spare) flip(*trio.first, "cluster/tern-spare.dat", 20);
            trio.await_voters();
            EXPECT_EQ(status_of(*trio.first).voter_count, 3U);
            trio.stop(*trio.first);
        }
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
        auto& voter = cluster.members()[0];
        auto& learner = cluster.members()[1];
        // What the learner lacks is lost with the voter, and the stage's checks allow no loss.
        run.await("the learner to hold the whole log", kStoryPatienceNs, [&] {
            return learner.node->node()->module()->status().commit_position ==
                   voter.node->node()->module()->status().append_position;
        });
        cluster.lose(voter, true);
        voter.is_outside = true;
        cluster.end_all(run);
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
            change_voters(run, admin, Change::remove, leader, other, 3);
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

TEST(AFormerVoter, IsNotElectedByAMemberThatKnowsOfItsDemotion) {
    expect_to_depend_on(Fault::vote_ignores_configuration, [](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = kLongTimeoutNs});
        MembershipOperator admin(run, trio);
        make(run, admin, Change::raise_level);
        MessageLoss loss(run);
        loss.begin<ConfigurationMessage>(*trio.leader, *trio.second);
        loss.begin<ConfigurationMessage>(*trio.first, *trio.second);
        prepare_removal(run, trio, admin, *trio.leader, trio.second->id);
        change_voters(run, admin, Change::remove, *trio.leader, *trio.second, 2);
        prepare_removal(run, trio, admin, *trio.leader, trio.first->id);
        split(run, trio, {trio.leader});
        change_voters(run, admin, Change::remove, *trio.leader, *trio.first, 1);
        expect_one_leader_at_most(run, trio);
        loss.end_all();
        trio.end();
    });
}

TEST(AChange, IsNotConfirmedByAMemberThatHasVotedInALaterTerm) {
    expect_to_depend_on(Fault::configuration_counts_in_any_term, [](sim::Run& run) {
        namespace msg = wire::cluster;
        Trio trio(run, {.heartbeat_timeout_ns = kLongTimeoutNs});
        MembershipOperator admin(run, trio);
        make(run, admin, Change::raise_level);
        auto& leader = *trio.leader;
        auto& rival = trio.first->id < trio.second->id ? *trio.first : *trio.second;
        auto& voter = &rival == trio.first ? *trio.second : *trio.first;
        for (auto& client : trio.clients()) client->set_quiet(true);
        trio.pass(kNanosPerSecond);
        run.await("the last timer", kStoryPatienceNs,
                  [&] { return trio.checks().history().pending() == 0; });
        prepare_removal(run, trio, admin, leader, rival.id);

        // The others miss the rival's demotion and elect it, which the leader does not learn.
        MessageLoss loss(run);
        loss.begin<ConfigurationMessage, msg::CommitPosition, msg::NewLeadershipTerm>(leader,
                                                                                      voter);
        loss.begin<ConfigurationMessage>(rival, voter);
        loss.begin<ConfigurationMessage>(voter, rival);
        loss.begin<msg::RequestVote>(voter, rival);
        loss.begin<msg::RequestVote>(voter, leader);
        run.world().network().partition({{leader.host->index()}, {rival.host->index()}});
        change_voters(run, admin, Change::remove, leader, rival, 2);
        run.await("the rival's election", kStoryPatienceNs,
                  [&] { return status_of(rival).role == cluster::Role::leader; });

        loss.end<ConfigurationMessage>(leader, voter);
        admin.begin(Change::remove, voter.id, leader);
        run.await("the late configuration", kStoryPatienceNs,
                  [&] { return status_of(voter).voter_count != 3; });
        loss.begin<ConfigurationMessage>(leader, voter);
        trio.pass(kLongTimeoutNs / 3);
        admin.interrupt();
        split(run, trio, {&leader});
        loss.end_all();
        expect_one_leader_at_most(run, trio);
        trio.end();
    });
}

/// The leader promotes a third voter, goes on without the second, and loses its disk.
void lose_disk_after_promotion(sim::Run& run, bool is_promotion_received) {
    ServingCluster cluster(run,
                           {.members = 2, .spares = 1, .heartbeat_timeout_ns = kLongTimeoutNs});
    MembershipOperator admin(run, cluster);
    make(run, admin, Change::raise_level);
    make(run, admin, Change::add, 2);
    cluster.await_all_active();
    auto& leader = cluster.await_leader();
    auto& behind = cluster.members()[leader.id == 0 ? 1 : 0];
    auto& promoted = cluster.members()[2];
    MessageLoss loss(run);
    loss.begin<ConfigurationMessage>(leader, behind);
    loss.begin<ConfigurationMessage>(promoted, behind);
    loss.begin<ConfigurationMessage>(promoted, leader);
    if (!is_promotion_received) loss.begin<ConfigurationMessage>(leader, promoted);
    change_voters(run, admin, Change::promote, leader, promoted, 3);
    run.world().network().block_port(leader.host->index(), behind.host->index(),
                                     MembersStage::kLogPort);
    cluster.pass(kLongTimeoutNs / 3);
    cluster.wipe(leader);
    for (int i = 0; i < 8; ++i) {  // A killed member can start again after 10 s.
        cluster.bring_back();
        cluster.pass(kLongTimeoutNs);
    }
    loss.end_all();
    cluster.serve_again("after the loss of the leader's disk");
    cluster.finish();
}

TEST(APromotedMember, DoesNotCountBeforeItHasStoredItsPromotion) {
    expect_to_depend_on(Fault::report_ignores_configuration,
                        [](sim::Run& run) { lose_disk_after_promotion(run, false); });
}

TEST(AnEmptyMember, IsNotAdmittedUnderAnOutdatedConfiguration) {
    expect_to_depend_on(Fault::admission_ignores_configuration,
                        [](sim::Run& run) { lose_disk_after_promotion(run, true); });
}

TEST(AnEmptyMember, IsNotAdmittedUnderAnAbandonedChange) {
    expect_to_depend_on(Fault::admission_ignores_learners, [](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = kLongTimeoutNs});
        MembershipOperator admin(run, trio);
        make(run, admin, Change::raise_level);
        prepare_removal(run, trio, admin, *trio.leader, trio.second->id);
        split(run, trio, {trio.leader});
        change_voters(run, admin, Change::remove, *trio.leader, *trio.second, 2);
        for (auto& client : trio.clients()) client->set_quiet(false);
        trio.serve_again("by the other two");
        trio.wipe(*trio.first);
        split(run, trio, {trio.second});
        trio.pass(kLongTimeoutNs);
        trio.expect_no_leader("without the only member that has the later entries");
        trio.end();
    });
}

}  // namespace
}  // namespace tern::sim::membership
