// The leader sends its log at the pace of the fastest follower. A follower that falls further
// behind than the leader can retransmit catches up from the leader's archive, and nobody else
// notices.

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>

#include "lab/sim/scenarios/scripted_cluster.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kKib = 1024;
constexpr std::int64_t kOverrunMessageLength = 4'000;
/// Far less than the image liveness timeout of 10 s.
constexpr std::int64_t kRecoveryLimitNs = 3 * kNanosPerSecond;

struct OverrunSpec {
    std::int64_t term_length = 64 * kKib;
    std::int64_t burst_length = 256 * kKib;
    std::size_t members = 3;
    std::size_t slow_followers = 1;
    std::int64_t pause_ns = kNanosPerSecond;  ///< of a slow service, when the burst begins
    std::int64_t message_ns = 0;              ///< that a slow service needs for each message
    std::size_t rejoins = 1;                  ///< expected of each slow follower
};

void send_burst_past_slow_followers(Run& run, const OverrunSpec& spec) {
    constexpr std::int64_t kBurstStartMs = 500;
    const std::int64_t count = spec.burst_length / kOverrunMessageLength;
    std::set<std::size_t> slow;
    const auto stay_busy = [&](cluster::Cluster& cluster, std::int64_t duration_ns) {
        if (!slow.contains(static_cast<std::size_t>(cluster.member_id()))) return;
        const std::int64_t end_ns = run.now_ns() + duration_ns;
        while (run.now_ns() < end_ns) cluster.idle();
    };
    const ServiceScript script{
        .on_first_term =
            [](cluster::Cluster& cluster) {
                cluster.schedule_timer(0, cluster.time() + kBurstStartMs);
            },
        .on_timer =
            [&](cluster::Cluster& cluster, std::int64_t, const SeenByService&) {
                for (std::int64_t id = 0; id < count; ++id) {
                    cluster.offer(fmt::format("{:<{}}", id, kOverrunMessageLength));
                }
                stay_busy(cluster, spec.pause_ns);
            },
        .on_message = [&](cluster::Cluster& cluster) { stay_busy(cluster, spec.message_ns); }};
    ScriptedCluster members(
        run, spec.members, script,
        {{"aeron.cluster.log.channel", fmt::format("aeron:udp?term-length={}", spec.term_length)}});
    members.start_and_await_leader();
    for (std::size_t id = 0; slow.size() < spec.slow_followers; ++id) {
        if (!members.node(id).is_serving()) slow.insert(id);
    }
    std::int64_t term = 0;  // The first ballot may have been split.
    for (std::size_t id = 0; id < spec.members; ++id) {
        term = std::max(term, members.node(id).node()->module()->status().leadership_term_id);
    }

    const std::int64_t busy_ns =
        (kBurstStartMs * kNanosPerMilli) + spec.pause_ns + (count * spec.message_ns);
    run.await("the slow followers to apply the burst", busy_ns + kRecoveryLimitNs, [&] {
        return std::ranges::all_of(slow, [&](std::size_t id) {
            return std::ssize(members.seen(id).messages) == count &&
                   members.node(id).is_in_office();
        });
    });
    run.pass(kNanosPerSecond);
    for (std::size_t id = 0; id < spec.members; ++id) {
        const NodeActor& node = members.node(id);
        EXPECT_EQ(members.seen(id).messages, members.seen(*slow.begin()).messages);
        EXPECT_EQ(node.node()->module()->status().leadership_term_id, term);
        EXPECT_THAT(node.findings(), ::testing::SizeIs(slow.contains(id) ? spec.rejoins : 0));
        EXPECT_THAT(node.findings(), ::testing::Each(::testing::HasSubstr("fell behind")));
    }
}

TEST(FollowerOverrun, EndsWithAPromptCatchup) {
    expect_to_work([](sim::Run& run) { send_burst_past_slow_followers(run, {}); });
}

#ifdef TERN_PLANTED_FAULTS
TEST(FollowerOverrun, ShowsWhenTheFollowerWaitsForItsImage) {
    const PlantedFault planted(Fault::overrun_follower_waits);
    const auto story = [](sim::Run& run) { send_burst_past_slow_followers(run, {}); };
    EXPECT_FALSE(play({"", "", "", story}, {.seed = 1}).is_good());
}
#endif

TEST(FollowerOverrun, IsNoticedWithLongerTermsToo) {
    expect_to_work([](sim::Run& run) {
        send_burst_past_slow_followers(run,
                                       {.term_length = 1024 * kKib, .burst_length = 1536 * kKib});
    });
}

TEST(FollowerOverrun, OfTwoFollowersAtOnceCausesNoElection) {
    expect_to_work([](sim::Run& run) {
        send_burst_past_slow_followers(run, {.members = 5, .slow_followers = 2});
    });
}

TEST(FollowerOverrun, OfASteadilySlowServiceNeedsOneCatchup) {
    expect_to_work([](sim::Run& run) {
        send_burst_past_slow_followers(run, {.pause_ns = 0, .message_ns = 40 * kNanosPerMilli});
    });
}

TEST(FollowerOverrun, ThatRetransmissionCanRepairNeedsNoCatchup) {
    expect_to_work([](sim::Run& run) {
        send_burst_past_slow_followers(run, {.burst_length = 56 * kKib, .rejoins = 0});
    });
}

}  // namespace
}  // namespace tern::sim
