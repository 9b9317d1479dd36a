// Members that run by the scheduler's rules, where a lost wake-up is a violation.

#include <gtest/gtest.h>

#include "sim/scenarios/kv_reader.hpp"
#include "sim/scenarios/trio.hpp"

namespace tern::sim::wake_ups {
namespace {

TEST(WakeUps, NoneIsLostByCommandsQueriesOrAFailover) {
    expect_to_depend_on(Fault::recording_wakes_nobody, [](sim::Run& run) {
        Trio trio(run, {.sync_level = 1, .has_queries = true, .is_scheduled = true});
        KvReader at_leader(run, trio, *trio.leader);
        KvReader at_follower(run, trio, *trio.first);
        at_leader.await_reply();
        at_follower.await_reply();
        trio.pass(kNanosPerSecond);
        trio.lose(*trio.leader, true);
        trio.serve_again("by the new leader");
        trio.end();
    });
}

}  // namespace
}  // namespace tern::sim::wake_ups
