// Members that write their log directly lose power together, just after a reply.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim::direct_writes {
namespace {

void lose_power_three_times(MembersStage& stage, std::int64_t least_sync_ns, int replies) {
    for (auto& member : stage.members()) {
        auto& disk = member.host->disk().options();
        disk.has_direct_writes = true;
        disk.sync_latency_ns = {least_sync_ns, least_sync_ns * 5 / 2};
        disk.crash.lose_page_ppm = 900'000;
        disk.crash.tear_page_ppm = virtual_world::kPpm;
    }
    for (int failure = 0; failure < 3; ++failure) {
        for (int i = 0; i < replies; ++i) stage.serve_again("between power failures");
        stage.watch_terms();
        for (auto& member : stage.members()) member.host->crash();
    }
    stage.serve_again("after the last power failure");
    stage.finish();
}

TEST(DirectWrites, KeepEveryAcknowledgedCommandThroughAPowerFailure) {
    expect_to_depend_on(Fault::direct_write_not_awaited, [](sim::Run& run) {
        run.make_world({});
        MembersStage stage(run, {.sync_level = 1, .max_unanswered = 4});
        // The first writes after a start are buffered, because no zeros lie ahead of them yet.
        lose_power_three_times(stage, 2 * kNanosPerMilli, 200);
    });
}

void lose_power_with_long_blocks(sim::Run& run) {
    run.make_world({});
    MembersStage stage(run,
                       {.clients = 16,
                        .sync_level = 1,
                        .max_unanswered = 16,
                        .settings = {{"aeron.cluster.log.channel", "aeron:udp?term-length=1m"}}});
    for (auto& client : stage.clients()) {
        client->set_max_value_length(7'000);
        client->never_rest();
    }
    lose_power_three_times(stage, 25 * kNanosPerMilli, 3);
}

TEST(DirectWrites, OfLongBlocksAreSyncedToo) {
    expect_to_depend_on(Fault::long_direct_write_not_synced, lose_power_with_long_blocks);
}

TEST(DirectWrites, IntoReservedSpaceAreAwaited) {
    expect_to_depend_on(Fault::direct_write_not_awaited, lose_power_with_long_blocks);
}

}  // namespace
}  // namespace tern::sim::direct_writes
