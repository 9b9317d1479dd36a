#include "tern/cluster/consensus/election/election_memory.hpp"

#include <gtest/gtest.h>

namespace tern::cluster {
namespace {

ElectionMemory make_election_memory() {
    ConsensusModuleContext context;
    context.leader_heartbeat_interval_ns = 10;
    context.leader_heartbeat_timeout_ns = 200;
    context.election_timeout_ns = 100;
    context.election_status_interval_ns = 10;
    return {context, false};
}

TEST(ElectionMemory, ToleratesMoreSilenceAfterEachFalseAlarmUpToALimit) {
    auto memory = make_election_memory();
    const rules::Term term(3);
    for (const int expected : {20, 40, 80, 160, 320, 640, 1280, 1280}) {
        EXPECT_EQ(memory.tolerated_silence_ns(term, 0), expected);
        memory.on_leader_doubted(term, 0);
    }
    EXPECT_EQ(memory.tolerated_silence_ns(rules::Term(4), 0), 20);
    EXPECT_EQ(memory.tolerated_silence_ns(term, 60 * kNanosPerSecond), 20);
}

TEST(ElectionMemory, ForgetsASuccessorAndStopsStandingAside) {
    auto memory = make_election_memory();
    memory.on_successor(2, 0);
    memory.stand_aside(0);
    EXPECT_EQ(memory.successor_id(99), 2);
    EXPECT_EQ(memory.successor_id(100), -1);
    EXPECT_TRUE(memory.is_standing_aside(799));
    EXPECT_FALSE(memory.is_standing_aside(800));
}

TEST(ElectionMemory, TakesALeaderThatWasNeverHeardAsOverdue) {
    auto memory = make_election_memory();
    EXPECT_TRUE(memory.is_leader_overdue(0));
    memory.on_leader_heard(0);
    EXPECT_FALSE(memory.is_leader_overdue(199));
    EXPECT_TRUE(memory.is_leader_overdue(200));
}

}  // namespace
}  // namespace tern::cluster
