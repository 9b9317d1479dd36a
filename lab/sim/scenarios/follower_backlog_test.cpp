// A follower records and acknowledges more of the log than its receiver window holds, even though
// its service has not read any of it.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdint>

#include "lab/sim/scenarios/scripted_cluster.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

TEST(FollowerBacklog, LetsTheLeaderCommitWhileTheFollowersServicesAreBusy) {
    expect_to_depend_on(Fault::unread_bytes_fill_window, [](sim::Run& run) {
        constexpr std::size_t kCount = 75;  // 300,000 bytes, and the window is 128 KiB
        std::int32_t leader = -1;
        bool are_followers_busy = true;
        const ServiceScript script{
            .on_first_term =
                [](cluster::Cluster& cluster) { cluster.schedule_timer(0, cluster.time() + 500); },
            .on_timer =
                [&](cluster::Cluster& cluster, std::int64_t, const SeenByService&) {
                    for (std::size_t id = 0; id < kCount; ++id) {
                        cluster.offer(fmt::format("{:<4000}", id));
                    }
                    while (cluster.member_id() != leader && are_followers_busy) cluster.idle();
                }};
        ScriptedCluster members(run, 3, script,
                                {{"aeron.cluster.log.channel", "aeron:udp?term-length=2m"}});
        members.start_and_await_leader();
        for (std::int32_t id = 0; id < 3; ++id) {
            if (members.node(static_cast<std::size_t>(id)).is_serving()) leader = id;
        }
        run.pass(kNanosPerSecond);
        const auto& applied = members.seen(static_cast<std::size_t>(leader)).messages;
        const bool is_committed = applied.size() == kCount;
        are_followers_busy = false;
        run.await("all members to apply the messages", kNanosPerSecond, [&] {
            return applied.size() == kCount && members.seen(0).messages == applied &&
                   members.seen(1).messages == applied && members.seen(2).messages == applied;
        });
        if (!is_committed) run.violation("the commit waited for the followers' services");
    });
}

}  // namespace
}  // namespace tern::sim
