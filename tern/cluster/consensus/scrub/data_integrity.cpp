#include "tern/cluster/consensus/scrub/data_integrity.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/archive/catalog.hpp"
#include "tern/archive/damage_report.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/log/stored_recording.hpp"

namespace tern::cluster {
namespace {

/// Two members that find damage at the same time hear of each other within this many heartbeats.
constexpr std::int64_t kHeartbeatsBeforeRepair = 3;
constexpr std::int64_t kFileCheckIntervalNs = kNanosPerSecond;

}  // namespace

int DataIntegrity::poll() {
    // Alone, a member can repair nothing. It reads data back only before it deletes older data.
    if (damage_ || (core_.is_single_member() && core_.ctx.retained_snapshots <= 0)) return 0;
    if (termination_.is_pending()) {
        scrubber_.pause();
        return 0;
    }
    try {
        return scrubber_.poll();
    } catch (const DamagedData& damage) {
        on_damage(damage.what());
        return 1;
    }
}

void DataIntegrity::slow_tick() {
    if (core_.is_single_member()) return;
    // A replay for a follower that is catching up can meet damage, too.
    if (const auto& error = core_.archive->damaged_replay();
        error && !damage_ && archive::proves_damage(error->message)) {
        on_damage(error->message);
    }
    if (!damage_ && core_.now_ns() >= next_file_check_ns_) check_files();
    if (damage_) repair();
    compare();
}

void DataIntegrity::check_log_end(std::int64_t end) {
    const auto& archive = core_.ctx.archive_directory;
    if (damage_ || archive.empty() || core_.log_recording_id() == -1 || end == checked_end_) return;
    auto& storage = core_.platform.storage;
    try {
        const auto recording = find_recording(storage, archive, core_.log_recording_id());
        static_cast<void>(StoredMessageReader(storage, recording, end).next(end));
        // While the failed copy still extends the recording, a damaged last frame is out of sight.
        if (recording.end >= end) checked_end_ = end;
    } catch (const DamagedRecording& damage) {
        on_damage(damage.what());
    } catch (const Error& failure) {
        core_.errors.report(failure);
    }
}

/// Writes to a deleted file succeed, so the files that are kept open are looked up by name.
std::string DataIntegrity::find_missing_file() const {
    std::vector<std::string> paths;
    for (const auto name : {kRecordingLogFileName, kNodeStateFileName, kMemberStateFileName})
        paths.push_back(platform::join_path(core_.files.directory(), name));
    if (const auto& archive = core_.ctx.archive_directory; !archive.empty()) {
        paths.push_back(platform::join_path(archive, archive::kCatalogFileName));
        const auto segment = core_.log_extent.segment_name(core_.commit_position());
        if (!segment.empty() && !core_.is_electing())
            paths.push_back(platform::join_path(archive, segment));
    }
    const auto missing = std::ranges::find_if(
        paths, [&](const auto& path) { return !core_.platform.storage.exists(path); });
    return missing == paths.end() ? "" : *missing;
}

/// A file must be missing twice, because the archive may be about to create it.
void DataIntegrity::check_files() {
    next_file_check_ns_ = core_.now_ns() + kFileCheckIntervalNs;
    const auto before = std::exchange(missing_file_, find_missing_file());
    if (!before.empty() && before == missing_file_ && !planted(Fault::missing_data_not_repaired))
        on_damage(missing_file_ + " is missing");
}

void DataIntegrity::on_damage(const std::string& description) {
    scrubber_.pause();
    damage_ = {description, core_.now_ns()};
    core_.errors.event(
        fmt::format(
            "this member's data is damaged: {}. {}", description,
            core_.is_single_member()
                ? "It deletes no older data until it is restarted. Take a new snapshot first"
                : "The member will replace it as soon as a quorum of the other members is "
                  "serving"),
        Severity::error);
}

void DataIntegrity::repair() {
    const auto since_ns =
        damage_->found_ns + kHeartbeatsBeforeRepair * core_.ctx.leader_heartbeat_interval_ns;
    const auto fresh_ns =
        std::max(since_ns, core_.now_ns() - core_.ctx.leader_heartbeat_timeout_ns);
    const auto& peers = core_.standing.peers();
    const auto is_voter = [&](const Peer& peer) {
        return !peer.is_learner && peer.status && peer.status->asked_ns >= fresh_ns &&
               peer.status->identity == core_.standing.state().identity &&
               peer.status->testimony.standing == rules::Standing::voter;
    };
    // Of several damaged members, the one with the lowest id goes first.
    const auto can_serve = [&](const Peer& peer) {
        return is_voter(peer) && peer.status->testimony.office != rules::Office::none &&
               (!peer.status->has(status_flags::kDamaged) || peer.id > core_.ctx.member_id);
    };
    if (termination_.is_pending()) return;
    if (std::cmp_greater_equal(std::ranges::count_if(peers.all(), can_serve), peers.quorum())) {
        throw DamagedData(damage_->description);
    }
    if (core_.role() != Role::leader || core_.is_electing() ||
        core_.now_ns() < damage_->next_transfer_ns)
        return;
    // A follower may be waiting for the damaged part of the log, which another leader can supply.
    // Only a transfer ensures that this member does not win again with the longest log.
    for (const Peer& peer : peers.all()) {
        if (!can_serve(peer) || !can_take_over(peer)) continue;
        damage_->next_transfer_ns = core_.now_ns() + (2 * core_.ctx.leader_heartbeat_timeout_ns);
        (void)core_.counters.at(ModuleCounter::successor).compare_and_set(-1, peer.id);
        return;
    }
    if (std::ranges::any_of(peers.all(), can_serve) &&
        !std::exchange(damage_->has_stepped_down, true)) {
        core_.stand_aside();
        core_.enter_election("the leader steps down, because its data is damaged");
    }
}

/// A less fit member would hand the leadership back.
bool DataIntegrity::can_take_over(const Peer& peer) const {
    const auto* member = find_member(core_.members, peer.id);
    return member != nullptr && core_.keeps_up(*member) &&
           severity(core_.fitness.of(peer.id)) <= severity(core_.fitness.own()) &&
           core_.state() == ModuleState::active && core_.ctx.appointed_leader_id == -1 &&
           !planted(Fault::impaired_leader_stays);
}

/// Two members with the same other outcomes must not outvote the one that has the recorded ones. An
/// exception may turn out to be such an outcome, until it has a verdict.
SnapshotDigest DataIntegrity::own_digest() {
    if (core_.standing.repair_position() > 0) return {};
    const auto digest = scrubber_.digest();
    const bool is_installed =
        digest.position > 0 && digest.position == core_.standing.state().installed_position;
    if (!is_installed && !core_.may_be_copy(digest.position)) own_digest_ = digest;
    return own_digest_.position < core_.reports.vote().first_failure() ? own_digest_
                                                                       : SnapshotDigest{};
}

void DataIntegrity::judge(bool is_outvoted) {
    if (is_outvoted == core_.standing.state().is_diverged ||
        planted(Fault::diverged_member_trusted))
        return;
    is_outvoted ? core_.standing.set_diverged(true)
                : core_.standing.set_agreeing(own_digest_.position);
    if (!is_outvoted) return core_.notify("this member's snapshot agrees with a quorum again");
    core_.notify(fmt::format(
        "a quorum has outvoted this member's snapshot, so it offers no snapshot, and leads only if "
        "no other member can. {}",
        core_.versions.are_snapshots_canonical()
            ? "It will restart from the quorum's snapshot"
            : "To repair it, correct its service, and start it with its directories moved away"));
}

void DataIntegrity::compare() {
    const auto next = compare_snapshots(core_.ctx.member_id, own_digest(),
                                        core_.standing.state().identity, core_.standing.peers());
    const bool is_news =
        next && next != comparison_ && !planted(Fault::snapshot_difference_ignored);
    if (is_news && next->is_outvoted) judge(*next->is_outvoted);
    if (is_news) comparison_ = *next;
    core_.counters.set(ModuleCounter::compared_position, comparison_.position);
    core_.counters.set(ModuleCounter::differing_member, comparison_.member_id);
    core_.counters.set(ModuleCounter::snapshot_comparison, std::to_underlying(comparison_.result));
    if (!is_news || comparison_.result != ComparisonResult::different) return;
    core_.errors.event(
        fmt::format("{}. Check that every member runs the same version of a deterministic service, "
                    "and that it writes its snapshots in a fixed order",
                    describe_difference(comparison_.member_id, comparison_.position)),
        Severity::error);
}

}  // namespace tern::cluster
