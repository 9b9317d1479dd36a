// A cluster says when it does not serve, and its members come back unaided.

#include <gtest/gtest.h>

#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/minority.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/outage.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim::outages {
namespace {

const TestRuns kOutagesRuns{"outages", RunOptions{}.duration_ns};

TEST(OutagesScenario, IsGood) {
    for (int index = 0; index < 4; ++index) kOutagesRuns.expect_good(further_seed(index));
}

TEST(OutagesRegressions, AFormerLeaderThatOnlyClientsCanReach) {
    for (const std::uint64_t seed : {2083U, 3211U, 900'611U, 900'765U, 921'008U, 930'471U})
        kOutagesRuns.expect_good(seed);
}

#ifdef TERN_PLANTED_FAULTS
TEST(OutagesScenario, FindsThePlantedFaults) {
    for (const auto fault : {Fault::outage_unreported, Fault::damaged_range_not_repaired}) {
        const PlantedFault planted(fault);
        EXPECT_TRUE(kOutagesRuns.find_a_fault(10)) << to_string(fault);
    }
}
#endif

void keep_clients_busy(Trio& trio) {
    for (auto& client : trio.clients()) {
        client->never_rest();
        client->set_max_value_length(1000);
    }
}

TEST(TheToleratedFailures, LeaveOutAFollowerWhoseServiceIsBehind) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, with_default_timeouts());
        keep_clients_busy(trio);
        const auto await_readiness = [&](std::int64_t expected) {
            run.await("the follower's readiness to change", 5 * kNanosPerSecond, [&] {
                return trio.counter(*trio.first, cluster::kCanTakeOverTypeId) == expected;
            });
        };
        await_readiness(1);
        trio.first->node->stall_container(4 * kNanosPerSecond);
        await_readiness(0);
        await_readiness(1);
    });
}

TEST(AFollowerThatCatchesUp, FinishesAlthoughItsDiskIsTheSlowest) {
    expect_to_depend_on(Fault::catchup_chases_leader, [](sim::Run& run) {
        Trio trio(run, with_default_timeouts({.clients = 4}));
        for (auto& client : trio.clients()) client->never_rest();
        trio.stop(*trio.second);
        trio.second->host->disk().options().sync_latency_ns = {30 * kNanosPerMilli,
                                                               40 * kNanosPerMilli};
        trio.pass(kNanosPerSecond);
        trio.second->node->start();
        run.await("the slow member to follow", 10 * kNanosPerSecond,
                  [&] { return trio.second->node->is_in_office(); });
    });
}

TEST(AFollowerOfABusyLeader, FollowsAlthoughTheOtherHasLostItsLink) {
    expect_to_depend_on(Fault::false_alarm_repeated, [](sim::Run& run) {
        Trio trio(run, with_default_timeouts());
        keep_clients_busy(trio);
        run.world().network().block(trio.leader->host->index(), trio.second->host->index());
        run.world().network().block(trio.second->host->index(), trio.leader->host->index());
        int rounds_in_office = 0;
        for (int round = 0; round < 50; ++round) {
            trio.leader->node->stall_module(300 * kNanosPerMilli);
            trio.pass(310 * kNanosPerMilli);
            if (round >= 30 && trio.first->node->is_in_office()) ++rounds_in_office;
        }
        if (rounds_in_office < 20) run.violation("the healthy follower keeps leaving its leader");
    });
}

TEST(AFormerLeaderThatOnlyClientsCanReach, OpensNoSession) {
    expect_to_depend_on(Fault::deposed_leader_accepts_clients, [](sim::Run& run) {
        Trio trio(run, with_default_timeouts({.clients = 0}));
        for (const auto* other : {trio.first, trio.second}) {
            run.world().network().block(trio.leader->host->index(), other->host->index());
            run.world().network().block(other->host->index(), trio.leader->host->index());
        }
        trio.pass(kNanosPerSecond);
        CallingActor caller(run, trio.client_driver().host(), "caller",
                            trio.leader->node->layout().ingress_endpoint,
                            [&](auto& self, auto& client) {
                                for (client.call("");;) self.wait(0);
                            });
        caller.start();
        for (int step = 0; step < 50; ++step) {
            trio.pass(10 * kNanosPerMilli);
            if (trio.leader->node->node()->module()->status().open_session_count > 0)
                run.violation("the former leader has opened a session");
        }
    });
}

void expect_all_data_kept(Trio& trio) {
    trio.end();
    for (auto& member : trio.members()) {
        if (member.node->log_recording_id() != 0)
            trio.run.violation(fmt::format("member {} has given up its data", member.id));
    }
}

TEST(AMajorityWithDamage, InItsSmallFilesKeepsItsData) {
    expect_to_depend_on(Fault::small_file_costs_data, [](sim::Run& run) {
        Trio trio(run);
        trio.serve_again("by all");
        for (auto& member : trio.members()) member.node->kill();
        flip(*trio.leader, "cluster/recording.log", 8);
        flip(*trio.first, "cluster/tern-state.dat", 20);
        flip(*trio.second, "cluster/node-state.dat", 24);
        expect_all_data_kept(trio);
    });
}

TEST(AMajorityWithDamage, InTheEntriesOfItsLastSecondKeepsItsData) {
    expect_to_depend_on(Fault::uncommitted_range_withheld, [](sim::Run& run) {
        Trio trio(run);
        const auto position = static_cast<int>(trio.leader->node->commit_position());
        for (int i = 0; i < 3; ++i) trio.serve_again("by all");
        for (auto& member : trio.members()) {
            member.node->kill();
            flip(member, "cluster/tern-state.dat", 4096);  // It forgets what is committed.
            if (&member != trio.second) flip(member, "archive/0-0.rec", position + 40);
        }
        // The other two meet the damage first, so they elect no leader that could tell it.
        trio.second->next_start_ns = run.now_ns() + 20 * kNanosPerSecond;
        expect_all_data_kept(trio);
    });
}

TEST(AMajorityWithDamage, InEveryCopyOfTheLatestSnapshotReplaysTheLog) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.snapshot(run);
        for (auto& member : trio.members()) {
            member.node->kill();
            flip(member, "archive/1-0.rec", 40);
        }
        expect_all_data_kept(trio);
    });
}

class SlowQueries final : public cluster::StateMachine {
  public:
    SlowQueries(sim::Run& run, int& queries) : run_(run), queries_(queries) { enable_queries(); }

    void on_query(std::string_view /*caller*/, ConstBytes /*request*/,
                  std::string& reply) const override {
        ++queries_;
        run_.world().scheduler().delay(3 * kNanosPerSecond);
        reply = "done";
    }
    void on_message(cluster::ClientSession* /*sender*/, ConstBytes /*message*/) override {}
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}

  private:
    sim::Run& run_;
    int& queries_;
};

TEST(ASlowQuery, RunsOnceAndIsAnswered) {
    expect_to_depend_on(Fault::slow_query_repeated, [](sim::Run& run) {
        int queries = 0;
        Trio trio(run, {.clients = 0, .wrap_service = [&](auto, const auto&) {
                            return std::make_shared<SlowQueries>(run, queries);
                        }});
        std::string reply;
        CallingActor reader(run, trio.client_driver().host(), "reader",
                            trio.first->node->layout().ingress_endpoint,
                            [&](auto& self, auto& client) {
                                for (reply = client.query("");;) self.wait(0);
                            });
        reader.start();
        run.await("the reply", 10 * kNanosPerSecond, [&] { return reply == "done"; });
        if (queries != 1) run.violation(fmt::format("the query has run {} times", queries));
    });
}

}  // namespace
}  // namespace tern::sim::outages
