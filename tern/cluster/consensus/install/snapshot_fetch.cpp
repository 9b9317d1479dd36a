#include "tern/cluster/consensus/install/snapshot_fetch.hpp"

#include <fmt/format.h>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/install/snapshot_sources.hpp"

namespace tern::cluster {

void SnapshotFetch::poll() {
    if (core_.delegated_position() == kNullPosition) return;
    const auto own_position = core_.latest_snapshot_position();
    if (copy_ && copy_->log_position() <= own_position) copy_.reset();
    try {
        if (!copy_) choose_source(own_position);
        if (copy_ && copy_->poll()) list_copy();
    } catch (const Error& failure) {
        copy_.reset();
        if (failure.severity() == Severity::fatal) throw;
        ++failures_;
        retry_ns_ = core_.now_ns() + core_.ctx.leader_heartbeat_timeout_ns;
        core_.errors.event(
            fmt::format("could not copy the snapshot: {}. Trying again", failure.what()));
    }
}

/// A listed snapshot must lie in a part of this member's log that no leader can truncate.
void SnapshotFetch::choose_source(std::int64_t own_position) {
    const auto committed = core_.committed_log();
    if (core_.delegated_position() <= own_position || !committed || core_.now_ns() < retry_ns_ ||
        planted(Fault::delegated_snapshot_not_copied)) {
        return;
    }
    const auto fresh_ns = core_.now_ns() - core_.ctx.leader_heartbeat_timeout_ns;
    const auto is_useful = [&](const PeerStatus& source) {
        const auto position = snapshot_end(source).position;
        return source.asked_ns >= fresh_ns && !source.has(status_flags::kDamaged) &&
               position.value() > own_position && position <= committed->position;
    };
    const auto sources =
        snapshot_sources(core_.standing.peers(), core_.standing.state().identity, is_useful);
    if (!sources.empty()) copy_.emplace(core_, sources[failures_ % sources.size()]);
}

/// The module's entry comes last, because it completes the set.
void SnapshotFetch::list_copy() {
    auto& log = core_.files.recording_log();
    const auto& entries = copy_->entries();
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
        log.append_snapshot(entry->recording_id, entry->leadership_term_id,
                            entry->term_base_log_position, entry->log_position, entry->timestamp,
                            entry->service_id);
    }
    log.force();
    core_.on_snapshot_listed(std::nullopt);
    copy_.reset();
    failures_ = 0;
}

}  // namespace tern::cluster
