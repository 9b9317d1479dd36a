#pragma once
// Which snapshots, and how much of its log, a member may delete (CON-22.2). Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "tern/archive/recording_descriptor.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/properties.hpp"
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

inline constexpr std::int64_t kShortestMaxAgeNs = 10 * kNanosPerSecond;
/// Reads a setting that is 0, or a maximum age. Throws ConfigurationError.
[[nodiscard]] std::int64_t read_max_age_ns(const Properties& properties, std::string_view name);
/// How often the log is cut for a maximum age (ERA-3).
[[nodiscard]] constexpr std::int64_t cut_interval_ms(std::int64_t max_age_ns) {
    return max_age_ns / kNanosPerMilli / 16;
}
/// Snapshots before this time are too old. The margin covers the log that precedes a snapshot in
/// its segment, and the wait for the next round. It is 0 without a maximum age.
[[nodiscard]] constexpr std::int64_t expiry_time_ms(std::int64_t now_ms, std::int64_t max_age_ns) {
    return max_age_ns == 0 ? 0 : now_ms - (14 * cut_interval_ms(max_age_ns));
}

/// A snapshot that could become the oldest.
struct SnapshotAge {
    std::int64_t position = 0;
    std::int64_t time_ms = 0;
    std::int64_t log_start = 0;  ///< where the log would begin then
};

struct Expiry {
    std::int64_t erase_before = 0;
    std::int64_t before_ms = 0;       ///< from expiry_time_ms()
    std::int64_t oldest_data_ms = 0;  ///< the time of the oldest entry or snapshot that is held
};

/// The position of the oldest snapshot that an erasure and a maximum age allow, whoever needs older
/// ones. `snapshots` are verified, and the newest comes first. That one may stay at any age.
[[nodiscard]] std::optional<std::int64_t> oldest_allowed(std::span<const SnapshotAge> snapshots,
                                                         const Expiry& expiry);
/// The complete snapshots up to `verified_position`, as oldest_allowed() takes them.
[[nodiscard]] std::vector<SnapshotAge> snapshot_ages(const RecordingLog& log,
                                                     std::int32_t service_count,
                                                     std::int64_t verified_position, TimeUnit unit,
                                                     const archive::SegmentGeometry& geometry);

/// The recordings of the snapshots before `keep_from`. In an archive that this member has to
/// itself, they include those that failed or were interrupted, which no entry lists.
[[nodiscard]] std::vector<std::int64_t> obsolete_recordings(
    std::span<const RecordingLogEntry> entries,
    std::span<const archive::RecordingDescriptor> recordings,
    const archive::RecordingDescriptor& log, std::int64_t keep_from);

}  // namespace tern::cluster
