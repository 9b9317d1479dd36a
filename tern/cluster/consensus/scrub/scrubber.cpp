#include "tern/cluster/consensus/scrub/scrubber.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"

namespace tern::cluster {
namespace {

/// The first pass comes this soon, so that a member that restarts often is scrubbed too.
constexpr std::int64_t kFirstPassAfterNs = 3600 * kNanosPerSecond;

}  // namespace

Scrubber::Scrubber(ReplicaState& replica)
    : replica_(replica),
      next_pass_ns_(replica.now_ns() + std::min(kFirstPassAfterNs, replica.ctx.scrub_interval_ns)) {
}

void Scrubber::plan_snapshot() {
    const auto entries =
        replica_.files.recording_log().latest_snapshots(replica_.ctx.service_count);
    if (entries.empty() || entries.front().recording_id == planned_recording_id_) return;
    planned_recording_id_ = entries.front().recording_id;
    scan_.reset();
    snapshot_.clear();
    for (const auto& entry : entries) {
        snapshot_.push_back({.recording_id = entry.recording_id,
                             .digest = entry.service_id == kConsensusModuleServiceId
                                           ? RecordingScan::Digest::module
                                           : RecordingScan::Digest::service});
    }
    next_digest_ = {.position = entries.front().log_position};
}

void Scrubber::plan_pass() {
    is_pass_complete_ = true;
    next_pass_ns_ = replica_.now_ns() + std::min(replica_.ctx.scrub_interval_ns, INT64_MAX / 2);
    pass_.push_back(
        {.recording_id = replica_.log_recording_id(), .to = replica_.commit_position().value()});
    for (const auto& entry : replica_.files.recording_log().entries()) {
        if (entry.is_valid_snapshot()) pass_.push_back({.recording_id = entry.recording_id});
    }
}

void Scrubber::check_log_from(std::int64_t position) {
    if (!pass_.empty() || replica_.log_recording_id() == -1 || replica_.now_ns() < next_check_ns_) {
        return;
    }
    next_check_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_timeout_ns;
    std::int64_t from = 0;  // The other member's position need not be the start of a frame here.
    for (const auto& entry : replica_.files.recording_log().entries()) {
        if (entry.is_valid_term() && entry.term_base_log_position <= position) {
            from = entry.term_base_log_position;
        }
    }
    pass_.push_back({replica_.log_recording_id(), from, replica_.commit_position().value()});
}

bool Scrubber::verify_latest_snapshot() {
    if (snapshot_.empty()) plan_snapshot();
    if (!snapshot_.empty()) last_bytes_ = scan(/*is_needed=*/true);
    return snapshot_.empty();
}

int Scrubber::poll() {
    if (replica_.ctx.scrub_bytes_per_second == 0) return 0;
    // One snapshot is finished first, or none would be if they came faster than they are read.
    if (snapshot_.empty() && std::exchange(planned_snapshot_count_, replica_.snapshot_count()) !=
                                 replica_.snapshot_count()) {
        plan_snapshot();
    }
    const auto now_ns = replica_.now_ns();
    if (pass_.empty() && now_ns >= next_pass_ns_) plan_pass();
    if ((snapshot_.empty() && pass_.empty()) || now_ns < next_read_ns_) return 0;
    const auto bytes = scan(/*is_needed=*/false);
    next_read_ns_ = now_ns + bytes * kNanosPerSecond / replica_.ctx.scrub_bytes_per_second;
    return bytes > 0 ? 1 : 0;
}

std::int64_t Scrubber::scan(bool is_needed) {
    const bool is_snapshot = !snapshot_.empty();
    auto& queue = is_snapshot ? snapshot_ : pass_;
    std::int64_t bytes = 0;
    try {
        if (!scan_) scan_.emplace(replica_, queue.front(), next_digest_ ? next_digest_->value : 0);
        bytes = scan_->poll();
        if (!scan_->is_done()) return bytes;
        if (is_snapshot && next_digest_) next_digest_->value = scan_->digest();
    } catch (const DamagedData&) {
        throw;
    } catch (const Error& failure) {
        if (is_needed && dynamic_cast<const MissingRecording*>(&failure) != nullptr) throw;
        replica_.errors.event(fmt::format("recording {} was not checked for damage: {}",
                                          queue.front().recording_id, failure.what()));
        if (is_snapshot) next_digest_.reset();
        is_pass_complete_ = is_pass_complete_ && is_snapshot;
    }
    scan_.reset();
    queue.pop_front();
    if (queue.empty() && is_snapshot) digest_ = next_digest_.value_or(digest_);
    if (queue.empty() && !is_snapshot && std::exchange(is_pass_complete_, false)) {
        ++passes_;
        replica_.notify("the scrub has read the log and the snapshots, and found no damage");
    }
    return bytes;
}

}  // namespace tern::cluster
