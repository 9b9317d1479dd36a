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
    };
    std::vector<Entry> entries{{own_id, own.value}};
    for (const auto& peer : peers.all()) {
        if (peer.status && peer.status->identity == identity &&
            peer.status->digest.position == own.position) {
            entries.push_back({peer.id, peer.status->digest.value});
        }
    }
    if (own.position == kNullPosition || entries.size() == 1) return std::nullopt;
    const auto shared_by = [&](const Entry& entry) {
        return static_cast<std::size_t>(std::ranges::count(entries, entry.digest, &Entry::digest));
    };
    const auto [rarest, commonest] = std::ranges::minmax(entries, {}, shared_by);
    if (shared_by(commonest) == entries.size()) return {{ComparisonResult::equal, own.position}};
    return {{ComparisonResult::different, own.position,
             shared_by(commonest) >= peers.quorum() ? rarest.member_id : -1}};
}

}  // namespace tern::cluster
