// Members that write their log directly lose power together, just after a reply.

#include <gtest/gtest.h>

#include "sim/scenarios/trio.hpp"

namespace tern::sim::direct_writes {
namespace {

TEST(DirectWrites, KeepEveryAcknowledgedCommandThroughAPowerFailure) {
    expect_to_depend_on(Fault::direct_write_not_awaited, [](sim::Run& run) {
        run.make_world({});
        MembersStage stage(run, {.sync_level = 1, .max_unanswered = 4});
        for (auto& member : stage.members()) {
            auto& disk = member.host->disk().options();
            disk.has_direct_writes = true;
            disk.sync_latency_ns = {2 * kNanosPerMilli, 5 * kNanosPerMilli};
            disk.crash.lose_page_ppm = 900'000;
            disk.crash.tear_page_ppm = virtual_world::kPpm;
        }
        for (int failure = 0; failure < 3; ++failure) {
            // The first writes after a start are buffered, because no zeros lie ahead of them yet.
            for (int i = 0; i < 200; ++i) stage.serve_again("between power failures");
            stage.watch_terms();
            for (auto& member : stage.members()) member.host->crash();
        }
        stage.serve_again("after the last power failure");
        stage.finish();
    });
}

}  // namespace
}  // namespace tern::sim::direct_writes
