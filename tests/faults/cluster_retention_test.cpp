// A loaded cluster goes through snapshot-and-purge cycles while its members are killed. Its use of
// resources must not grow. `./dev soak retention` runs 1,000 cycles.

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/platform/sim/prng.hpp"
#include "tests/support/cluster_rig.hpp"
#include "tests/support/soak_number.hpp"

namespace tern::support {
namespace {

class ClusterRetention : public ::testing::Test {
  protected:
    enum Resource : std::uint8_t { kDiskKib, kMemoryKib, kOpenFiles, kRestartMs };
    static constexpr std::array kResourceNames{"disk, KiB", "memory, KiB", "open files",
                                               "restart, ms"};
    static constexpr std::size_t kTenths = 10;

    ClusterRetention() {
        rig_.set("aeron.cluster.log.channel", "aeron:udp?term-length=128k");
        rig_.set("aeron.archive.segment.file.length", "128k");
        rig_.set("aeron.archive.file.sync.level", "1");
        rig_.set("aeron.archive.catalog.file.sync.level", "1");
        rig_.set("tern.cluster.snapshot.log.length", "64k");
        rig_.set("tern.cluster.retention.snapshots", "3");
        // With odd seeds, a follower takes the snapshots whenever one can be spared.
        rig_.set("tern.cluster.snapshot.on.follower",
                 soak_number("TERN_SOAK_SEED", 1) % 2 == 1 ? "true" : "false");
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
        await_voters();
        rig_.user().set_max_unanswered(64);
        rig_.user().open();
    }

    void await_voters() {
        rig_.await("all members to be voters", [&] {
            return std::ranges::all_of(std::array{0, 1, 2}, [&](std::int32_t id) {
                return rig_.is_in_office(id) &&
                       rig_.member(id).files.counter(cluster::kRecoveryStageTypeId) == 0;
            });
        });
    }

    cluster::RecordingLog recording_log_of(std::int32_t id) {
        return {rig_.platform().storage, rig_.member(id).files.cluster_directory(),
                cluster::RecordingLog::Open::read_only, 0};
    }

    void await_snapshot() {
        const std::int64_t before = snapshot_position_;
        rig_.await("an automatic snapshot", [&] {
            const std::int32_t leader = rig_.leader();
            if (leader == -1) return false;
            const auto latest = recording_log_of(leader).latest_snapshots(1);
            if (!latest.empty()) snapshot_position_ = latest.front().log_position;
            return snapshot_position_ > before;
        });
    }

    /// The others keep their log for a while after they last heard from a member.
    void await_deletion_of_latest_snapshot() {
        const auto is_old = [&](const cluster::RecordingLogEntry& entry) {
            return entry.is_valid_snapshot() && entry.log_position <= snapshot_position_;
        };
        rig_.await("the leader to delete its old snapshots", [&] {
            const std::int32_t leader = rig_.leader();
            if (leader == -1) return false;
            const auto log = recording_log_of(leader);
            return std::ranges::none_of(log.entries(), is_old);
        });
    }

    void note(Resource resource, std::int64_t value) {
        samples_[resource][tenth_].push_back(value);
    }

    /// The highest of the members' values, because one that has just started uses less.
    void measure() {
        const std::array members{use_of(0), use_of(1), use_of(2)};
        for (const auto resource : {kDiskKib, kMemoryKib, kOpenFiles}) {
            note(resource,
                 std::max({members[0][resource], members[1][resource], members[2][resource]}));
        }
    }

    std::array<std::int64_t, 3> use_of(std::int32_t id) {
        namespace fs = std::filesystem;
        const auto& files = rig_.member(id).files;
        std::int64_t blocks = 0;
        for (const auto& directory : {files.archive_directory(), files.cluster_directory()}) {
            for (const auto& file : fs::directory_iterator(directory)) {
                struct stat status {};
                if (::stat(file.path().c_str(), &status) == 0) blocks += status.st_blocks;
            }
        }
        const fs::path process = fmt::format("/proc/{}", files.driver_pid());
        std::int64_t pages = 0;
        std::ifstream(process / "statm") >> pages >> pages;  // the second is the resident size
        return {blocks / 2, pages * 4, std::distance(fs::directory_iterator(process / "fd"), {})};
    }

    /// A graceful restart is timed, because after a kill the member waits for a fixed time.
    void restart(std::int32_t id, bool is_killed) {
        is_killed ? rig_.kill(id) : rig_.terminate(id);
        const std::int64_t begin_ns = rig_.platform().clock.nano_time();
        rig_.start(id);
        await_voters();
        if (is_killed) return;
        note(kRestartMs, (rig_.platform().clock.nano_time() - begin_ns) / kNanosPerMilli);
    }

    [[nodiscard]] std::int64_t median(Resource resource, std::size_t tenth) {
        auto& values = samples_[resource][tenth];
        std::ranges::sort(values);
        return values.empty() ? 0 : values[values.size() / 2];
    }

    /// The most that the last tenth of a short run may use. Its few samples depend on timing: the
    /// members warm up slowly, and one slow snapshot multiplies the log between two snapshots.
    [[nodiscard]] std::int64_t short_run_limit(Resource resource) {
        if (resource == kDiskKib) {
            const auto recent_log = snapshot_position_ - first_positions_[kTenths - 3];
            return median(resource, 1) + recent_log / 1024;
        }
        std::int64_t highest = 0;
        for (std::size_t tenth = 1; tenth < kTenths / 2; ++tenth) {
            highest = std::max(highest, median(resource, tenth));
        }
        return highest + highest / 2;
    }

    void begin_tenth(std::size_t tenth) {
        tenth_ = tenth;
        first_positions_.at(tenth) = snapshot_position_;
    }

    ClusterRig rig_{kNanosPerSecond};

  private:
    std::size_t tenth_ = 0;
    std::int64_t snapshot_position_ = 0;
    std::array<std::int64_t, kTenths> first_positions_{};
    std::array<std::array<std::vector<std::int64_t>, kTenths>, kResourceNames.size()> samples_;
};

TEST_F(ClusterRetention, UsesNoMoreResourcesAtTheEndAndTakesBackAnAbsentMember) {
    const std::uint64_t per_tenth =
        std::max<std::uint64_t>(soak_number("TERN_SOAK_ROUNDS", 60) / kTenths, 6);
    platform::sim::Prng prng(soak_number("TERN_SOAK_SEED", 1));
    const auto any_member = [&] { return static_cast<std::int32_t>(prng.between({0, 2})); };
    for (std::size_t tenth = 0; tenth < kTenths; ++tenth) {
        begin_tenth(tenth);
        const std::int32_t absent = tenth == kTenths / 2 ? any_member() : -1;
        if (absent != -1) rig_.kill(absent);
        for (std::uint64_t cycle = 1; cycle <= per_tenth; ++cycle) {
            await_snapshot();
            if (absent != -1) continue;
            measure();
            if (prng.chance(50'000)) restart(any_member(), true);
            if (cycle % 6 == 0)
                restart((rig_.await_all_in_office() + 1) % ClusterRig::kMembers, false);
        }
        if (absent != -1) {
            await_deletion_of_latest_snapshot();
            rig_.start(absent);
            rig_.await_output(absent, "copying the snapshot");
            await_voters();
        }
        fmt::print(stderr, "{} of {} cycles\n", (tenth + 1) * per_tenth, kTenths * per_tenth);
    }
    fmt::print("{:<16}{:>14}{:>14}\n", "median", "second tenth", "last tenth");
    for (const auto resource : {kDiskKib, kMemoryKib, kOpenFiles, kRestartMs}) {
        const auto early = median(resource, 1);
        const auto late = median(resource, kTenths - 1);
        fmt::print("{:<16}{:>14}{:>14}\n", kResourceNames.at(resource), early, late);
        if (resource == kRestartMs) continue;
        const auto limit = per_tenth < 50 ? short_run_limit(resource) : early + early / 5;
        EXPECT_LE(late, limit) << kResourceNames.at(resource);
    }
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        EXPECT_FALSE(rig_.output(id).contains("differs")) << rig_.output(id);
    }
    rig_.shut_down();
}

}  // namespace
}  // namespace tern::support
