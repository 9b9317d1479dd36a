#include "tern/cluster/consensus/scrub/scrubber.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace tern::cluster {

Scrubber::Scrubber(const ReplicaState& replica)
    : replica_(replica),
      next_pass_ns_(replica.now_ns() + std::min(kFirstPassAfterNs, replica.ctx.scrub_interval_ns)) {
}

void Scrubber::pause() {
    if (scan_ && snapshot_.empty()) pass_.front().from = scan_->position();
    scan_.reset();
}

/// What has nothing left to read stays in the queue with an id of -1, and ends in its turn.
void Scrubber::skip_before(std::int64_t position) {
    if (snapshot_.empty()) pause();
    log_start_ = position;
    const auto entries = replica_.files.recording_log().entries();
    for (auto& spec : pass_) {
        if (spec.recording_id == replica_.log_recording_id()) {
            spec.from = std::max(spec.from, position);
        } else if (std::ranges::none_of(entries, [&](const RecordingLogEntry& entry) {
                       return entry.recording_id == spec.recording_id &&
                              entry.log_position >= position;
                   })) {
            spec.recording_id = -1;
        }
    }
}

void Scrubber::plan_snapshot() {
    const auto entries =
        replica_.files.recording_log().latest_snapshots(replica_.ctx.service_count);
    if (entries.empty()) {  // The only snapshot may have been given up while it was being read.
        if (!snapshot_.empty()) pause();
        return snapshot_.clear();
    }
    if (entries.front().recording_id == planned_recording_id_) return;
    planned_recording_id_ = entries.front().recording_id;
    pause();
    snapshot_.clear();
    next_snapshot_length_ = 0;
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
    pass_.push_back({.recording_id = replica_.log_recording_id(),
                     .from = log_start_,
                     .to = replica_.commit_position().value()});
    for (const auto& entry : replica_.files.recording_log().entries()) {
        if (entry.is_valid_snapshot()) pass_.push_back({.recording_id = entry.recording_id});
    }
}

void Scrubber::check_log_from(std::int64_t position) {
    if (is_checking_log_ || replica_.log_recording_id() == -1 ||
        replica_.now_ns() < next_check_ns_) {
        return;
    }
    next_check_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_timeout_ns;
    std::int64_t from = 0;  // The other member's position need not be the start of a frame here.
    for (const auto& entry : replica_.files.recording_log().entries()) {
        if (entry.is_valid_term() && entry.term_base_log_position <= position) {
            from = entry.term_base_log_position;
        }
    }
    if (snapshot_.empty()) pause();
    is_checking_log_ = true;
    pass_.push_front({replica_.log_recording_id(), std::max(from, log_start_),
                      replica_.commit_position().value()});
}

bool Scrubber::verify_latest_snapshot() {
    plan_snapshot();
    if (!snapshot_.empty()) last_bytes_ = scan(/*is_needed=*/true);
    return snapshot_.empty();
}

int Scrubber::poll() {
    if (replica_.ctx.scrub_bytes_per_second == 0) return 0;
    // One snapshot is finished first, or none would be if they came faster than they are read.
    if (snapshot_.empty() && std::exchange(planned_snapshot_count_, replica_.snapshots.count()) !=
                                 replica_.snapshots.count()) {
        plan_snapshot();
    }
    const auto now_ns = replica_.now_ns();
    if (pass_.empty() && now_ns >= next_pass_ns_) plan_pass();
    const bool is_throttled = now_ns < next_read_ns_ && (snapshot_.empty() || !is_urgent_);
    if ((snapshot_.empty() && pass_.empty()) || is_throttled) return 0;
    const auto bytes = scan(/*is_needed=*/false);
    next_read_ns_ = now_ns + bytes * kNanosPerSecond / replica_.ctx.scrub_bytes_per_second;
    return bytes > 0 ? 1 : 0;
}

std::int64_t Scrubber::scan(bool is_needed) {
    const bool is_snapshot = !snapshot_.empty();
    auto& queue = is_snapshot ? snapshot_ : pass_;
    std::int64_t bytes = 0;
    try {
        if (queue.front().recording_id != -1) {
            if (!scan_)
                scan_.emplace(replica_, queue.front(), next_digest_ ? next_digest_->value : 0);
            bytes = scan_->poll();
            if (!scan_->is_done()) return bytes;
        }
        if (is_snapshot) next_snapshot_length_ += scan_->position();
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
    end_scan();
    return bytes;
}

void Scrubber::end_scan() {
    scan_.reset();
    if (!snapshot_.empty()) {
        snapshot_.pop_front();
        if (!snapshot_.empty() || !next_digest_) return;
        digest_ = *next_digest_;
        snapshot_length_ = next_snapshot_length_;
        return;
    }
    pass_.pop_front();
    is_checking_log_ = false;
    if (!pass_.empty() || !std::exchange(is_pass_complete_, false)) return;
    ++passes_;
    replica_.notify("the scrub has read the log and the snapshots, and found no damage");
}

}  // namespace tern::cluster
