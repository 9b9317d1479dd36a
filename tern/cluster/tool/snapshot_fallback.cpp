#include "tern/cluster/tool/snapshot_fallback.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "tern/cluster/log/stored_log.hpp"

namespace tern::cluster {
namespace {

std::optional<std::int64_t> stored_log_start(platform::Storage& storage,
                                             const std::string& directory,
                                             const std::string& archive) {
    try {
        return StoredLog(storage, find_member_directories(storage, directory, archive)).start();
    } catch (const Error&) {
        return std::nullopt;
    }
}

/// Retention leaves unused slots in recording.log, and an installed snapshot is its first entry.
bool shows_missing_log_start(const RecordingLog& log) {
    return std::ranges::any_of(log.entries(), [&](const RecordingLogEntry& entry) {
        return entry.entry_index >= std::ssize(log.entries()) ||
               (entry.entry_index == 0 && !entry.is_valid_term());
    });
}

}  // namespace

std::string why_latest_snapshot_is_needed(const RecordingLog& log, platform::Storage& storage,
                                          const std::string& directory,
                                          const std::string& archive) {
    std::int64_t latest = kNullPosition;
    std::int32_t service_count = 0;
    for (const auto& entry : log.entries()) {
        if (!entry.is_valid || entry.type == RecordingLogEntry::Type::term) continue;
        service_count = std::max(service_count, std::min(entry.service_id, kMaxServiceCount) + 1);
        if (entry.service_id == kConsensusModuleServiceId)
            latest = std::max(latest, entry.log_position);
    }
    if (latest == kNullPosition) return {};
    if (latest == 0) return "the cluster was seeded from it, so the log does not hold its state";
    const auto older = log.snapshots_before(latest - 1, service_count);
    const auto replay_from =
        !older.empty() && older.front().log_position < latest ? older.front().log_position : 0;
    const auto start = stored_log_start(storage, directory, archive);
    if (start && *start > replay_from) {
        return fmt::format(
            "without it, the log would be replayed from position {}, but it has been deleted up to "
            "{}",
            replay_from, *start);
    }
    if (!start && replay_from == 0 && shows_missing_log_start(log)) {
        return "the start of the log seems to have been deleted (set aeron.archive.dir to have the "
               "archive checked)";
    }
    return {};
}

}  // namespace tern::cluster
