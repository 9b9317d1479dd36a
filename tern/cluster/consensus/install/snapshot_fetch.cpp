#include "tern/cluster/consensus/install/snapshot_fetch.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/install/snapshot_installation.hpp"
#include "tern/cluster/consensus/install/snapshot_sources.hpp"

namespace tern::cluster {

void SnapshotFetch::poll(std::optional<rules::LogEnd> committed) {
    committed_ = committed;
    if (std::exchange(is_repair_, needs_repair()) != needs_repair()) copy_.reset();
    if (replica_.snapshots.delegated_position() == kNullPosition && !is_repair_) return;
    // A repair replaces the snapshot at this member's own position too, and any that follows it.
    const auto own_position =
        is_repair_ ? std::max(replica_.latest_snapshot_position(), standing_.repair_position()) - 1
                   : replica_.latest_snapshot_position();
    if (copy_ && !is_repair_ && copy_->log_position() <= own_position) copy_.reset();
    try {
        if (!copy_) choose_source(own_position);
        if (!copy_ || !copy_->poll() || !is_committed(copy_->log_position())) return;
        if (is_repair_) restart_from_copy();
        list_copy();
    } catch (const Error& failure) {
        copy_.reset();
        if (failure.severity() == Severity::fatal) throw;
        ++failures_;
        retry_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_timeout_ns;
        replica_.errors.event(
            fmt::format("could not copy the snapshot: {}. Trying again", failure.what()));
    }
}

/// A listed snapshot must lie in a part of this member's log that no leader can truncate.
bool SnapshotFetch::is_committed(std::int64_t position) const {
    return committed_ && position <= committed_->position.value();
}

/// A member that is catching up may never reach a peer's newest snapshot before the next one
/// replaces it, so it copies one in advance.
void SnapshotFetch::choose_source(std::int64_t own_position) {
    if ((replica_.snapshots.delegated_position() <= own_position && !is_repair_) ||
        replica_.now_ns() < retry_ns_ || planted(Fault::delegated_snapshot_not_copied)) {
        return;
    }
    const auto fresh_ns = replica_.now_ns() - replica_.ctx.leader_heartbeat_timeout_ns;
    // Snapshots need not be canonical for this repair, because the log vouches for the source.
    const bool repairs_outcomes = is_repair_ && standing_.repair_position() > 0;
    const auto* const sound_peer = standing_.peers().first([&](const PeerStatus& peer) {
        return peer.asked_ns >= fresh_ns && condition_of(peer).may(rules::Permission::vouch);
    });
    const bool needs_agreement =
        !repairs_outcomes && (is_repair_ || (replica_.snapshots.is_delegation_compared() &&
                                             !planted(Fault::unconfirmed_snapshot_copied)));
    const auto is_useful = [&](const PeerStatus& source) {
        const auto position = snapshot_end(source).position;
        return source.asked_ns >= fresh_ns && condition_of(source).may(rules::Permission::supply) &&
               position.value() > own_position &&
               (is_committed(position.value()) || replica_.is_electing()) &&
               (!needs_agreement || is_agreed(source)) &&
               (!repairs_outcomes || sound_peer == nullptr ||
                condition_of(source).may(rules::Permission::vouch));
    };
    const auto sources = snapshot_sources(standing_.peers(), standing_.state().identity, is_useful);
    if (!sources.empty())
        copy_.emplace(replica_, standing_, pages_, sources[failures_ % sources.size()]);
}

/// A leader hands over first. A member that is catching up may yet find further differences.
bool SnapshotFetch::needs_repair() const {
    if (replica_.role() != Role::follower) return false;
    if (standing_.repair_position() > 0) return !replica_.is_electing();
    return conditions_.own().has(rules::flaw::kDiverged) &&
           replica_.versions.are_snapshots_canonical();
}

bool SnapshotFetch::is_agreed(const PeerStatus& source) const {
    const auto& peers = standing_.peers();
    const auto agrees = [&](const PeerStatus& peer) {
        return peer.identity == source.identity && peer.digest.value == source.digest.value &&
               peer.digest.position == snapshot_end(source).position.value();
    };
    return agrees(source) && peers.count(agrees) >= peers.quorum();
}

/// The log and the vote are intact, and stay. The member's own snapshots remain in the archive as
/// evidence, and recording.log.replaced lists them.
void SnapshotFetch::restart_from_copy() {
    replace_snapshots(replica_, standing_, copy_->entries());
    throw RestartNeeded(
        standing_.repair_position() > 0
            ? "its outcomes have diverged, and it has copied the snapshot of another member"
            : "its state has diverged, and it has copied the snapshot on which a quorum agrees");
}

/// The module's entry comes last, because it completes the set.
void SnapshotFetch::list_copy() {
    auto& log = replica_.files.recording_log();
    const auto& entries = copy_->entries();
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
        log.append_snapshot(entry->recording_id, entry->leadership_term_id,
                            entry->term_base_log_position, entry->log_position, entry->timestamp,
                            entry->service_id);
    }
    log.force();
    snapshots_.on_copy_listed();
    replica_.counters.at(ModuleCounter::snapshot_count).increment();
    copy_.reset();
    failures_ = 0;
}

}  // namespace tern::cluster
