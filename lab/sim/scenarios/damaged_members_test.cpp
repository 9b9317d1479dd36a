// A bit flips in a recorded frame of one member. That member names the file and repairs itself,
// and neither the clients nor the other members ever see the damage.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/scenarios/members_story.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim::members_damage {
namespace {

using Member = MembersStage::Member;

/// The first segment file of one of a member's recordings.
class FirstSegment {
  public:
    FirstSegment(Member& member, std::int64_t recording_id)
        : member_(member),
          path_(platform::join_path(member.node->layout().archive_directory(),
                                    archive::segment_file_name(recording_id, 0))) {}

    [[nodiscard]] std::vector<std::int64_t> frames() const {
        std::vector<std::int64_t> positions;
        with_file([&](platform::File& file) {
            std::int32_t length = 0;
            for (std::int64_t at = 0; at < file.size();
                 at += archive::aligned_frame_length(length)) {
                (void)file.read_at(at, std::as_writable_bytes(std::span(&length, 1)));
                if (length == 0) break;
                positions.push_back(at);
            }
        });
        return positions;
    }

    /// Flips one of the first 64 bytes' bits, apart from the padding. Half of them are the
    /// header's.
    void flip_bit_of(Run& run, std::int64_t frame) {
        member_.node->set_may_fail(true);
        auto bit = run.prng().between({0, 8 * 64 - 1});
        with_file([&](platform::File& file) {
            std::int32_t length = 0;
            (void)file.read_at(frame, std::as_writable_bytes(std::span(&length, 1)));
            bit %= 8 * std::int64_t{std::clamp(length, 32, 64)};
            run.tell(fmt::format("bit {} of the frame at {} of {} flips", bit, frame, path_));
            std::byte byte{};
            (void)file.read_at(frame + bit / 8, {&byte, 1});
            byte ^= static_cast<std::byte>(1 << (bit % 8));
            file.write_at(frame + bit / 8, {&byte, 1});
        });
    }

    /// Leaves only a damaged header, from which the frame's length cannot be known.
    void destroy_last_frame() {
        member_.node->set_may_fail(true);
        std::string bytes(32, 'x');
        bytes.resize(4096);
        const auto frame = frames().back();
        with_file([&](platform::File& file) { file.write_at(frame, as_bytes(bytes)); });
    }

  private:
    template <typename Use>
    void with_file(const Use& use) const {
        auto& process = member_.host->start("editor");
        use(*process.platform().storage.open(path_, platform::Access::read_write));
        process.kill();
    }

    Member& member_;
    std::string path_;
};

std::int64_t draw_frame(Run& run, const std::vector<std::int64_t>& frames, std::int64_t from,
                        std::int64_t to) {
    return frames.at(static_cast<std::size_t>(run.prng().between({from, to - 1})));
}

/// Nobody does more than restart the member.
void await_repair_and_finish(Run& run, ServingCluster& cluster, Member& damaged) {
    const auto damaged_log = damaged.node->log_recording_id();
    run.await("the repair", kStoryPatienceNs, [&] {
        cluster.start_all();
        return cluster.are_all_active() && damaged.node->is_voter &&
               damaged.node->log_recording_id() != damaged_log;
    });
    cluster.finish();
}

/// The member keeps its data, and does not even restart.
void await_patch_and_finish(Run& run, ServingCluster& cluster, Member& damaged) {
    run.await("the repair in place", kStoryPatienceNs,
              [&] { return has_line(damaged.node->notices, "the log is intact again"); });
    if (!has_line(damaged.node->findings(), "0-0.rec"))
        run.violation("the member does not name the file");
    cluster.finish();
}

void damage_the_log_of_a_killed_follower(Run& run) {
    ServingCluster cluster(run, {.sync_level = run.prng().between({0, 1})});
    cluster.await_all_active();
    cluster.pass(kNanosPerSecond);
    Member& follower = *cluster.follower();
    follower.node->kill();
    FirstSegment log(follower, follower.node->log_recording_id());
    const auto frames = log.frames();
    log.flip_bit_of(run, draw_frame(run, frames, 0, std::ssize(frames) / 2));
    follower.node->start();
    await_patch_and_finish(run, cluster, follower);
}

/// The only intact copy is out of reach at first.
void damage_two_snapshots(Run& run) {
    Trio trio(run);
    trio.snapshot(run);
    trio.end_all(run);
    for (Member* const member : {trio.leader, trio.first}) {
        // The service's snapshot and the module's follow the log.
        FirstSegment snapshot(*member,
                              member->node->log_recording_id() + run.prng().between({1, 2}));
        const auto frames = snapshot.frames();
        snapshot.flip_bit_of(run, draw_frame(run, frames, 0, std::ssize(frames)));
        member->node->start();
    }
    trio.pass(3 * kNanosPerSecond);
    trio.end();
    for (const Member* const member : {trio.leader, trio.first}) {
        if (!has_line(member->node->findings(), "-0.rec"))
            run.violation("the member does not name the file");
    }
}

void damage_what_a_follower_needs_from_the_leader(Run& run) {
    ServingCluster cluster(run);
    cluster.await_all_active();
    Member& leader = cluster.await_leader();
    Member& follower = *cluster.follower();
    follower.node->kill();
    FirstSegment log(leader, leader.node->log_recording_id());
    const auto known_to_follower = std::ssize(log.frames());
    cluster.pass(2 * kNanosPerSecond);
    const auto frames = log.frames();
    log.flip_bit_of(run, draw_frame(run, frames, known_to_follower + 10, std::ssize(frames)));
    follower.node->start();
    await_patch_and_finish(run, cluster, leader);
}

void damage_what_nobody_needs(Run& run) {
    ServingCluster cluster(run, {.settings = {{"tern.cluster.scrub.interval", "2s"}}});
    cluster.await_all_active();
    cluster.snapshot(run);
    Member& leader = cluster.await_leader();
    FirstSegment log(leader, leader.node->log_recording_id());
    const auto frames = log.frames();
    log.flip_bit_of(run, draw_frame(run, frames, 0, std::ssize(frames) / 2));
    await_patch_and_finish(run, cluster, leader);
}

/// The member must copy the rest of that term before it replays its own log.
TEST(MembersDamage, InTheLastFrameIsRepairedAfterAnElection) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run, {.members = 5});
        cluster.await_all_active();
        Member& follower = *cluster.follower();
        cluster.lose(follower, true);
        FirstSegment(follower, follower.node->log_recording_id()).destroy_last_frame();
        cluster.pass(200 * kNanosPerMilli);
        cluster.await_leader().node->kill();
        cluster.await_leader();
        cluster.bring_back();
        await_repair_and_finish(run, cluster, follower);
    });
}

TEST(MembersDamage, IsFoundByTheScrub) { expect_to_work(damage_what_nobody_needs); }

TEST(MembersDamage, InTheLogIsRepaired) { expect_to_work(damage_the_log_of_a_killed_follower); }

TEST(MembersDamage, InTheSnapshotsOfAMajorityIsRepaired) {
    expect_to_depend_on(Fault::damaged_snapshot_costs_vote, damage_two_snapshots);
}

/// One member has failed to take the snapshot, and another loses its disk.
TEST(MembersDamage, InTheOnlyCopyOfASnapshotIsSurvived) {
    expect_to_depend_on(Fault::peers_last_snapshot_deleted, [](sim::Run& run) {
        std::int32_t failing_id = -1;
        Trio trio(run, {.settings = {{"tern.cluster.retention.snapshots", "1"},
                                     {"aeron.archive.segment.file.length", "64k"}},
                        .wrap_service = [&](std::int32_t id, const auto& kv) {
                            return std::make_shared<HookedService>(
                                kv,
                                HookedService::Hooks{.before_snapshot = [&, id](cluster::Cluster&) {
                                    if (id == failing_id) throw Error("cannot save");
                                }});
                        }});
        trio.snapshot(run);
        const auto end = trio.checks().history().end_position() + (256 << 10);
        run.await("a longer log", kStoryPatienceNs,
                  [&] { return trio.checks().history().end_position() >= end; });
        failing_id = trio.second->id;
        trio.snapshot(run);
        trio.pass(2 * kNanosPerSecond);
        trio.end_all(run);
        failing_id = -1;
        FirstSegment snapshot(*trio.leader, trio.leader->node->log_recording_id() + 3);
        snapshot.flip_bit_of(run, snapshot.frames().front());
        trio.wipe(*trio.first);
        trio.end();
    });
}

TEST(MembersDamage, InTheLeadersLogDoesNotReachAFollower) {
    expect_to_work(damage_what_a_follower_needs_from_the_leader);
}

#ifdef TERN_PLANTED_FAULTS
TEST(MembersDamage, ShowsWhenReplaysIgnoreChecksums) {
    const PlantedFault planted(Fault::replay_checksum_ignored);
    for (const auto story : {damage_the_log_of_a_killed_follower, damage_two_snapshots,
                             damage_what_a_follower_needs_from_the_leader}) {
        // Some bits of a header are checked without the checksum, so one seed is not enough.
        std::uint64_t seed = 1;
        while (play({"", "", "", story}, {.seed = seed}).is_good()) ASSERT_LE(++seed, 3U);
    }
}

TEST(MembersDamage, ShowsWhenNothingIsRepaired) {
    const PlantedFault planted(Fault::damage_not_repaired);
    EXPECT_FALSE(play({"", "", "", damage_two_snapshots}, {.seed = 1}).is_good());
}
#endif

}  // namespace
}  // namespace tern::sim::members_damage
