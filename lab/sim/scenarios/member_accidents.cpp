#include "lab/sim/scenarios/member_accidents.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "tern/archive/catalog.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/node_state_file.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kRepairedWithinNs = 120 * kNanosPerSecond;
constexpr std::uint32_t kAccidentIsWipePpm = 150'000;
constexpr std::uint32_t kAccidentIsForeignPpm = 80'000;
constexpr std::uint32_t kOnlyArchiveIsWipedPpm = 300'000;
constexpr std::uint32_t kFlipIsInSegmentPpm = 450'000;
/// The chance that a flip outside the segment files hits another file of the archive.
constexpr std::uint32_t kFlipIsInArchivePpm = 450'000;
/// The next accident comes so soon that the member is still repairing this one.
constexpr std::uint32_t kQuickAccidentPpm = 400'000;

}  // namespace

MemberAccidents::MemberAccidents(Run& run, MembersStage& stage)
    : run_(run),
      stage_(stage),
      victim_(stage.members()[static_cast<std::size_t>(
          run.prng().between({0, std::ssize(stage.members()) - 1}))]) {
    victim_.node->set_may_fail(true);
}

void MemberAccidents::step() {
    if (run_.now_ns() < next_ns_) return;
    auto& prng = run_.prng();
    const auto most_ns =
        prng.chance(kQuickAccidentPpm) ? 300 * kNanosPerMilli : 5 * kNanosPerSecond;
    next_ns_ = run_.now_ns() + prng.between({0, most_ns});
    if (!stage_.can_spare(victim_)) return;
    if (victim_.is_foreign || prng.chance(kAccidentIsWipePpm)) {
        if (victim_.is_foreign || !prng.chance(kOnlyArchiveIsWipedPpm)) return stage_.wipe(victim_);
        run_.tell(victim_.host->name() + " loses its archive");
        victim_.node->kill();
        const auto& layout = victim_.node->layout();
        if (!victim_.host->start("accident").platform().storage.exists(layout.directory)) return;
        return victim_.host->disk().bring_back(layout.archive_directory(), {});
    }
    auto& process = victim_.host->start("accident");
    try {
        if (prng.chance(kAccidentIsForeignPpm)) {
            make_foreign(process.platform());
        } else {
            flip_bit(process.platform().storage);
        }
    } catch (const Error&) {  // The disk is failing, or the file is missing or damaged already.
    }
    process.kill();
}

std::string MemberAccidents::choose_file(platform::Storage& storage) {
    auto& prng = run_.prng();
    const auto& layout = victim_.node->layout();
    const bool is_segment = prng.chance(kFlipIsInSegmentPpm);
    const auto directory = is_segment || prng.chance(kFlipIsInArchivePpm)
                               ? layout.archive_directory()
                               : layout.cluster_directory();
    auto names = storage.list(directory);
    std::erase_if(names, [&](const std::string& name) {
        return name.ends_with(".rec") != is_segment || name.ends_with("-error.log");
    });
    if (names.empty()) throw Error("no files");
    const auto& name = names[static_cast<std::size_t>(prng.between({0, std::ssize(names) - 1}))];
    // A running member has these mapped, so a flip would be a fault of memory, not of the disk.
    if (name == cluster::kNodeStateFileName || name == archive::kCatalogFileName ||
        name.contains("-mark")) {
        victim_.node->kill();
    }
    return platform::join_path(directory, name);
}

void MemberAccidents::flip_bit(platform::Storage& storage) {
    const auto path = choose_file(storage);
    const auto bytes = cluster::read_whole_file(storage, path);
    const auto is_used = [](std::byte byte) { return byte != std::byte{}; };
    const auto first = std::ranges::find_if(bytes, is_used) - bytes.begin();
    const auto end = bytes.rend() - std::find_if(bytes.rbegin(), bytes.rend(), is_used);
    if (first >= end) return;
    const auto offset = run_.prng().between({first, end - 1});
    const auto bit = run_.prng().between({0, 7});
    run_.tell(
        fmt::format("{}: bit {} of byte {} of {} flips", victim_.host->name(), bit, offset, path));
    const auto flipped = bytes[static_cast<std::size_t>(offset)] ^ static_cast<std::byte>(1 << bit);
    const auto file = storage.open(path, platform::Access::read_write);
    file->write_at(offset, {&flipped, 1});
    file->sync(false);
}

/// Its data becomes that of a cluster which has seen more elections, so that it would win one.
void MemberAccidents::make_foreign(platform::Platform platform) {
    const auto directory = victim_.node->layout().cluster_directory();
    victim_.node->kill();
    cluster::MemberStateFile file(platform.storage, directory);
    cluster::RecordingLog log(platform.storage, directory,
                              cluster::RecordingLog::Open::create_or_read_write, 1);
    if (!file.state() || log.find_last_term() == nullptr) return;
    run_.tell(victim_.host->name() + " gets the directories of another cluster");
    victim_.is_foreign = true;
    file.save(cluster::MemberState{.member_id = victim_.id,
                                   .identity = cluster::ClusterIdentity::generate(platform.random),
                                   .is_sealed = true});
    const auto last = *log.find_last_term();
    log.ensure_coherent(last.recording_id, 0, 0, last.leadership_term_id + 5,
                        last.term_base_log_position, cluster::kNullPosition, 0);
}

void MemberAccidents::await_repair() {
    if (victim_.is_foreign) stage_.wipe(victim_);
    victim_.node->kill();  // Its small files are read only at a start.
    run_.await(victim_.host->name() + " to repair itself", kRepairedWithinNs, [&] {
        stage_.start_all();
        auto* node = victim_.node->node();
        if (node == nullptr || node->module() == nullptr) return false;
        const auto status = node->module()->status();
        return status.is_voter && !status.has_damage && status.scrub_passes > 0;
    });
}

}  // namespace tern::sim
