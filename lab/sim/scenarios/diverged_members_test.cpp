// A member whose state differs from the others', or would if it continued.

#include <gtest/gtest.h>

#include <functional>
#include <new>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim {
namespace {

/// Each member's snapshot ends with the number that `mark_of` gives for that member.
MembersSpec with_marked_snapshots(const std::function<std::int64_t(std::int32_t)>& mark_of,
                                  bool is_canonical = false) {
    return {.wrap_service = [=](std::int32_t id, auto kv) {
        return std::make_shared<HookedService>(
            std::move(kv),
            HookedService::Hooks{.after_snapshot =
                                     [=](auto& snapshot) {
                                         const std::int64_t mark = mark_of(id);
                                         EXPECT_GT(
                                             snapshot.offer(std::as_bytes(std::span(&mark, 1))), 0);
                                     },
                                 .has_canonical_snapshots = is_canonical});
    }};
}

TEST(ADivergedMember, YieldsTheLeadershipUntilItAgreesAgain) {
    expect_to_depend_on(Fault::diverged_member_trusted, [](sim::Run& run) {
        std::int32_t odd_id = -1;
        Trio trio(run,
                  with_marked_snapshots([&](std::int32_t id) { return id == odd_id ? 1 : 0; }));
        auto& odd = *trio.leader;
        const auto await_sound_leader = [&] {
            run.await("a sound leader", 20 * kNanosPerSecond, [&] {
                trio.start_all();
                return trio.first->node->is_serving() || trio.second->node->is_serving();
            });
        };
        odd_id = odd.id;
        trio.snapshot(run);
        await_sound_leader();

        // Only the stored verdict can decide between the two members that start again.
        trio.end_all(run);
        trio.lose(*trio.second, true);
        await_sound_leader();
        trio.request_transfer(*trio.first, odd.id);
        trio.pass(kNanosPerSecond);
        if (!trio.first->node->is_serving())
            run.violation("the leadership went to a diverged member");

        trio.bring_back();
        trio.await_voters();
        odd_id = -1;
        trio.snapshot(run);
        trio.hand_over_to(odd);
        trio.serve_again("by the member that agrees again");
    });
}

TEST(ADivergedMember, DoesNotGiveItsSnapshotToAnEmptyMember) {
    expect_to_depend_on(Fault::diverged_member_trusted, [](sim::Run& run) {
        std::int32_t odd_id = -1;
        Trio trio(run,
                  with_marked_snapshots([&](std::int32_t id) { return id == odd_id ? 1 : 0; }));
        odd_id = trio.first->id;
        trio.snapshot(run);
        trio.wipe(*trio.second);
        trio.await_voters();
        if (!has_line(trio.second->node->notices, fmt::format("from member {}", trio.leader->id))) {
            run.violation("the snapshot did not come from the sound member");
        }
    });
}

TEST(ADivergedMember, WithCanonicalSnapshotsIsRepairedAlthoughAnotherMemberFails) {
    expect_to_depend_on(Fault::diverged_member_trusted, [](sim::Run& run) {
        std::int32_t odd_id = -1;
        auto spec =
            with_marked_snapshots([&](std::int32_t id) { return id == odd_id ? 1 : 0; }, true);
        spec.settings = {{"tern.cluster.retention.snapshots", "1"}};
        Trio trio(run, spec);
        trio.snapshot(run);
        auto& odd = *trio.leader;
        const auto log_id = odd.node->log_recording_id();
        odd_id = odd.id;
        ASSERT_TRUE(trio.request(odd, cluster::ControlToggle::snapshot));
        run.await("the verdict", 5 * kNanosPerSecond,
                  [&] { return has_line(odd.node->notices, "outvoted"); });
        trio.lose(*trio.second, true);
        run.await("its restart", kStoryPatienceNs, [&] { return !odd.node->is_running(); });
        EXPECT_TRUE(has_line(odd.node->findings(), "on which a quorum agrees"));
        trio.start_all();
        run.await("its vote to count", kStoryPatienceNs, [&] { return odd.node->is_in_office(); });
        trio.bring_back();
        trio.await_voters();
        trio.hand_over_to(odd);
        trio.serve_again("by the repaired member");
        EXPECT_EQ(odd.node->log_recording_id(), log_id);
        EXPECT_FALSE(has_line(odd.node->findings(), "differ"));
    });
}

TEST(UnorderedSnapshots, CauseNeitherRestartsNorOutages) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run, with_marked_snapshots([&](std::int32_t) {
                      return run.prng().between({0, 2});
                  }));
        for (int round = 0; round < 8; ++round) {
            trio.snapshot(run);
            trio.serve_again("after a snapshot");
        }
        for (auto& member : trio.members()) EXPECT_EQ(member.node->lives(), 1);
        for (auto& client : trio.clients()) EXPECT_EQ(client->lost_sessions(), 0);
    });
}

TEST(AFailedAllocation, StopsTheMemberAndIsAppliedAfterItsRestart) {
    expect_to_depend_on(Fault::failed_allocation_skipped, [](sim::Run& run) {
        std::int32_t failing_id = -1;
        Trio trio(run, {.wrap_service = [&](std::int32_t id, auto kv) {
                      return std::make_shared<HookedService>(
                          std::move(kv), HookedService::Hooks{.before_command = [&failing_id, id] {
                              if (id != failing_id) return;
                              failing_id = -1;
                              throw std::bad_alloc();
                          }});
                  }});
        failing_id = trio.leader->id;
        await_error(run, *trio.leader, "lacks memory");
        run.await("it to stop", kStoryPatienceNs, [&] { return !trio.leader->node->is_running(); });
        trio.end();
    });
}

}  // namespace
}  // namespace tern::sim
