#pragma once
// Which snapshots, and how much of its log, a member may delete (CON-22.2). Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "tern/archive/recording_descriptor.hpp"
#include "tern/cluster/recording_log.hpp"

namespace tern::cluster {

/// The log positions of the complete snapshots, the newest first.
[[nodiscard]] std::vector<std::int64_t> snapshot_positions(const RecordingLog& log,
                                                           std::int32_t service_count);

struct RetentionNeeds {
    std::size_t count;               ///< the number of snapshots to keep; at least 1
    std::int64_t verified_position;  ///< of the newest snapshot that has been read back, or -1
    std::int64_t slowest_peer_position = INT64_MAX;
    /// The disk is known to have room, so any number may be kept for a member that is behind.
    bool has_room = false;
    /// Every peer has a snapshot at or after this position.
    std::int64_t shared_position = INT64_MAX;
};

/// The position of the oldest snapshot to keep. Up to twice as many are kept for a member that is
/// behind, or that has failed to take the later ones. Empty while nothing may be deleted.
[[nodiscard]] std::optional<std::int64_t> oldest_to_keep(std::span<const std::int64_t> positions,
                                                         const RetentionNeeds& needs);

/// The oldest snapshot after `deleted_up_to` that may replace the data before it.
[[nodiscard]] std::optional<std::int64_t> next_to_keep(std::span<const std::int64_t> positions,
                                                       std::int64_t deleted_up_to,
                                                       std::int64_t verified_position);

/// The recordings of the snapshots before `keep_from`. In an archive that this member has to
/// itself, they include those that failed or were interrupted, which no entry lists.
[[nodiscard]] std::vector<std::int64_t> obsolete_recordings(
    std::span<const RecordingLogEntry> entries,
    std::span<const archive::RecordingDescriptor> recordings,
    const archive::RecordingDescriptor& log, std::int64_t keep_from);

}  // namespace tern::cluster
