#pragma once
// For tests that tell a story of a cluster of several members: it serves when the story begins, and
// nothing goes wrong but what the story tells.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>

#include "lab/sim/scenarios/members_stage.hpp"
#include "lab/sim/scenarios/scenario.hpp"
#include "tern/base/duration.hpp"

namespace tern::sim {

inline constexpr std::int64_t kStoryPatienceNs = 60 * kNanosPerSecond;

/// Expects a run without violations for seeds 1 to `seeds`, or those that the environment names
/// (docs/contributing/simulator.md). 0 stands for the usual three, of which `./dev test` runs the
/// first.
void expect_to_work(void (*story)(Run& run), std::uint64_t seeds = 0);

inline Run& in_fair_weather(Run& run) {
    run.make_world({FaultKind::delay, FaultKind::preemption, FaultKind::disk_latency});
    return run;
}

/// Aeron's defaults. MembersStage would derive longer intervals from this heartbeat timeout.
inline MembersSpec with_aeron_timeouts(NodeSettings settings = {}) {
    settings.insert(settings.end(), {{"aeron.cluster.leader.heartbeat.interval", "200ms"},
                                     {"aeron.cluster.election.timeout", "1s"},
                                     {"aeron.cluster.election.status.interval", "100ms"}});
    return {.heartbeat_timeout_ns = 10 * kNanosPerSecond, .settings = settings};
}

struct ServingCluster : MembersStage {
    explicit ServingCluster(Run& run, const MembersSpec& spec = {})
        : MembersStage(in_fair_weather(run), spec) {
        start_all();
        serve_again("after the start");
    }
    void snapshot(Run& run) {
        run.await("a snapshot", kStoryPatienceNs, [&] {
            auto* member = leader();
            return member != nullptr && request(*member, cluster::ControlToggle::snapshot);
        });
        pass(kNanosPerSecond);
    }
    void end_all(Run& run) {
        for (auto& member : members()) member.node->ask_to_end();
        run.await("the members to exit", kStoryPatienceNs, [&] {
            return std::ranges::none_of(
                members(), [](const Member& member) { return member.node->is_running(); });
        });
    }
};

}  // namespace tern::sim
