#include "tern/cluster/consensus/retention/retention.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/condition/peer_condition.hpp"
#include "tern/cluster/log/erased_files.hpp"

namespace tern::cluster {
namespace {

/// The log since the last snapshot may reach this multiple of the configured length.
constexpr std::int64_t kOverdueSnapshotFactor = 4;
/// Data is kept for this many heartbeat timeouts for a backup or a joining member, which may be
/// between two steps of its copy.
constexpr std::int64_t kHoldTimeouts = 5;
/// After this long, an erasure stops the replays that read what it must delete.
constexpr std::int64_t kAwaitReplaysNs = 10 * kNanosPerSecond;
/// By then, the drivers have zeroed what their quiet streams had carried before (DRV-12.6).
constexpr std::int64_t kAwaitWipedBuffersNs = 2 * kNanosPerSecond;

}  // namespace

int Retention::poll() {
    const bool is_erasing = exchange_.ledger().is_erasing();
    stores_.set_thorough(is_erasing || replica_.ctx.max_age_ns > 0);
    if (replica_.ctx.retained_snapshots <= 0 && replica_.ctx.max_age_ns == 0 && !is_erasing)
        return 0;
    if (is_erasing && !erasing_since_ns_) erasing_since_ns_ = replica_.now_ns();
    if (!round_) {
        if (replica_.now_ns() >= next_round_ns_) begin_round();
        return 0;
    }
    const int work = round_->is_over() ? 0 : round_->poll();
    if (!round_->is_over()) return work;
    refusal_ = round_->refusal();
    if (!refusal_.empty()) hold(deleted_up_to_);  // Whoever reads a snapshot needs its log next.
    if (work > 0 && refusal_.empty()) {
        deleted_up_to_ = round_->keep_from();
        extent_.refresh();
        if (const auto deleted = round_->summary(); !deleted.empty()) {
            replica_.notify(
                fmt::format("deleted {}{}", deleted,
                            space_.is_short() ? " early, because disk space is short" : ""));
        }
    }
    round_.reset();
    return work;
}

void Retention::hold(std::int64_t position) {
    held_position_ = position;
    held_until_ns_ = replica_.now_ns() + kHoldTimeouts * replica_.ctx.leader_heartbeat_timeout_ns;
}

void Retention::begin_round() {
    TERN_ASSERT(conditions_.may(rules::Permission::purge), "only an intact voter deletes data");
    next_round_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_interval_ns;
    const auto positions =
        snapshot_positions(replica_.files.recording_log(), replica_.ctx.service_count);
    const auto count = static_cast<std::size_t>(std::max(replica_.ctx.retained_snapshots, 0));
    if (count > 0) report_state(positions);
    if (erasing_since_ns_ && !positions.empty()) finish_erasure(positions.back());
    const bool is_short = space_.is_short() && !planted(Fault::nothing_deleted_early);
    const auto verified = planted(Fault::unverified_snapshot_relied_on)
                              ? INT64_MAX
                              : std::min(scrubber_.digest().position, stores_.verified_position());
    // A peer that lacks the deleted log needs the snapshot, so that must be one that can be
    // offered.
    const auto confirmed = replica_.reports.certain_until();
    const auto backup = slowest_backup();
    const RetentionNeeds needs{
        .count = count,
        .verified_position = std::min(verified, confirmed),
        .slowest_peer_position =
            std::min(slowest_peer_position(), backup ? backup->position : INT64_MAX),
        .has_room = space_.is_known() && !planted(Fault::joining_member_outrun),
        .shared_position = shared_snapshot_position()};
    auto keep_from = oldest_allowed(needs.verified_position);
    if (count > 0) keep_from = std::max(keep_from, oldest_to_keep(positions, needs));
    if (count > 0 && is_short)
        keep_from = std::max(keep_from, next_to_keep(positions, deleted_up_to_, verified));
    if (!keep_from || *keep_from <= deleted_up_to_ || !may_purge()) return;
    if (!planted(Fault::scrub_blocks_deletion)) scrubber_.skip_before(*keep_from);
    const auto keep_log_from = planted(Fault::log_purged_beyond_snapshot)
                                   ? replica_.commit_position().value()
                                   : *keep_from;
    const bool is_overdue =
        erasing_since_ns_ && replica_.now_ns() - *erasing_since_ns_ > kAwaitReplaysNs;
    round_.emplace(*replica_.archive, replica_.files.recording_log(),
                   DeletionRound::Spec{replica_.log_recording_id(), *keep_from, keep_log_from,
                                       obsolete_recordings, is_short || is_overdue});
}

std::optional<std::int64_t> Retention::oldest_allowed(std::int64_t verified_position) const {
    const auto& ctx = replica_.ctx;
    const RecordingLog& log = replica_.files.recording_log();
    if ((ctx.max_age_ns == 0 && !erasing_since_ns_) || log.entries().empty()) return std::nullopt;
    extent_.poll();
    if (extent_.get().recording_id != replica_.log_recording_id() ||
        extent_.geometry().segment_length <= 0)
        return std::nullopt;
    return cluster::oldest_allowed(
        snapshot_ages(log, ctx.service_count, verified_position, ctx.time_unit, extent_.geometry()),
        {erasing_since_ns_ ? exchange_.ledger().points().erase_before : 0,
         expiry_time_ms(exchange_.agreed_epoch_ms(), ctx.max_age_ns),
         log.entries().front().timestamp / (kNanosPerMilli / nanos_per(ctx.time_unit))});
}

void Retention::finish_erasure(std::int64_t oldest_snapshot) {
    const std::int64_t point = exchange_.ledger().points().erase_before;
    auto& storage = replica_.platform.storage;
    if (replica_.now_ns() - erasing_since_ns_.value() < kAwaitWipedBuffersNs ||
        deleted_up_to_ < point || !stores_.has_cleared(oldest_snapshot) ||
        !standing_.state().disposable_recordings.empty() || extent_.get().start_position < point ||
        holds_data_before(storage, {replica_.files.directory(), replica_.ctx.archive_directory},
                          point))
        return;
    erase_error_logs(storage, replica_.files.directory());
    erasing_since_ns_.reset();
    replica_.notify(fmt::format("erased everything before position {}", point));
    exchange_.on_erased();
}

std::optional<BackupRecord> Retention::slowest_backup() const {
    const auto backups = exchange_.ledger().backups();
    if (backups.empty() || planted(Fault::known_backup_outrun)) return std::nullopt;
    return std::ranges::min(backups, {}, &BackupRecord::position);
}

std::int64_t Retention::slowest_peer_position() const {
    const auto now_ns = replica_.now_ns();
    std::int64_t slowest = now_ns < held_until_ns_ ? held_position_ : INT64_MAX;
    for (const auto& peer : standing_.peers().all()) {
        if (!peer.status || (peer.status->impairments & impairment::kDiskFull) != 0) continue;
        const auto timeouts =
            peer.status->testimony.office == rules::Office::none ? kHoldTimeouts : 1;
        if (now_ns - peer.status->asked_ns > timeouts * replica_.ctx.leader_heartbeat_timeout_ns)
            continue;
        slowest = std::min(slowest, peer.status->testimony.log.position.value());
    }
    return slowest;
}

/// If this member's newest snapshot turns out to be damaged, a peer that lacks it cannot help. The
/// member then needs an earlier one, and the log that follows it.
std::int64_t Retention::shared_snapshot_position() const {
    const auto fresh_ns = replica_.now_ns() - replica_.ctx.leader_heartbeat_timeout_ns;
    std::int64_t shared = INT64_MAX;
    if (planted(Fault::peers_last_snapshot_deleted)) return shared;
    for (const auto& peer : standing_.peers().all()) {
        if (!peer.status || peer.status->asked_ns < fresh_ns ||
            !condition_of(*peer.status).may(rules::Permission::supply))
            continue;
        const auto& snapshot = peer.status->snapshot;
        shared = std::min(shared, snapshot.empty() ? kNullPosition : snapshot.front().log_position);
    }
    return shared;
}

/// A member that runs Aeron cannot install a snapshot, and needs the whole log if it loses its own.
bool Retention::may_purge() const {
    return replica_.is_single_member() ||
           (standing_.state().is_sealed && !standing_.is_cluster_mixed());
}

void Retention::report_state(const std::vector<std::int64_t>& positions) {
    const auto& ctx = replica_.ctx;
    const auto since =
        replica_.commit_position().value() - (positions.empty() ? 0 : positions.front());
    const bool is_overdue =
        ctx.snapshot_log_length > 0 && since / kOverdueSnapshotFactor > ctx.snapshot_log_length;
    const bool has_too_many = std::ssize(positions) > 2 * std::int64_t{ctx.retained_snapshots} + 1;
    const bool is_growing = is_overdue || has_too_many || !refusal_.empty();
    replica_.counters.set(
        ModuleCounter::retention,
        std::to_underlying(is_growing ? RetentionState::growing : RetentionState::bounded));
    if (std::exchange(is_growing_, is_growing) || !is_growing) return;
    std::string reason = "the archive has refused: " + refusal_;
    if (is_overdue) reason = "a snapshot is overdue";
    if (has_too_many) {
        reason = may_purge() ? "the new snapshots have not been verified. Look for damage in the "
                               "error log, or raise tern.cluster.scrub.rate"
                             : "a member may be running Aeron";
        if (may_purge() && slowest_peer_position() < positions[positions.size() - 2]) {
            reason =
                "a member or a backup that is behind needs it. It is kept while the disk has room";
        }
        if (const auto backup = slowest_backup();
            may_purge() && backup && backup->position < positions[positions.size() - 2]) {
            reason = fmt::format(
                "the backup {} needs it. It is kept while the disk has room. If that backup is "
                "gone for good, run `tern cluster-tool DIR forget-backup NAME`",
                backup->name());
        }
    }
    replica_.notify("old data cannot be deleted yet, because " + reason);
}

}  // namespace tern::cluster
