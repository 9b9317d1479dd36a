#pragma once
// Compares the digests that members have of their services' snapshots at one position (CON-21.2).
// Pure.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/consensus/peers/peer_table.hpp"

namespace tern::cluster {

struct SnapshotComparison {
    ComparisonResult result = ComparisonResult::not_compared;
    std::int64_t position = 0;
    /// A member that differs from a quorum that agrees; -1 if there is no such quorum.
    std::int32_t member_id = -1;
    /// Whether this member differs from that quorum; empty if there is none.
    std::optional<bool> is_outvoted{};

    bool operator==(const SnapshotComparison&) const = default;
};

/// Empty unless another member of this cluster has a digest for the same position.
[[nodiscard]] inline std::optional<SnapshotComparison> compare_snapshots(std::int32_t own_id,
                                                                         SnapshotDigest own,
                                                                         ClusterIdentity identity,
                                                                         const PeerTable& peers) {
    struct Entry {
        std::int32_t member_id;
        std::uint64_t digest;
        bool is_learner;
    };
    std::vector<Entry> entries{{own_id, own.value, peers.is_learner()}};
    for (const auto& peer : peers.all()) {
        if (peer.status && peer.status->identity == identity &&
            peer.status->digest.position == own.position) {
            entries.push_back({peer.id, peer.status->digest.value, peer.is_learner});
        }
    }
    if (own.position == kNullPosition || entries.size() == 1) return std::nullopt;
    const auto agreed = std::ranges::find_if(entries, [&](const Entry& one) {
        const auto voters = std::ranges::count_if(entries, [&](const Entry& other) {
            return !other.is_learner && other.digest == one.digest;
        });
        return static_cast<std::size_t>(voters) >= peers.quorum();
    });
    const auto reference = agreed == entries.end() ? own.value : agreed->digest;
    const auto odd =
        std::ranges::find_if(entries, [&](const Entry& one) { return one.digest != reference; });
    SnapshotComparison comparison{
        odd == entries.end() ? ComparisonResult::equal : ComparisonResult::different, own.position};
    if (agreed == entries.end()) return comparison;
    if (odd != entries.end()) comparison.member_id = odd->member_id;
    comparison.is_outvoted = own.value != reference;
    return comparison;
}

}  // namespace tern::cluster
