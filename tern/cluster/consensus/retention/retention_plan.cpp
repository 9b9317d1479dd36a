#include "tern/cluster/consensus/retention/retention_plan.hpp"

#include <algorithm>
#include <ranges>
#include <set>

namespace tern::cluster {

std::vector<std::int64_t> snapshot_positions(const RecordingLog& log, std::int32_t service_count) {
    std::vector<std::int64_t> positions;
    for (std::int64_t limit = INT64_MAX;; limit = positions.back() - 1) {
        const auto set = log.snapshots_before(limit, service_count);
        if (set.empty() || set.front().log_position > limit) return positions;
        positions.push_back(set.front().log_position);
    }
}

std::optional<std::int64_t> oldest_to_keep(std::span<const std::int64_t> positions,
                                           const RetentionNeeds& needs) {
    for (auto kept = needs.count; kept <= positions.size(); ++kept) {
        const auto position = positions[kept - 1];
        const bool may_keep_more = kept < 2 * needs.count;
        const bool is_awaited =
            (needs.slowest_peer_position < position && (needs.has_room || may_keep_more)) ||
            (needs.shared_position < position && may_keep_more);
        if (position <= needs.verified_position && !is_awaited) return position;
    }
    return std::nullopt;
}

std::optional<std::int64_t> next_to_keep(std::span<const std::int64_t> positions,
                                         std::int64_t deleted_up_to,
                                         std::int64_t verified_position) {
    for (const auto position : positions | std::views::reverse) {
        if (position > deleted_up_to && position <= verified_position) return position;
    }
    return std::nullopt;
}

std::int64_t read_max_age_ns(const Properties& properties, std::string_view name) {
    const std::int64_t age_ns = properties.get_duration_ns(name, 0);
    if (age_ns == 0 || age_ns >= kShortestMaxAgeNs) return age_ns;
    throw ConfigurationError(std::string(name) +
                             " must be 0, or at least 10s. Give it a unit, as in 30d");
}

std::optional<std::int64_t> oldest_allowed(std::span<const SnapshotAge> snapshots,
                                           const Expiry& expiry) {
    std::optional<std::int64_t> erasing;
    std::optional<std::int64_t> ageing;
    for (const SnapshotAge& each : snapshots) {
        if (expiry.erase_before > 0 && each.log_start >= expiry.erase_before)
            erasing = each.position;
        if (expiry.oldest_data_ms < expiry.before_ms &&
            (!ageing || each.time_ms >= expiry.before_ms))
            ageing = each.position;
    }
    return std::max(erasing, ageing);
}

std::vector<SnapshotAge> snapshot_ages(const RecordingLog& log, std::int32_t service_count,
                                       std::int64_t verified_position, TimeUnit unit,
                                       const archive::SegmentGeometry& geometry) {
    std::vector<SnapshotAge> ages;
    for (const std::int64_t position : snapshot_positions(log, service_count)) {
        if (position > verified_position || position < geometry.start_position) continue;
        const std::int64_t timestamp =
            log.snapshots_before(position, service_count).front().timestamp;
        ages.push_back({position, timestamp / (kNanosPerMilli / nanos_per(unit)),
                        std::max(geometry.start_position, geometry.segment_base(position))});
    }
    return ages;
}

std::vector<std::int64_t> obsolete_recordings(
    std::span<const RecordingLogEntry> entries,
    std::span<const archive::RecordingDescriptor> recordings,
    const archive::RecordingDescriptor& log, std::int64_t keep_from) {
    std::set<std::int64_t> old;
    std::set<std::int64_t> kept{log.recording_id};
    std::int64_t oldest_kept_id = INT64_MAX;
    for (const auto& entry : entries) {
        if (entry.type != RecordingLogEntry::Type::snapshot) continue;
        const bool is_kept = entry.log_position >= keep_from;
        (is_kept ? kept : old).insert(entry.recording_id);
        if (is_kept) oldest_kept_id = std::min(oldest_kept_id, entry.recording_id);
    }
    std::set<std::int32_t> streams{};
    for (const auto& recording : recordings) {
        const auto id = recording.recording_id;
        if (id != log.recording_id && kept.contains(id)) streams.insert(recording.stream_id);
    }
    // Nothing says which cluster an unlisted snapshot belongs to, but another would record a log.
    const bool is_shared = std::ranges::any_of(recordings, [&](const auto& other) {
        return other.recording_id != log.recording_id && !streams.contains(other.stream_id) &&
               (other.stop_position == kNullPosition ||
                other.stop_timestamp_ms > log.start_timestamp_ms);
    });
    std::vector<std::int64_t> obsolete;
    for (const auto& recording : recordings) {
        const auto id = recording.recording_id;
        const bool is_abandoned = !is_shared && streams.contains(recording.stream_id) &&
                                  id > log.recording_id && id < oldest_kept_id;
        if (!kept.contains(id) && (old.contains(id) || is_abandoned)) obsolete.push_back(id);
    }
    return obsolete;
}

}  // namespace tern::cluster
