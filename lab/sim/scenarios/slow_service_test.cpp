// A service that takes a minute for something delays its cluster, and ends no member.

#include <gtest/gtest.h>

#include <map>
#include <memory>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kSlowNs = 60 * kNanosPerSecond;

struct Slowness {
    std::int64_t save_ns = 0;
    std::int64_t load_ns = 0;
    /// From this log position on, so many commands share a minute, also in every replay.
    std::int64_t from_position = INT64_MAX;
    int commands = 1;
};

/// The service blocks its thread, and never calls Cluster::idle().
MembersSpec with_slowness(sim::Run& run, const Slowness& slow) {
    const auto block = [&run](std::int64_t ns) {
        if (ns > 0) run.world().scheduler().delay(ns);
    };
    const auto wrap = [block, &slow](std::int32_t /*id*/, auto kv) {
        const auto after_command = [block, &slow, done = 0](auto& cluster,
                                                            auto& /*session*/) mutable {
            if (cluster.log_position() > slow.from_position && done++ < slow.commands)
                block(kSlowNs / slow.commands);
        };
        return std::make_shared<HookedService>(
            std::move(kv),
            HookedService::Hooks{
                .before_snapshot = [block, &slow](auto& /*cluster*/) { block(slow.save_ns); },
                .after_command = after_command,
                .before_load = [block, &slow] { block(slow.load_ns); }});
    };
    // A minute then has as many unread pings as a snapshot of 20 minutes.
    return {.sync_level = 1,
            .settings = {{"aeron.archive.session.liveness.check.interval", "50ms"}},
            .wrap_service = wrap,
            .has_data_defaults = true};
}

void restart_slowly(Trio& cluster) {
    cluster.end_all(cluster.run);
    cluster.start_all();
    cluster.pass(kSlowNs);
    cluster.end();
}

void take_a_slow_snapshot(sim::Run& run) {
    const Slowness slow{.save_ns = kSlowNs, .load_ns = kSlowNs};
    Trio cluster(run, with_slowness(run, slow));
    cluster.snapshot(run);
    cluster.pass(kSlowNs);
    cluster.serve_again("after the snapshot");
    restart_slowly(cluster);
    for (const char* callback : {"on_take_snapshot at log position", "on_start at log position"}) {
        if (!has_line(cluster.first->node->notices, callback))
            run.violation(fmt::format("nothing names {}", callback));
    }
}

template <int Commands, bool WithFailover>
void apply_slow_commands(sim::Run& run) {
    Slowness slow{.commands = Commands};
    Trio cluster(run, with_slowness(run, slow));
    slow.from_position = cluster.leader->node->commit_position();
    // These fill the followers' windows while their services are busy.
    for (const auto& client : cluster.clients()) client->set_max_value_length(4000);
    cluster.pass(run.prng().between({0, kSlowNs / 2}));
    if (WithFailover) cluster.lose(cluster.await_leader(), true);
    cluster.pass(kSlowNs);
    for (const auto& client : cluster.clients()) client->set_max_value_length(64);
    cluster.serve_again("after the slow commands");
    cluster.bring_back();
    restart_slowly(cluster);
}

TEST(ASlowService, SavesAndLoadsItsSnapshot) { expect_to_work(take_a_slow_snapshot, 1); }
TEST(ASlowService, AppliesAndReplaysOneCommand) {
    expect_to_work(apply_slow_commands<1, false>, 1);
}
TEST(ASlowService, AppliesAndReplaysABurst) { expect_to_work(apply_slow_commands<60, false>, 1); }
TEST(ASlowService, OutlastsAFailover) { expect_to_work(apply_slow_commands<2, true>, 1); }
TEST(ASlowServicePlantedFault, IsFound) {
    expect_to_depend_on(Fault::slow_service_times_out, take_a_slow_snapshot);
}

}  // namespace
}  // namespace tern::sim
