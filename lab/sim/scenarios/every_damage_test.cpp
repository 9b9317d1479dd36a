// Every kind of file of one follower is damaged in every way. The other follower is behind, and the
// leader starts last, so the damaged member's vote could elect a leader that lacks commands.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <string>
#include <tuple>
#include <vector>

#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::sim {
namespace {

using FileContent = std::vector<std::byte>;

constexpr auto kMemberFileKinds = std::to_array<std::string_view>(
    {"recording.log", "node-state.dat", "tern-state.dat", "tern-history.dat", "tern-spare.dat",
     "cluster-mark.dat", "cluster-mark-service-0.dat", "archive-mark.dat", "archive.catalog",
     "archive.catalog.checksums", "archive.zeros", "generation-", "log segment",
     "snapshot segment"});
constexpr auto kFileDamages =
    std::to_array<std::string_view>({"deleted", "emptied", "cut short", "first sector zeroed",
                                     "last sector zeroed", "garbage", "older"});

/// These leave the log as a crash up to a second earlier would have, and the commit position is
/// stored only once a second. They need tern.cluster.restart.needs.admission.
bool leaves_valid_earlier_state(std::string_view kind, std::string_view damage) {
    return kind == "log segment" && damage == "last sector zeroed";
}

std::string path_of_kind(StagedMember& member, platform::Storage& storage, std::string_view kind) {
    const auto& layout = member.node->layout();
    for (const auto& name : storage.list(layout.cluster_directory())) {
        if (kind == "generation-" && name.starts_with(kind))
            return platform::join_path(layout.cluster_directory(), name);
    }
    if (kind.starts_with("archive")) return platform::join_path(layout.archive_directory(), kind);
    if (!kind.ends_with("segment")) return platform::join_path(layout.cluster_directory(), kind);
    const cluster::RecordingLog log(storage, layout.cluster_directory(),
                                    cluster::RecordingLog::Open::read_only, 0);
    const auto id = kind == "log segment" ? log.find_last_term()->recording_id
                                          : log.latest_snapshots(1).at(1).recording_id;
    return fmt::format("{}/{}-0.rec", layout.archive_directory(), id);
}

FileContent damaged_content(sim::Run& run, FileContent bytes, std::string_view damage) {
    constexpr std::size_t kSector = 512;
    std::size_t used = bytes.size();
    while (used > 1 && bytes[used - 1] == std::byte{}) --used;
    const auto zero_sector_at = [&](std::size_t at) {
        std::ranges::fill(std::span(bytes).subspan(at, std::min(kSector, bytes.size() - at)),
                          std::byte{});
    };
    if (damage == "emptied" || bytes.empty()) return {};
    if (damage == "cut short") bytes.resize(used / 2);
    if (damage == "first sector zeroed") zero_sector_at(0);
    if (damage == "last sector zeroed") zero_sector_at((used - 1) / kSector * kSector);
    if (damage == "garbage")
        std::ranges::generate(bytes, [&] { return static_cast<std::byte>(run.prng().next()); });
    return bytes;
}

void expect_all_file_kinds_listed(StagedMember& member, platform::Storage& storage) {
    const auto& layout = member.node->layout();
    for (const auto& directory : {layout.cluster_directory(), layout.archive_directory()}) {
        for (const auto& name : storage.list(directory)) {
            EXPECT_TRUE(name.ends_with(".rec") || name.starts_with("generation-") ||
                        std::ranges::count(kMemberFileKinds, name) == 1)
                << name;
        }
    }
}

void damage_one_file(sim::Run& run, std::string_view kind, std::string_view damage) {
    const bool needs_setting = leaves_valid_earlier_state(kind, damage);
    Trio trio(
        run,
        {.sync_level = 1,
         .settings = {{"aeron.archive.segment.file.length", "4m"},
                      {"tern.cluster.restart.needs.admission", needs_setting ? "true" : "false"}}});
    auto& victim = *trio.first;
    auto& storage = victim.host->start("accident").platform().storage;
    trio.snapshot(run);
    auto path = path_of_kind(victim, storage, kind);
    const auto read = [&] {
        return storage.exists(path) ? cluster::read_whole_file(storage, path) : FileContent();
    };
    const auto older = read();
    for (int round = 0; round < 4; ++round) {  // recording.log grows into its second sector.
        trio.hand_over_to(*trio.second);
        trio.hand_over_to(*trio.leader);
    }
    trio.leave_second_behind();
    trio.lose(*trio.leader, true);
    victim.node->kill();
    expect_all_file_kinds_listed(victim, storage);
    if (kind == "generation-" && damage != "older") path = path_of_kind(victim, storage, kind);

    if (damage == "deleted") {
        storage.remove(path);
    } else {
        const auto content = damage == "older" ? older : damaged_content(run, read(), damage);
        const auto file = storage.exists(path) ? storage.open(path, platform::Access::read_write)
                                               : storage.create(path, {});
        file->truncate(0);
        file->write_at(0, content);
    }
    victim.node->set_may_fail(true);
    trio.give_time_to_elect();
    trio.bring_back();
    trio.serve_again("with the former leader");
    trio.wipe(victim);  // It may have refused to start, or may not have found the damage yet.
    trio.end();
}

class EveryDamage
    : public ::testing::TestWithParam<std::tuple<std::string_view, std::string_view>> {};

TEST_P(EveryDamage, LosesNoAcknowledgedCommand) {
    expect_to_work(
        [](sim::Run& run) {
            damage_one_file(run, std::get<0>(GetParam()), std::get<1>(GetParam()));
        },
        1);
}

INSTANTIATE_TEST_SUITE_P(Each, EveryDamage,
                         ::testing::Combine(::testing::ValuesIn(kMemberFileKinds),
                                            ::testing::ValuesIn(kFileDamages)),
                         [](const auto& test) {
                             auto name = fmt::format("{} {}", std::get<0>(test.param),
                                                     std::get<1>(test.param));
                             std::ranges::replace_if(
                                 name, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
                             return name;
                         });

TEST(ARecordingLogThatLostTerms, KeepsItsMemberFromVoting) {
    expect_to_depend_on(Fault::lost_terms_unnoticed,
                        [](sim::Run& run) { damage_one_file(run, "recording.log", "cut short"); });
}

}  // namespace
}  // namespace tern::sim
