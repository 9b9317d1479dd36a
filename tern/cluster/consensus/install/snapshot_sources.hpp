#pragma once
// Whether a member needs a snapshot, and which peers it can fetch one from (CON-20.1). Pure.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <tuple>
#include <vector>

#include "tern/cluster/consensus/condition/peer_condition.hpp"
#include "tern/cluster/consensus/peers/peer_table.hpp"
#include "tern/cluster/recording_log.hpp"

namespace tern::cluster {

/// Where a member's log ends once it has installed this peer's snapshot, which must exist.
[[nodiscard]] inline rules::LogEnd snapshot_end(const PeerStatus& peer) {
    const auto& entry = peer.snapshot.front();
    return {rules::Term(entry.leadership_term_id), rules::Position(entry.log_position)};
}

/// Whether `log` cannot be continued from this peer's log, but can be replaced by its snapshot.
[[nodiscard]] inline bool is_before_log_of(const PeerStatus& peer, rules::LogEnd log) {
    const bool has_gap = log.position.value() < peer.log.start_position ||
                         (peer.log.start_position > 0 && log.term.value() < peer.first_term_id);
    return has_gap && !peer.snapshot.empty() && snapshot_end(peer) > log;
}

/// Whether a log with these terms has the entry at which this peer's snapshot was taken. The log
/// then matches the peer's up to there.
[[nodiscard]] inline bool holds_snapshot_entry(const PeerStatus& peer, const RecordingLog& terms,
                                               rules::LogEnd log) {
    const auto& snapshot = peer.snapshot.front();
    bool has_term = false;
    for (const auto& entry : terms.entries()) {
        if (!entry.is_valid_term()) continue;
        if (entry.leadership_term_id > snapshot.leadership_term_id &&
            entry.term_base_log_position < snapshot.log_position)
            return false;
        has_term = has_term || entry.leadership_term_id == snapshot.leadership_term_id;
    }
    return has_term && snapshot.log_position <= log.position.value();
}

/// The peers whose snapshot satisfies `is_useful`, the newest snapshot first. Followers come before
/// the leader, which has clients to serve.
[[nodiscard]] std::vector<Peer> snapshot_sources(const PeerTable& peers, ClusterIdentity identity,
                                                 auto&& is_useful) {
    std::vector<Peer> sources;
    for (const auto& peer : peers.all()) {
        if (peer.status && peer.status->identity == identity && !peer.status->snapshot.empty() &&
            peer.status->testimony.standing != rules::Standing::lost && is_useful(*peer.status)) {
            sources.push_back(peer);
        }
    }
    // A damaged member may be waiting for this one to return, so it serves as the last resort.
    const auto may_supply = [](const Peer& peer) {
        return condition_of(*peer.status).may(rules::Permission::supply);
    };
    if (std::ranges::any_of(sources, may_supply)) std::erase_if(sources, std::not_fn(may_supply));
    std::ranges::stable_sort(sources, std::ranges::greater(), [](const Peer& peer) {
        return std::tuple(snapshot_end(*peer.status),
                          peer.status->testimony.office != rules::Office::leader);
    });
    return sources;
}

}  // namespace tern::cluster
