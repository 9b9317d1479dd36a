// What a service requests from its cluster takes effect exactly once, however many requests it
// makes in one callback, and a replay rebuilds the same timers without waiting at every timer
// event.

#include <gmock/gmock.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>

#include "lab/sim/scenarios/scripted_cluster.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

/// The control stream of these members holds about 500 requests.
constexpr std::int64_t kBurstLength = 2'000;
constexpr std::int64_t kBurstDelayMs = 500;
constexpr std::int64_t kNeverMs = 1'000'000'000;

void schedule_burst(cluster::Cluster& cluster) {
    for (std::int64_t id = 0; id < kBurstLength; ++id) {
        cluster.schedule_timer(id, cluster.time() + kBurstDelayMs);
    }
}

void request_in_bursts(Run& run) {
    constexpr std::size_t kMembers = 3;
    const auto request = [](cluster::Cluster& cluster) {
        const auto each = [](const auto& action) {
            for (std::int64_t id = kBurstLength; id < 2 * kBurstLength; ++id) action(id);
        };
        each([&](std::int64_t id) { cluster.schedule_timer(id, cluster.time() + kNeverMs); });
        each([&](std::int64_t id) { cluster.cancel_timer(id); });
        each([&](std::int64_t id) { cluster.offer(std::to_string(id)); });
        schedule_burst(cluster);
    };
    ScriptedCluster members(run, kMembers, {request},
                            {{"aeron.cluster.log.channel", "aeron:udp?term-length=64k"}});
    const auto check = [&] {
        for (std::size_t id = 0; id < kMembers; ++id) {
            const SeenByService& seen = members.seen(id);
            members.expect("timer events", seen.timers.size(), kBurstLength);
            members.expect("timers fired", std::set(seen.timers.begin(), seen.timers.end()).size(),
                           kBurstLength);
            members.expect("messages", seen.messages.size(), kBurstLength);
            members.expect("timers left", members.scheduled(id), 0);
            if (!std::ranges::is_sorted(seen.messages)) run.violation("messages out of order");
            if (seen.timers != members.seen(0).timers) run.violation("members differ");
        }
    };
    members.start_and_settle();
    check();
    members.restart_and_settle();
    check();
}

TEST(ServiceRequests, NoneIsLostLiveOrInAReplay) { expect_to_work(request_in_bursts); }

#ifdef TERN_PLANTED_FAULTS
TEST(ServiceRequests, ADroppedRequestIsFound) {
    const PlantedFault planted(Fault::service_request_dropped);
    const Report report = play({"", "", "", request_in_bursts}, {.seed = 1});
    EXPECT_THAT(report.violations, ::testing::Contains(::testing::HasSubstr("timer events, not")));
}
#endif

void stall_the_module_during_a_burst(Run& run) {
    NodeActor* node = nullptr;
    const auto request = [&](cluster::Cluster& cluster) {
        node->stall_module(5 * kNanosPerSecond);
        schedule_burst(cluster);
    };
    ScriptedCluster members(run, 1, {request}, {{"aeron.driver.timeout", "1000"}});
    node = &members.node(0);
    node->set_may_fail(true);
    members.start();
    run.await("the member to exit", kStoryPatienceNs, [&] { return !node->is_running(); });
    EXPECT_THAT(node->findings(),
                ::testing::Contains(::testing::ContainsRegex(
                    "did not accept the service's timer at log position [0-9]+ within 3s")));
}

TEST(ServiceRequests, AModuleThatAcceptsNothingStopsTheMember) {
    expect_to_work(stall_the_module_during_a_burst);
}

void replay_a_burst_of_timers(Run& run) {
    constexpr std::int64_t kMinEventsPerCycle = 10;
    ScriptedCluster members(run, 1, {schedule_burst});
    members.start_and_settle();
    members.restart_and_settle();
    const SeenByService& seen = members.seen(0);
    members.expect("timer events", seen.timers.size(), kBurstLength);
    EXPECT_LT(seen.cycle_of_last_timer - seen.cycle_of_first_timer,
              kBurstLength / kMinEventsPerCycle);
}

TEST(TimerReplay, TakesFarFewerDutyCyclesThanThereAreEvents) {
    expect_to_work(replay_a_burst_of_timers);
}

/// Each timer expires in a millisecond of its own, so no two events share a timestamp.
void replay_timers_that_are_spread_out(Run& run) {
    constexpr std::int64_t kTimers = 1'000;
    constexpr std::int64_t kMinEventsPerCycle = 10;
    const auto schedule = [](cluster::Cluster& cluster) {
        for (std::int64_t id = 0; id < kTimers; ++id) {
            cluster.schedule_timer(id, cluster.time() + kBurstDelayMs + id);
        }
    };
    ScriptedCluster members(run, 1, {schedule});
    members.start_and_settle();
    members.restart_and_settle();
    const SeenByService& seen = members.seen(0);
    members.expect("timer events", seen.timers.size(), kTimers);
    members.expect("timers left", members.scheduled(0), 0);
    EXPECT_LT(seen.cycle_of_last_timer - seen.cycle_of_first_timer, kTimers / kMinEventsPerCycle);
}

TEST(TimerReplay, DoesNotWaitForEachTimestamp) {
    expect_to_work(replay_timers_that_are_spread_out);
}

/// Callbacks move timers that are about to expire, and schedule expired ones again. After the
/// restart, a request that is applied on the wrong side of an event adds or loses a timer.
void reschedule_between_timestamps(Run& run) {
    constexpr std::int64_t kTimers = 300;
    constexpr std::int64_t kAhead = 40;
    const auto schedule = [](cluster::Cluster& cluster) {
        for (std::int64_t id = 0; id < kTimers; ++id) {
            cluster.schedule_timer(id, cluster.time() + kBurstDelayMs + id);
        }
    };
    const auto on_timer = [](cluster::Cluster& cluster, std::int64_t id,
                             const SeenByService& seen) {
        if (std::ranges::count(seen.timers, id) > 1 || id + kAhead >= kTimers) return;
        const std::int64_t now = cluster.time();
        if (id % 140 == 0) cluster.schedule_timer(id, now);
        if (id % 7 == 1) cluster.schedule_timer(id, now + kNeverMs);
        if (id % 7 == 2) cluster.schedule_timer(id + kAhead, now);
        if (id % 7 == 3) cluster.schedule_timer(id + kAhead, now + kAhead);
        if (id % 7 == 4) cluster.cancel_timer(id + kAhead);
        if (id % 7 == 4) cluster.schedule_timer(id + kAhead, now + kAhead + 1);
        if (id % 7 == 5) cluster.schedule_timer(id + kAhead, now + kNeverMs);
    };
    ScriptedCluster members(run, 1, {schedule, on_timer});
    members.start_and_settle();
    const std::size_t events = members.seen(0).timers.size();
    const std::size_t scheduled = members.scheduled(0);
    members.restart_and_settle();
    members.expect("timer events after the restart", members.seen(0).timers.size(), events);
    members.expect("timers left after the restart", members.scheduled(0), scheduled);
}

TEST(TimerReplay, AppliesEachRequestOnTheSameSideOfAnEventAsTheLeader) {
    expect_to_work(reschedule_between_timestamps);
}

/// The callbacks of a batch reschedule timers whose events the leader may or may not have appended.
void reschedule_within_a_batch(Run& run, const std::string& timer_service) {
    const auto on_timer = [](cluster::Cluster& cluster, std::int64_t id,
                             const SeenByService& seen) {
        if (std::ranges::count(seen.timers, id) > 1) return;
        constexpr std::int64_t kAhead = 301;
        const std::int64_t now = cluster.time();
        if (id % 10 == 0) cluster.schedule_timer(id, now);
        if (id % 10 == 1) cluster.schedule_timer(id, now + kNeverMs);
        if (id + kAhead >= kBurstLength) return;
        if (id % 10 == 2) cluster.schedule_timer(id + kAhead, now);
        if (id % 10 == 4) cluster.schedule_timer(id + kAhead, now + kNeverMs);
        if (id % 10 == 6) cluster.cancel_timer(id + kAhead);
        // A timer at the end of the backlog moves to its front.
        if (id % 10 == 0) cluster.schedule_timer(kBurstLength - 1 - id, 0);
    };
    ScriptedCluster members(run, 1, {schedule_burst, on_timer},
                            {{"aeron.cluster.timer.service.supplier", timer_service}});
    members.start_and_settle();
    const std::size_t events = members.seen(0).timers.size();
    const std::size_t scheduled = members.scheduled(0);
    members.restart_and_settle();
    members.expect("timer events after the restart", members.seen(0).timers.size(), events);
    members.expect("timers left after the restart", members.scheduled(0), scheduled);
}

TEST(TimerReplay, LeavesTheTimersThatTheLeaderHad) {
    expect_to_work([](sim::Run& run) {
        reschedule_within_a_batch(run, "io.aeron.cluster.WheelTimerServiceSupplier");
    });
    expect_to_work([](sim::Run& run) {
        reschedule_within_a_batch(run, "io.aeron.cluster.PriorityHeapTimerServiceSupplier");
    });
}

}  // namespace
}  // namespace tern::sim
