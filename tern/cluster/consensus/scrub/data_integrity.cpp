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

int DataIntegrity::poll(bool may_scrub) {
    if (damage_) return poll_log_repair();
    try {
        return stores_.poll() + poll_scrubber(may_scrub);
    } catch (const DamagedData& damage) {
        on_damage(damage.what());
        return 1;
    }
}

int DataIntegrity::poll_scrubber(bool may_scrub) {
    // Alone, a member can repair nothing. It reads data back only before it deletes older data.
    if (replica_.is_single_member() && replica_.ctx.retained_snapshots <= 0) return 0;
    if (!may_scrub) {
        scrubber_.pause();
        return 0;
    }
    try {
        return scrubber_.poll();
    } catch (const DamagedData& damage) {
        on_damage(damage.what(), scrubber_.log_position());
        return 1;
    }
}

void DataIntegrity::slow_tick(bool is_stopping) {
    if (replica_.is_single_member()) return;
    // A replay for a follower that is catching up can meet damage, too.
    if (has_new_replay_error() && !damage_ &&
        archive::proves_damage(replica_.archive->damaged_replay()->message)) {
        on_damage(replica_.archive->damaged_replay()->message,
                  scrubber_.log_position().value_or(0));
        damage_->may_be_repaired = true;
    }
    if (!damage_ && replica_.now_ns() >= next_file_check_ns_) check_files();
    if (damage_ && !log_repair_.is_active() && !is_stopping && can_be_spared()) give_up_data();
    compare();
}

/// The first call passes over an error from the member's start, which has dealt with it.
bool DataIntegrity::has_new_replay_error() {
    const auto& error = replica_.archive->damaged_replay();
    const auto id = error ? error->correlation_id : -1;
    return std::exchange(known_replay_id_, id).value_or(id) != id;
}

bool DataIntegrity::can_repair_log() const {
    return standing_.peers().count([](const PeerStatus&) { return true; }) > 0 &&
           !replica_.ctx.archive_directory.empty() && replica_.log_recording_id() != -1 &&
           !planted(Fault::damage_not_repaired) && !planted(Fault::damaged_range_not_repaired);
}

bool DataIntegrity::repair_for_election(const std::string& description, std::int64_t end) {
    if ((damage_ && damage_->is_final) || !can_repair_log()) return false;
    if (!damage_) on_damage(description);
    damage_->description = description;
    damage_->log_position = replica_.commit_position().value();
    damage_->awaited_end = end;
    damage_->may_be_repaired = false;
    begin_log_repair();
    return true;
}

bool DataIntegrity::are_all_peers_up() const {
    const auto fresh_ns = replica_.now_ns() - replica_.ctx.leader_heartbeat_timeout_ns;
    return standing_.peers().are_all(
        [&](const PeerStatus& peer) { return peer.asked_ns >= fresh_ns; });
}

void DataIntegrity::begin_log_repair() {
    damage_->were_all_peers_up = are_all_peers_up();
    // An election that is not waiting can truncate the log, but not what is committed.
    log_repair_.begin(*damage_->log_position,
                      damage_->awaited_end.value_or(replica_.commit_position().value()));
}

/// A repair that has failed is tried again, because the peer with the intact copy may have been
/// down.
int DataIntegrity::poll_log_repair() {
    if (!log_repair_.is_active()) {
        if (!damage_->log_position || replica_.now_ns() < damage_->next_attempt_ns ||
            !can_repair_log())
            return 0;
        begin_log_repair();
    }
    const auto result = log_repair_.poll();
    if (result == LogRepair::Result::pending) return log_repair_.is_reading() ? 1 : 0;
    const bool is_elsewhere = result == LogRepair::Result::no_damage;
    if (result == LogRepair::Result::repaired || (is_elsewhere && damage_->may_be_repaired)) {
        static_cast<void>(has_new_replay_error());
        damage_.reset();
        conditions_.set_damaged(false);
        return 1;
    }
    const bool has_asked_all = damage_->were_all_peers_up && are_all_peers_up();
    if (blocks_election() && (is_elsewhere || has_asked_all || can_be_spared())) give_up_data();
    if (is_elsewhere) damage_->log_position.reset();
    if (!blocks_election())
        damage_->next_attempt_ns = replica_.now_ns() + replica_.ctx.leader_heartbeat_timeout_ns;
    return 1;
}

void DataIntegrity::give_up_data() {
    damage_->is_final = true;
    throw DamagedData(damage_->description);
}

void DataIntegrity::check_log_end(std::int64_t end) {
    const auto& archive = replica_.ctx.archive_directory;
    if (damage_ || archive.empty() || replica_.log_recording_id() == -1 || end == checked_end_)
        return;
    auto& storage = replica_.platform.storage;
    try {
        const auto recording = find_recording(storage, archive, replica_.log_recording_id());
        static_cast<void>(StoredMessageReader(storage, recording, end).next(end));
        // While the failed copy still extends the recording, a damaged last frame is out of sight.
        if (recording.end >= end) checked_end_ = end;
    } catch (const DamagedRecording& damage) {
        on_damage(damage.what());
    } catch (const Error& failure) {
        replica_.errors.report(failure);
    }
}

/// Writes to a deleted file succeed, so the files that are kept open are looked up by name.
std::string DataIntegrity::find_missing_file() const {
    std::vector<std::string> paths;
    for (const auto name : {kRecordingLogFileName, kNodeStateFileName, kMemberStateFileName})
        paths.push_back(platform::join_path(replica_.files.directory(), name));
    if (const auto& archive = replica_.ctx.archive_directory; !archive.empty()) {
        paths.push_back(platform::join_path(archive, archive::kCatalogFileName));
        const auto segment = extent_.segment_name(replica_.commit_position());
        if (!segment.empty() && !replica_.is_electing())
            paths.push_back(platform::join_path(archive, segment));
    }
    const auto missing = std::ranges::find_if(
        paths, [&](const auto& path) { return !replica_.platform.storage.exists(path); });
    return missing == paths.end() ? "" : *missing;
}

/// A file must be missing twice, because the archive may be about to create it.
void DataIntegrity::check_files() {
    next_file_check_ns_ = replica_.now_ns() + kFileCheckIntervalNs;
    const auto before = std::exchange(missing_file_, find_missing_file());
    if (planted(Fault::missing_data_not_repaired)) return;
    if (missing_file_.empty()) return check_old_segments();
    if (before == missing_file_) on_damage(missing_file_ + " is missing");
}

/// Looks for a few of the log's older segments at a time. A purge may have deleted one just now.
void DataIntegrity::check_old_segments() {
    constexpr int kSegmentsPerCheck = 16;
    const auto& archive = replica_.ctx.archive_directory;
    const auto end = replica_.commit_position();
    if (archive.empty() || extent_.segment_name(end).empty()) return;
    auto& storage = replica_.platform.storage;
    const auto geometry = extent_.geometry();
    for (int i = 0; i < kSegmentsPerCheck; ++i) {
        const auto base = geometry.segment_base(std::max(next_segment_, geometry.start_position));
        next_segment_ =
            base + geometry.segment_length <= end.value() ? base + geometry.segment_length : 0;
        if (next_segment_ == 0) return;
        const auto position = std::max(base, geometry.start_position);
        const auto name = archive::segment_file_name(replica_.log_recording_id(), base);
        const auto path = platform::join_path(archive, name);
        if (!storage.exists(path) &&
            find_recording_up_to(storage, archive, replica_.log_recording_id(), end.value())
                    .start() <= position)
            return on_damage(path + " is missing", position);
    }
}

void DataIntegrity::on_damage(const std::string& description,
                              std::optional<std::int64_t> log_position) {
    scrubber_.pause();
    stores_.pause();
    damage_ = {description, replica_.now_ns(), log_position};
    conditions_.set_damaged(true);
    replica_.errors.event(
        fmt::format(
            "this member's data is damaged: {}. {}", description,
            replica_.is_single_member()
                ? "It deletes no older data until it is restarted. Take a new snapshot first"
                : "The member will copy that part from another member, or else replace all its "
                  "data as soon as a quorum of the others is serving"),
        Severity::error);
}

bool DataIntegrity::can_be_spared() const {
    const auto since_ns =
        damage_->found_ns + kHeartbeatsBeforeRepair * replica_.ctx.leader_heartbeat_interval_ns;
    return conditions_.can_be_spared(
        std::max(since_ns, replica_.now_ns() - replica_.ctx.leader_heartbeat_timeout_ns));
}

/// Two members with the same other outcomes must not outvote the one that has the recorded ones. An
/// exception may turn out to be such an outcome, until it has a verdict.
SnapshotDigest DataIntegrity::own_digest() {
    if (standing_.repair_position() > 0) return {};
    const auto digest = scrubber_.digest();
    const bool is_installed =
        digest.position > 0 && digest.position == standing_.state().installed_position;
    if (!is_installed && !replica_.snapshots.may_be_copy(digest.position)) own_digest_ = digest;
    return own_digest_.position <= replica_.reports.certain_until() ? own_digest_
                                                                    : SnapshotDigest{};
}

void DataIntegrity::judge(bool is_outvoted) {
    if (is_outvoted == conditions_.is_outvoted() || planted(Fault::diverged_member_trusted)) return;
    is_outvoted ? standing_.set_diverged(true) : standing_.set_agreeing(own_digest_.position);
    if (!is_outvoted) return replica_.notify("this member's snapshot agrees with a quorum again");
    replica_.notify(fmt::format(
        "a quorum has outvoted this member's snapshot, so it offers no snapshot, and leads only if "
        "no other member can. {}",
        replica_.versions.are_snapshots_canonical()
            ? "It will restart from the quorum's snapshot"
            : "To repair it, correct its service, and start it with its directories moved away"));
}

void DataIntegrity::compare() {
    const auto next = compare_snapshots(replica_.ctx.member_id, own_digest(),
                                        standing_.state().identity, standing_.peers());
    const bool is_news =
        next && next != comparison_ && !planted(Fault::snapshot_difference_ignored);
    if (is_news && next->is_outvoted) judge(*next->is_outvoted);
    if (is_news) comparison_ = *next;
    replica_.counters.set(ModuleCounter::compared_position, comparison_.position);
    replica_.counters.set(ModuleCounter::differing_member, comparison_.member_id);
    replica_.counters.set(ModuleCounter::snapshot_comparison,
                          std::to_underlying(comparison_.result));
    if (!is_news || comparison_.result != ComparisonResult::different) return;
    replica_.errors.event(
        fmt::format("{}. Check that every member runs the same version of a deterministic service, "
                    "and that it writes its snapshots in a fixed order",
                    describe_difference(comparison_.member_id, comparison_.position)),
        Severity::error);
}

}  // namespace tern::cluster
