// Members that close, restart and recover, as stories of the simulator.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/members_story.hpp"

namespace tern::sim {
namespace {

using cluster::ElectionState;

cluster::ConsensusModuleStatus status_of(const MembersStage::Member& member) {
    auto* node = member.node->node();
    if (node == nullptr || node->module() == nullptr) return {};
    return node->module()->status();
}

/// `first` and `second` lead and follow, in whatever order; the one whose recording.log has the new
/// term before the other's is returned. Both are dead then.
MembersStage::Member& kill_when_one_has_the_term(Run& run, MembersStage::Member& first,
                                                 MembersStage::Member& second) {
    const auto last = status_of(first).last_recorded_term_id;
    const auto has_it = [&](const auto& member) {
        return status_of(member).last_recorded_term_id > last;
    };
    run.await("one of them to join the new term", kStoryPatienceNs,
              [&] { return has_it(first) || has_it(second); });
    if (has_it(first) && has_it(second)) run.violation("the story needs a term that one has");
    auto& joined = has_it(first) ? first : second;
    first.node->kill();
    second.node->kill();
    return joined;
}

TEST(MembersRecovery, of_a_snapshot_that_was_replayed_in_an_unfinished_election) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        // A leader that nobody hears any more appends a snapshot's action.
        auto& author = cluster.await_leader();
        auto& first = *cluster.follower();
        auto& second = *std::ranges::find_if(cluster.members(), [&](const auto& member) {
            return &member != &author && &member != &first;
        });
        run.await("all to be in office", kStoryPatienceNs,
                  [&] { return second.node->is_in_office(); });
        cluster.lose(author, false);
        run.await("a snapshot", kNanosPerSecond,
                  [&] { return cluster.request(author, cluster::ControlToggle::snapshot); });
        run.await("its action", kNanosPerSecond,
                  [&] { return status_of(author).state == cluster::ModuleState::snapshot; });
        run.pass(100 * kNanosPerMilli);
        author.node->kill();
        // The others begin a term, but only one of them knows it afterwards.
        auto& joined = kill_when_one_has_the_term(run, first, second);
        auto& voter = &joined == &first ? second : first;
        // The other votes for the longer log, which a quorum then has, and services apply.
        run.world().network().heal();
        author.node->start();
        voter.node->start();
        run.await("the longer log to be replayed", kStoryPatienceNs,
                  [&] { return status_of(author).election_state == ElectionState::leader_replay; });
        run.world().network().block(author.host->index(), voter.host->index());
        run.await("its snapshot to be taken", kStoryPatienceNs,
                  [&] { return status_of(author).election_state == ElectionState::leader_init; });
        author.node->kill();
        voter.node->kill();
        // A quorum stored the author's term before the replay, so the term in between cannot win.
        cluster.bring_back();
        EXPECT_NE(&cluster.await_leader(), &joined);
        cluster.serve_again("with what was applied");
        cluster.finish();
    });
}

/// A message of the leader's last moments does not reach one of the others.
void close_leader(Run& run, ServingCluster& cluster, bool is_last_word_lost) {
    auto& leader = cluster.await_leader();
    run.await("all in office", kStoryPatienceNs, [&] {
        cluster.start_all();
        return std::ranges::all_of(cluster.members(),
                                   [](const auto& member) { return member.node->is_in_office(); });
    });
    run.await("something that is not committed", kStoryPatienceNs, [&] {
        const auto status = status_of(leader);
        return status.append_position > status.commit_position;
    });
    auto& network = run.world().network();
    auto& deaf = *cluster.follower();
    if (is_last_word_lost) network.block(leader.host->index(), deaf.host->index());
    leader.node->ask_to_end();
    run.await("the leader's end", kStoryPatienceNs, [&] { return !leader.node->is_running(); });
    network.heal();
}

TEST(MembersRecovery, of_a_leader_that_closes_is_prompt) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.clients = 3, .heartbeat_timeout_ns = 10 * kNanosPerSecond});
        for (const bool is_last_word_lost : {false, true, true}) {
            close_leader(run, cluster, is_last_word_lost);
            run.await("another leader, before the heartbeat time-out", 7 * kNanosPerSecond,
                      [&] { return cluster.leader() != nullptr; });
            cluster.serve_again("by another leader");
        }
        cluster.finish();
    });
}

TEST(MembersRecovery, a_member_whose_archive_cannot_start_closes_at_once) {
    expect_to_work([](sim::Run& run) {
        MembersStage stage(in_fair_weather(run), {.may_fail = true});
        auto& member = stage.members().front();
        auto& squatter = member.host->start("squatter");
        platform::UdpSocketOptions options;
        options.bind_address = member.host->address().with_port(8010);
        const auto port = squatter.platform().network.open(options);
        if (!port) return run.violation(port.error().text);
        member.node->start();
        run.await("its end", 3 * kNanosPerSecond, [&] { return !member.node->is_running(); });
    });
}

TEST(MembersRecovery, that_takes_long_tells_how_far_it_is) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.heartbeat_timeout_ns = 3 * kNanosPerSecond});
        auto& away = cluster.await_leader();
        cluster.pass(kNanosPerSecond);
        cluster.lose(away, true);
        cluster.serve_again("without it");
        cluster.pass(kNanosPerSecond);
        away.host->disk().bring_back("/tern", {});
        cluster.bring_back();
        for (const auto& step : {std::pair(ElectionState::follower_log_replication, "fetching"),
                                 std::pair(ElectionState::follower_replay, "replaying"),
                                 std::pair(ElectionState::follower_catchup, "catching up")}) {
            run.await(step.second, kStoryPatienceNs,
                      [&] { return status_of(away).election_state == step.first; });
            const auto& told = away.node->progress;
            for (int i = 0; i < 10 && !told.activity.starts_with(step.second); ++i) {
                away.node->stall_module(kNanosPerSecond / 2);
                run.pass(kNanosPerSecond / 2);
            }
            EXPECT_TRUE(told.activity.starts_with(step.second)) << step.second;
            EXPECT_LE(told.position, told.end_position);
            EXPECT_GT(told.end_position, 0);
        }
        cluster.finish();
    });
}

/// What it says first is lost: its streams are not connected yet.
TEST(MembersRecovery, of_a_follower_waits_for_no_status_interval) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.heartbeat_timeout_ns = 20 * kNanosPerSecond});  // 2 s, then
        run.await("a follower", kStoryPatienceNs, [&] { return cluster.follower() != nullptr; });
        auto& member = *cluster.follower();
        const auto is_looking = [&] {
            return status_of(member).election_state == ElectionState::canvass;
        };
        member.node->ask_to_end();
        run.await("its end", kStoryPatienceNs, [&] { return !member.node->is_running(); });
        cluster.lose(member, false);
        member.node->start();
        run.await("it to look for the leader", kStoryPatienceNs, is_looking);
        run.pass(10 * kNanosPerMilli);
        cluster.bring_back();
        // The driver asks again after 1 s if its request for a SETUP frame was lost.
        run.await("it to find the leader", 3 * kNanosPerSecond / 2, [&] { return !is_looking(); });
        cluster.finish();
    });
}

}  // namespace
}  // namespace tern::sim
