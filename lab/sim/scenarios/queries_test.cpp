#include <gtest/gtest.h>

#include "lab/sim/scenarios/kv_reader.hpp"
#include "lab/sim/scenarios/membership_operator.hpp"
#include "lab/sim/scenarios/message_loss.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/consensus/reads/round_messages.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim {
namespace {

constexpr TestRuns kQueriesRuns{"queries", 6 * kNanosPerSecond};
constexpr TestRuns kEventsRuns{"events", 10 * kNanosPerSecond};

TEST(Queries, AreLinearizableOnEveryMember) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) kQueriesRuns.expect_good(seed);
}

TEST(Queries, ASeedInWhichDamageMadeALogEndInsideAFrame) { kQueriesRuns.expect_good(510'000'214); }

TEST(Events, ASeedInWhichShortTimeoutsKeptADeadConnection) {
    TestRuns{"events", 60 * kNanosPerSecond}.expect_good(730'014);
}

TEST(EventsRegressions, AFounderLosesItsDiskBeforeTheFirstCheck) {
    for (const std::uint64_t seed : {860'127U, 860'393U, 860'607U, 860'839U})
        kEventsRuns.expect_good(seed);
}

TEST(EventsRegressions, LossPreventsEveryElectionUntilTheLinksHeal) {
    for (const std::uint64_t seed : {860'466U, 861'006U}) kEventsRuns.expect_good(seed);
}

TEST(Events, ReachAConsumerAndTheRelayOnce) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) kEventsRuns.expect_good(seed);
}

/// The time is too short for the reader to try another member.
void expect_no_reply(sim::Run& run, const KvReader& reader) {
    const std::int64_t begin_ns = run.now_ns();
    run.pass(300 * kNanosPerMilli);
    if (reader.answered_ns() > begin_ns) run.violation("a query was answered without a quorum");
}

TEST(Queries, ALearnerAnswersButDoesNotMakeAQuorum) {
    expect_to_depend_on(Fault::learner_confirms_read, [](sim::Run& run) {
        ServingCluster stage(run, {.members = 2, .spares = 1, .has_queries = true});
        MembershipOperator admin(run, stage);
        admin.make(cluster::Change::raise_level);
        admin.make(cluster::Change::add, 2);
        stage.await_all_active();
        KvReader reader(run, stage, stage.members()[2]);
        reader.await_reply();
        stage.lose(*stage.follower(), false);
        expect_no_reply(run, reader);
        stage.bring_back();
        reader.await_reply();
    });
}

/// To the learner, the leader alone is still a quorum.
TEST(Queries, AreNotAnsweredWithAnOldListOfVoters) {
    expect_to_depend_on(Fault::read_ignores_configuration, [](sim::Run& run) {
        ServingCluster stage(run, {.members = 1,
                                   .spares = 2,
                                   .heartbeat_timeout_ns = 10 * kNanosPerSecond,
                                   .has_queries = true});
        MembershipOperator admin(run, stage);
        admin.make(cluster::Change::raise_level);
        for (const int id : {1, 2}) admin.make(cluster::Change::add, id);
        stage.await_all_active();
        auto& members = stage.members();
        KvReader reader(run, stage, members[2]);
        reader.await_reply();
        MessageLoss loss(run);
        for (const auto& sender : members)
            loss.begin<cluster::ConfigurationMessage>(sender, members[2]);
        admin.make(cluster::Change::promote, 1);
        stage.lose(members[1], false);
        expect_no_reply(run, reader);
    });
}

/// Confirmations arrive late, after retries and after further queries.
TEST(Queries, IgnoreTheConfirmationOfAnEarlierRound) {
    const auto story = [](sim::Run& run) {
        Trio trio(run, {.heartbeat_timeout_ns = 5 * kNanosPerSecond, .has_queries = true});
        for (auto& client : trio.clients()) client->never_rest();
        KvReader reader(run, trio, *trio.first);
        for (int i = 0; i < 20; ++i) {
            reader.await_reply();
            run.world().network().block(trio.leader->host->index(), trio.first->host->index());
            trio.pass(100 * kNanosPerMilli);
            run.world().network().heal();
        }
    };
    for (const auto fault :
         {Fault::read_round_reused, Fault::late_query_joins_round, Fault::query_answered_early})
        expect_to_depend_on(fault, story);
}

class NamesItsMember final : public cluster::StateMachine {
  public:
    NamesItsMember() { enable_queries(); }
    void on_query(std::string_view /*caller*/, ConstBytes /*request*/,
                  std::string& reply) const override {
        reply = std::to_string(cluster().member_id());
    }
    void on_message(cluster::ClientSession* /*sender*/, ConstBytes /*message*/) override {}
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}
};

TEST(Queries, ReturnToTheFirstMemberInTheList) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, {.clients = 0, .wrap_service = [](auto, const auto&) {
                            return std::make_shared<NamesItsMember>();
                        }});
        const std::string own = std::to_string(trio.first->id);
        std::string replier;
        CallingActor reader(run, trio.client_driver().host(), "reader",
                            trio.first->node->layout().ingress_endpoint,
                            [&](auto& self, auto& client) {
                                for (;; self.poll_for(client, 100 * kNanosPerMilli))
                                    replier = client.query("");
                            });
        reader.start();
        run.await("the first member", kStoryPatienceNs, [&] { return replier == own; });
        trio.stop(*trio.first);
        run.await("another member", kStoryPatienceNs, [&] { return replier != own; });
        trio.await_all_active();
        run.await("the first member again", kStoryPatienceNs, [&] { return replier == own; });
    });
}

#ifdef TERN_PLANTED_FAULTS
TEST(Events, FindThePlantedFaults) {
    for (const auto fault : {Fault::key_forgotten, Fault::keys_not_in_snapshot,
                             Fault::unread_events_dropped, Fault::fence_not_repeated}) {
        const PlantedFault planted(fault);
        EXPECT_TRUE(kEventsRuns.find_a_fault(40)) << to_string(fault);
    }
}
#endif

}  // namespace
}  // namespace tern::sim
