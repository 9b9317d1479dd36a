#pragma once
// For scripted tests of a three-member cluster, and of its members' files.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "lab/sim/scenarios/members_story.hpp"
#include "tern/base/planted_fault.hpp"
#include "tests/support/soak_number.hpp"

namespace tern::sim {

using StagedMember = MembersStage::Member;

/// A serving cluster of three, with its members named by their roles at the start.
struct Trio : ServingCluster {
    explicit Trio(Run& its_run, const MembersSpec& spec = {})
        : ServingCluster(its_run, spec), run(its_run) {
        await_all_active();
        leader = &await_leader();
        first = &members()[static_cast<std::size_t>((leader->id + 1) % 3)];
        second = &members()[static_cast<std::size_t>((leader->id + 2) % 3)];
    }

    /// `second` stops, and the other two commit entries that it lacks.
    void leave_second_behind() {
        lose(*second, true);
        for (int i = 0; i < 10; ++i) serve_again("without one follower");
    }
    void expect_no_leader(const char* when) {
        for (int i = 0; i < 150; ++i) {  // longer than a restart after a kill, and every timeout
            start_all();
            pass(100 * kNanosPerMilli);
            if (ServingCluster::leader() != nullptr)
                run.violation(fmt::format("a leader {}", when));
        }
    }
    /// If the running members can elect a leader, they do, and serve the clients.
    void give_time_to_elect() {
        for (int i = 0; i < 12 && ServingCluster::leader() == nullptr; ++i) {
            start_all();
            pass(500 * kNanosPerMilli);
        }
        pass(200 * kNanosPerMilli);
    }
    void hand_over_to(StagedMember& successor) {
        run.await("the leadership transfer", kStoryPatienceNs, [&] {
            auto* current = ServingCluster::leader();
            if (current != nullptr && current != &successor)
                request_transfer(*current, successor.id);
            return current == &successor && are_all_active();
        });
    }
    void stop(StagedMember& member) {
        member.node->ask_to_end();
        run.await("it to stop", kStoryPatienceNs, [&] { return !member.node->is_running(); });
    }
    void await_voters() {
        await_all_active();
        run.await("all to be voters", kStoryPatienceNs, [&] {
            return std::ranges::all_of(members(), [](auto& one) { return one.node->is_voter; });
        });
    }
    void end() {
        bring_back();
        await_voters();
        serve_again("by all");
        finish();
    }

    Run& run;
    StagedMember* leader;
    StagedMember* first;
    StagedMember* second;
};

inline bool has_line(const std::vector<std::string>& lines, std::string_view part) {
    return std::ranges::any_of(lines, [&](const std::string& line) { return line.contains(part); });
}

inline void await_error(Run& run, StagedMember& member, const std::string& part) {
    member.node->set_may_fail(true);
    run.await("the error: " + part, kStoryPatienceNs, [&] {
        if (has_line(member.node->findings(), part)) return true;
        if (!member.node->is_running()) member.node->start();
        return false;
    });
}

/// The story must end badly with the fault planted, for one of its first seeds.
inline void expect_to_depend_on(Fault fault, void (*story)(Run& run)) {
    expect_to_work(story);
#ifdef TERN_PLANTED_FAULTS
    if (support::soak_number("TERN_PROVE", 1) == 0)
        return;  // `./dev test` leaves it to `./dev prove`.
    const PlantedFault planted(fault);
    bool is_found = false;
    for (std::uint64_t seed = 1; seed <= 40 && !is_found; ++seed) {
        is_found = !play({"", "", "", story}, {.seed = seed}).is_good();
    }
    EXPECT_TRUE(is_found) << to_string(fault);
#else
    (void)fault;
#endif
}

/// Runs `action` on the member's disk, in a process of its own.
inline auto with_storage(StagedMember& member, auto&& action) {
    auto& process = member.host->start("tool");
    auto result = action(process.platform().storage);
    process.kill();
    return result;
}

/// Flips a bit in a file, whose path is relative to the member's directory.
inline void flip(StagedMember& member, const std::string& path, int offset, int bit = 0) {
    with_storage(member, [&](platform::Storage& storage) {
        const auto file = storage.open(platform::join_path(member.node->layout().directory, path),
                                       platform::Access::read_write);
        std::byte byte{};
        EXPECT_EQ(file->read_at(offset, {&byte, 1}), 1U);
        byte ^= std::byte{1} << bit;
        file->write_at(offset, {&byte, 1});
        return true;
    });
}

inline std::vector<std::string> segment_files(StagedMember& member) {
    auto names = with_storage(member, [&](platform::Storage& storage) {
        return storage.list(member.node->layout().archive_directory());
    });
    std::erase_if(names, [](const std::string& name) { return !name.ends_with(".rec"); });
    return names;
}

inline bool has_segments(StagedMember& member, std::int64_t recording_id) {
    return std::ranges::any_of(segment_files(member), [&](const std::string& name) {
        return name.starts_with(fmt::format("{}-", recording_id));
    });
}

}  // namespace tern::sim
