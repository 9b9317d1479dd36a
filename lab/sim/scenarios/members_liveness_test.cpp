// A cluster of several members keeps serving, or stops completely, whatever the timing of
// snapshots, operator requests and partial failures.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <utility>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/scenarios/member_operations.hpp"
#include "lab/sim/scenarios/members_story.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/node_state_file.hpp"

namespace tern::sim {
namespace {

using cluster::ControlToggle;
using cluster::ElectionState;

constexpr std::int64_t kLivenessHeartbeatNs = 500 * kNanosPerMilli;  // the default of MembersSpec

/// A snapshot takes each member as long as `duration_ns` says when the snapshot begins.
MembersSpec with_slow_snapshots(sim::Run& run,
                                const std::function<std::int64_t(std::int32_t)>& duration_ns) {
    return {.wrap_service = [&run, duration_ns](std::int32_t id, auto kv) {
        const auto wait = [&run, duration_ns, id](cluster::Cluster& cluster) {
            const auto end_ns = run.now_ns() + duration_ns(id);
            while (run.now_ns() < end_ns) cluster.idle();
        };
        return std::make_shared<HookedService>(std::move(kv),
                                               HookedService::Hooks{.before_snapshot = wait});
    }};
}

cluster::ConsensusModuleStatus module_status(const MembersStage::Member& member) {
    auto* node = member.node->node();
    if (node == nullptr || node->module() == nullptr) return {};
    return node->module()->status();
}

void request_until_accepted(sim::Run& run, MembersStage& stage, MembersStage::Member& member,
                            ControlToggle toggle) {
    run.await("the request to be accepted", kStoryPatienceNs,
              [&] { return stage.request(member, toggle); });
}

bool have_all_exited(MembersStage& stage) {
    return std::ranges::none_of(stage.members(),
                                [](const auto& member) { return member.node->is_running(); });
}

void await_all_exited(sim::Run& run, MembersStage& stage) {
    run.await("all members to exit", kStoryPatienceNs, [&] { return have_all_exited(stage); });
}

/// A member that has not been asked to stop: most often the leader.
NodeActor& next_to_stop(sim::Run& run, MembersStage& stage) {
    std::vector<NodeActor*> nodes;
    for (auto& member : stage.members()) {
        if (member.node->is_asked_to_end()) continue;
        const bool leads = module_status(member).role == cluster::Role::leader;
        nodes.insert(nodes.end(), leads ? 8 : 1, member.node.get());
    }
    return *nodes[static_cast<std::size_t>(run.prng().between({0, std::ssize(nodes) - 1}))];
}

/// Waits until some member is in a random election state, or else for a random time.
void await_any_moment(sim::Run& run, MembersStage& stage) {
    constexpr std::array kStates{ElectionState::candidate_ballot, ElectionState::leader_init,
                                 ElectionState::follower_replay, ElectionState::follower_log_await,
                                 ElectionState::leader_ready};
    auto& prng = run.prng();
    const auto state =
        kStates[static_cast<std::size_t>(prng.between({0, std::ssize(kStates) - 1}))];
    const auto end_ns = run.now_ns() + (std::int64_t{1} << prng.between({22, 31}));
    const auto is_there = [&](const auto& m) { return module_status(m).election_state == state; };
    while (run.now_ns() < end_ns && std::ranges::none_of(stage.members(), is_there)) run.step();
    stage.pass(prng.between({0, std::int64_t{1} << prng.between({16, 23})}));
}

/// Restarts whoever leads until `member` does.
void make_leader(sim::Run& run, MembersStage& stage, MembersStage::Member& member) {
    for (stage.await_all_active(); stage.leader() != &member;) {
        auto& other = stage.await_leader();
        if (&other == &member) return;
        other.node->ask_to_end();
        run.await("the leader to exit", kStoryPatienceNs,
                  [&] { return !other.node->is_running(); });
        if (&stage.await_leader() != &member) stage.await_all_active();
    }
}

TEST(MembersShutdown, ReachesLaggingMembers) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        for (int i = 0; i < 3; ++i) shut_down_with_lagging_members(run, cluster);
        cluster.finish();
    });
}

TEST(MembersShutdown, WaitsForAMemberThatNeedsLongerThanTheTerminationTimeout) {
    expect_to_work([](sim::Run& run) {
        std::int32_t slow_id = -1;
        auto spec = with_slow_snapshots(
            run, [&](std::int32_t id) { return id == slow_id ? 3 * kNanosPerSecond : 0; });
        spec.settings = {{"aeron.cluster.termination.timeout", "1s"}};
        ServingCluster cluster(run, spec);
        cluster.await_all_active();
        auto& leader = cluster.await_leader();
        auto& slow = *cluster.follower();
        slow_id = slow.id;
        cluster.snapshot(run);
        request_until_accepted(run, cluster, leader, ControlToggle::shutdown);
        await_all_exited(run, cluster);
        EXPECT_EQ(slow.node->commit_position(), leader.node->commit_position());
        EXPECT_EQ(leader.node->findings(), std::vector<std::string>{});
    });
}

TEST(MembersShutdown, ThatCannotBeCommittedIsCancelled) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        for (const auto toggle : {ControlToggle::abort, ControlToggle::shutdown}) {
            cluster.await_all_active();
            auto& leader = cluster.await_leader();
            cluster.lose(leader, false);
            cluster.pass(kLivenessHeartbeatNs / 2);
            const auto status = module_status(leader);
            if (status.append_position > status.commit_position) {
                request_until_accepted(run, cluster, leader, toggle);
            }
            run.await("the leader to step down", kStoryPatienceNs,
                      [&] { return module_status(leader).role != cluster::Role::leader; });
            cluster.bring_back();
            cluster.serve_again("after the partition");
        }
        cluster.finish();
    });
}

TEST(MembersSuspension, CanBeEndedAfterAnElectionAndARefusedShutdown) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        cluster.await_all_active();
        auto& leader = cluster.await_leader();
        request_until_accepted(run, cluster, leader, ControlToggle::suspend);
        cluster.pass(kLivenessHeartbeatNs);
        leader.node->kill();
        cluster.pass(6 * kLivenessHeartbeatNs);
        for (auto& member : cluster.members()) {
            if (&member != &leader) {
                EXPECT_FALSE(cluster.request(member, ControlToggle::shutdown));
            }
        }
        resume_and_restart(run, cluster);
        cluster.finish();
    });
}

TEST(MembersSuspension, AResumeOfAnActiveClusterBlocksNoLaterRequest) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        request_until_accepted(run, cluster, cluster.await_leader(), ControlToggle::resume);
        cluster.snapshot(run);
    });
}

TEST(MembersStop, InAnyOrderAndAtAnyPaceLogsNoErrorAndIsPrompt) {
    // A member that is left without a quorum rightly warns of it.
    static constexpr std::array kWarnings{"inactive follower quorum", "leader heartbeat timeout",
                                          "the leader is silent"};
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = run.seed() == 3 ? 5 : 3});
        for (int round = 0; round < 25; ++round) {
            cluster.await_all_active();
            cluster.pass(kLivenessHeartbeatNs);
            std::vector<std::size_t> earlier;
            for (auto& member : cluster.members())
                earlier.push_back(member.node->findings().size());
            for (std::size_t i = 0; i < cluster.members().size(); ++i) {
                next_to_stop(run, cluster).ask_to_end();
                await_any_moment(run, cluster);
            }
            run.await("the last member to exit", kNanosPerSecond / 2,
                      [&] { return have_all_exited(cluster); });
            auto count = earlier.begin();
            for (auto& member : cluster.members()) {
                for (const auto& finding : std::span(member.node->findings()).subspan(*count++)) {
                    const auto is_in = [&](const char* text) { return finding.contains(text); };
                    if (std::ranges::none_of(kWarnings, is_in)) run.violation(finding);
                }
            }
        }
    });
}

TEST(MembersLeader, WhoseLargeDatagramsAreDroppedStepsDown) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        drop_large_datagrams_of_leader(run, cluster);
        cluster.finish();
    });
}

template <bool kIsOneCutOff>
void elect_leader_whose_log_cannot_be_fetched(sim::Run& run) {
    ServingCluster cluster(run, {.clients = 3, .max_unanswered = 8});
    cluster.await_all_active();
    auto& leader = cluster.await_leader();
    for (const auto& other : cluster.members()) {
        if (&other == &leader) continue;
        run.world().network().block_longer_than(leader.host->index(), other.host->index(), 800);
    }
    // Its log becomes the longest, so it wins the election after the restart.
    run.await("an uncommitted tail", kStoryPatienceNs, [&] {
        return module_status(leader).append_position > module_status(leader).commit_position + 1000;
    });
    cluster.end_all(run);
    if (kIsOneCutOff) {
        const auto& other = cluster.members()[static_cast<std::size_t>((leader.id + 1) % 3)];
        run.world().network().block(leader.host->index(), other.host->index());
    }
    cluster.start_all();
    cluster.pass(3 * kNanosPerSecond);
    cluster.serve_again("by the other members");
    cluster.bring_back();
    cluster.finish();
}

TEST(MembersLeader, WhoseLogCannotBeFetchedDuringItsElectionStepsDown) {
    expect_to_work(elect_leader_whose_log_cannot_be_fetched<false>, 3);  // Seed 3 outvotes it.
    expect_to_work(elect_leader_whose_log_cannot_be_fetched<true>);
}

TEST(MembersLeader, WhoseLogDoesNotReachItsOnlyFollowerIsReplaced) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.clients = 3, .max_unanswered = 8});
        cluster.await_all_active();
        auto& leader = cluster.await_leader();
        const auto host_of = [&](int step) {
            return cluster.members()[static_cast<std::size_t>((leader.id + step) % 3)]
                .host->index();
        };
        run.world().network().block(host_of(0), host_of(1));
        run.world().network().block(host_of(1), host_of(0));
        run.world().network().block_longer_than(host_of(0), host_of(2), 800);
        for (const auto& client : cluster.clients()) client->set_max_value_length(4000);
        cluster.pass(3 * kNanosPerSecond);
        cluster.serve_again("by the other members");
        cluster.bring_back();
        cluster.finish();
    });
}

TEST(MembersLeader, WithoutIngressGetsTheWholeTimeoutInEachTerm) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        auto& deaf = cluster.members().front();
        deaf.node->ask_to_end();
        run.await("it to exit", kStoryPatienceNs, [&] { return !deaf.node->is_running(); });
        platform::UdpSocketOptions options;
        options.bind_address = deaf.host->address().with_port(9002);
        const auto port = deaf.host->start("squatter").platform().network.open(options);
        if (!port) return run.violation(port.error().text);
        make_leader(run, cluster, deaf);
        cluster.pass(kLivenessHeartbeatNs / 10);
        cluster.lose(deaf, false);
        cluster.start_all();
        request_until_accepted(run, cluster, deaf, ControlToggle::snapshot);
        cluster.pass(8 * kLivenessHeartbeatNs);
        cluster.bring_back();
        run.await("it to follow", kStoryPatienceNs,
                  [&] { return deaf.node->is_in_office() && !deaf.node->is_serving(); });
        make_leader(run, cluster, deaf);
        cluster.pass(kLivenessHeartbeatNs / 2);
        if (cluster.leader() != &deaf) run.violation("it stepped down before the timeout");
    });
}

void expect_same_term_after(sim::Run& run, ServingCluster& cluster,
                            const std::function<void(MembersStage::Member& leader)>& snapshot) {
    cluster.await_all_active();
    auto& leader = cluster.await_leader();
    const auto term_id = module_status(leader).leadership_term_id;
    snapshot(leader);
    cluster.await_all_active();
    cluster.serve_again("after the snapshot");
    if (module_status(cluster.await_leader()).leadership_term_id != term_id) {
        run.violation("the snapshot caused an election");
    }
}

/// A node on one thread sends nothing while that thread writes a snapshot. Each member is silent
/// for several heartbeat timeouts, and not all for equally long.
void take_silent_snapshots(sim::Run& run) {
    ServingCluster cluster(
        run, with_slow_snapshots(run, [](std::int32_t) { return kLivenessHeartbeatNs / 2; }));
    expect_same_term_after(run, cluster, [&](MembersStage::Member& leader) {
        request_until_accepted(run, cluster, leader, ControlToggle::snapshot);
        std::array<std::int64_t, 3> resume_ns{};
        run.await("the snapshots", kStoryPatienceNs, [&] {
            for (auto& member : cluster.members()) {
                auto& end_ns = resume_ns.at(static_cast<std::size_t>(member.id));
                if (end_ns == 0 && member.node->node()->container()->status().is_taking_snapshot &&
                    cluster.follower() == nullptr) {
                    end_ns = run.now_ns() + (&member == &leader ? 3 : 6) * kLivenessHeartbeatNs;
                    member.node->process()->pause();
                } else if (end_ns > 0 && run.now_ns() >= end_ns) {
                    end_ns = -1;
                    member.node->process()->resume();
                }
            }
            return std::ranges::count(resume_ns, -1) == 3;
        });
    });
}

TEST(MembersSnapshot, ThatSilencesTheMembersCausesNoElection) {
    expect_to_work(take_silent_snapshots);
}

TEST(MembersSnapshot, ThatStallsTheCommitPositionCausesNoElection) {
    expect_to_work([](sim::Run& run) {
        std::int32_t quick_id = -1;
        ServingCluster cluster(run, with_slow_snapshots(run, [&](std::int32_t id) {
                                   return id == quick_id ? 0 : 12 * kNanosPerSecond;
                               }));
        expect_same_term_after(run, cluster, [&](MembersStage::Member& leader) {
            quick_id = leader.id;
            cluster.snapshot(run);
            run.await("the followers' receive windows to fill", kStoryPatienceNs, [&] {
                const auto before = module_status(leader).commit_position;
                cluster.pass(2 * kLivenessHeartbeatNs);
                return module_status(leader).commit_position == before || cluster.are_all_active();
            });
        });
    });
}

/// The cluster dies while its services apply a command that makes them close a session. They ask
/// for the close when they replay the log, during the next election.
void close_sessions_around_elections(sim::Run& run) {
    MembersStage* stage = nullptr;
    std::int64_t closing_position = -1;
    const HookedService::Hooks hooks{
        .after_command =
            [&](cluster::Cluster& cluster, cluster::ClientSession& session) {
                if (stage == nullptr) return;
                if (closing_position < 0) closing_position = cluster.log_position();
                if (cluster.log_position() != closing_position) return;
                // A slow replay lets the followers connect to the new leader's log first.
                const auto& own = stage->members()[static_cast<std::size_t>(cluster.member_id())];
                const auto end_ns = run.now_ns() + kLivenessHeartbeatNs / 2;
                while (module_status(own).role == cluster::Role::leader && run.now_ns() < end_ns) {
                    cluster.idle();
                }
                while (!session.close()) cluster.idle();
            },
        .on_entries_before_term =
            [&run](std::int64_t length) {
                run.violation(fmt::format("{} bytes precede the first entry of a term", length));
            }};
    ServingCluster cluster(run, {.wrap_service = [&](std::int32_t, auto kv) {
                               return std::make_shared<HookedService>(std::move(kv), hooks);
                           }});
    stage = &cluster;
    run.await("the request", kStoryPatienceNs, [&] { return closing_position >= 0; });
    for (auto& member : cluster.members()) member.node->kill();
    cluster.serve_again("after a restart");
    cluster.finish();
}

TEST(MembersTerm, BeginsWithItsOwnEntryThoughTheServiceClosesSessions) {
    expect_to_work(close_sessions_around_elections);
}

TEST(MembersTerm, IsLedByAMemberThatHasJustFetchedItsWholeLog) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run,
                               {.settings = {{"tern.cluster.recovering.member.votes", "true"}}});
        cluster.await_all_active();
        request_until_accepted(run, cluster, cluster.await_leader(), ControlToggle::abort);
        await_all_exited(run, cluster);
        auto& empty = cluster.members()[0];
        auto& source = cluster.members()[1];
        empty.host->disk().bring_back("/tern", {});
        empty.node->start();
        source.node->start();
        const auto is_fetching = [&] {
            return module_status(empty).election_state == ElectionState::follower_log_replication;
        };
        run.await("the fetch to begin", kStoryPatienceNs, is_fetching);
        run.await("the fetch to end", kStoryPatienceNs, [&] { return !is_fetching(); });
        cluster.lose(source, true);
        cluster.serve_again("by the member that was empty");
        for (const auto& finding : empty.node->findings()) {  // It may notice that the source died.
            EXPECT_TRUE(finding.contains("leader heartbeat timeout")) << finding;
        }
    });
}

TEST(MembersVotes, SurviveAPowerFailureAtSyncLevelZero) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.sync_level = 0});
        cluster.await_all_active();
        const auto term_id = module_status(cluster.await_leader()).leadership_term_id;
        for (auto& member : cluster.members()) {
            member.host->crash();
            const cluster::NodeStateFile file(member.host->start("tool").platform().storage,
                                              member.node->layout().cluster_directory());
            EXPECT_GE(file.candidate_term_id(), term_id);
        }
    });
}

TEST(MembersIngress, OnAMulticastChannelIsTheLeadersAlone) {
    expect_to_work([](sim::Run& run) {
        MembersStage stage(in_fair_weather(run),
                           {.settings = {{"aeron.cluster.ingress.channel",
                                          "aeron:udp?term-length=64k|endpoint=239.1.1.1:9100"}}});
        stage.await_all_active();
        stage.pass(kLivenessHeartbeatNs);
        for (auto& member : stage.members()) {
            const auto& counters = member.node->node()->driver()->counters();
            bool is_listening = false;
            counters.for_each([&](std::int32_t id) {
                is_listening = is_listening || counters.label(id).contains("239.1.1.1");
            });
            EXPECT_EQ(is_listening, member.node->is_serving()) << "member " << member.id;
        }
    });
}

#ifdef TERN_PLANTED_FAULTS
bool is_found_by(Fault fault, void (*story)(sim::Run&)) {
    const PlantedFault planted(fault);
    return std::ranges::any_of(std::array<std::uint64_t, 3>{1, 2, 3}, [&](std::uint64_t seed) {
        return !play({"", "", "", story}, {.seed = seed}).is_good();
    });
}

TEST(MembersLivenessPlantedFaults, AreFound) {
    EXPECT_TRUE(is_found_by(Fault::snapshot_causes_election, take_silent_snapshots));
    EXPECT_TRUE(is_found_by(Fault::entry_before_term_start, close_sessions_around_elections));
}
#endif

}  // namespace
}  // namespace tern::sim
