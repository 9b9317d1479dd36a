#include "tern/cluster/consensus/retention/retention.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/archive/segment_file.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/cluster/consensus/retention/retention_plan.hpp"

namespace tern::cluster {
namespace {

/// The log since the last snapshot may reach this multiple of the configured length.
constexpr std::int64_t kOverdueSnapshotFactor = 4;

}  // namespace

int Retention::poll() {
    if (core_.ctx.retained_snapshots <= 0) return 0;
    if (step_ == Step::idle) {
        if (core_.now_ns() >= next_round_ns_) begin_round();
        return 0;
    }
    const auto outcome = core_.archive->take_outcome(request_id_);
    if (!outcome) return 0;
    request_id_ = -1;
    const auto done = std::exchange(step_, Step::idle);
    if (!outcome->ok() && !is_unknown_recording(*outcome)) {  // A replay may be reading it.
        refusal_ = outcome->message;
        return 1;
    }
    if (done == Step::list) plan();
    if (done == Step::delete_snapshots) obsolete_.pop_back();
    if (done == Step::delete_detached && new_log_start_ != kNullPosition) {
        request_id_ = core_.archive->purge_segments(core_.log_recording_id(), new_log_start_);
        step_ = Step::purge_log;
    } else if (done == Step::list || done == Step::delete_snapshots) {
        request_next();
    } else {
        deleted_up_to_ = keep_from_;
        refusal_.clear();
        core_.log_extent.refresh();
    }
    return 1;
}

void Retention::begin_round() {
    next_round_ns_ = core_.now_ns() + core_.ctx.leader_heartbeat_interval_ns;
    const auto positions = snapshot_positions(core_.files.recording_log(), core_.ctx.service_count);
    report_state(positions);
    const auto keep_from = oldest_to_keep(
        positions, {.count = static_cast<std::size_t>(core_.ctx.retained_snapshots),
                    .verified_position = planted(Fault::unverified_snapshot_relied_on)
                                             ? INT64_MAX
                                             : scrubber_.digest().position,
                    .slowest_peer_position = slowest_peer_position()});
    if (!keep_from || *keep_from <= deleted_up_to_ || !may_purge() || scrubber_.is_in_pass())
        return;
    keep_from_ = *keep_from;
    std::vector<std::int64_t> old;
    auto& log = core_.files.recording_log();
    for (const auto& entry : log.entries()) {
        if (entry.is_valid_snapshot() && entry.log_position < keep_from_) {
            old.push_back(entry.recording_id);
        }
    }
    log.invalidate_snapshots(old);
    recordings_.clear();
    request_id_ = core_.archive->list_recordings(
        0, kMaxRecordings, [this](const auto& recording) { recordings_.push_back(recording); });
    step_ = Step::list;
}

std::int64_t Retention::slowest_peer_position() const {
    const auto fresh_ns = core_.now_ns() - core_.ctx.leader_heartbeat_timeout_ns;
    std::int64_t slowest = INT64_MAX;
    for (const auto& peer : core_.standing.peers().all()) {
        if (!peer.status || peer.status->asked_ns < fresh_ns) continue;
        slowest = std::min(slowest, peer.status->testimony.log.position.value());
    }
    return slowest;
}

/// A member that runs Aeron cannot install a snapshot, and needs the whole log if it loses its own.
bool Retention::may_purge() const {
    return core_.is_single_member() ||
           (core_.standing.state().is_sealed && !core_.standing.is_cluster_mixed());
}

void Retention::report_state(const std::vector<std::int64_t>& positions) {
    const auto& ctx = core_.ctx;
    const auto since =
        core_.commit_position().value() - (positions.empty() ? 0 : positions.front());
    const bool is_overdue =
        ctx.snapshot_log_length > 0 && since / kOverdueSnapshotFactor > ctx.snapshot_log_length;
    const bool has_too_many = std::ssize(positions) > 2 * std::int64_t{ctx.retained_snapshots} + 1;
    const bool is_growing = is_overdue || has_too_many || !refusal_.empty();
    core_.counters.set(
        ModuleCounter::retention,
        std::to_underlying(is_growing ? RetentionState::growing : RetentionState::bounded));
    if (std::exchange(is_growing_, is_growing) || !is_growing) return;
    std::string reason = "the archive has refused: " + refusal_;
    if (is_overdue) reason = "a snapshot is overdue";
    if (has_too_many) {
        reason = may_purge() ? "the new snapshots have not been verified. Look for damage in the "
                               "error log, or raise tern.cluster.scrub.rate"
                             : "a member may be running Aeron or an earlier release";
    }
    core_.notify("old data cannot be deleted yet, because " + reason);
}

void Retention::plan() {
    const auto log = std::ranges::find(recordings_, core_.log_recording_id(),
                                       &archive::RecordingDescriptor::recording_id);
    obsolete_.clear();
    new_log_start_ = kNullPosition;
    if (log == recordings_.end()) return;
    obsolete_ =
        obsolete_recordings(core_.files.recording_log().entries(), recordings_, *log, keep_from_);
    const auto needed_from =
        planted(Fault::log_purged_beyond_snapshot) ? core_.commit_position().value() : keep_from_;
    if (needed_from <= log->start_position) return;
    const archive::SegmentGeometry geometry{log->start_position, log->term_buffer_length,
                                            log->segment_file_length, log->initial_term_id};
    const auto base = geometry.segment_base(needed_from);
    if (base > log->start_position) new_log_start_ = base;
}

/// A crash during an earlier purge can have left segments before the start of the log.
void Retention::request_next() {
    if (!obsolete_.empty()) {
        request_id_ = core_.archive->purge_recording(obsolete_.back());
        step_ = Step::delete_snapshots;
        return;
    }
    core_.files.recording_log().remove_snapshots_before(keep_from_);
    request_id_ = core_.archive->delete_detached_segments(core_.log_recording_id());
    step_ = Step::delete_detached;
}

void Retention::cancel() {
    if (request_id_ != -1) core_.archive->abandon(std::exchange(request_id_, -1));
    step_ = Step::idle;
}

}  // namespace tern::cluster
