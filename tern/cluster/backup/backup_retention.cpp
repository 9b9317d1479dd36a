#include "tern/cluster/backup/backup_retention.hpp"

#include <algorithm>
#include <set>

#include "tern/cluster/backup/live_log_copy.hpp"

namespace tern::cluster {
namespace {

/// Besides old snapshots, these are the copies that were interrupted, or replaced after a gap.
std::vector<std::int64_t> obsolete_copies(std::span<const RecordingLogEntry> entries,
                                          std::span<const archive::RecordingDescriptor> recordings,
                                          const archive::RecordingDescriptor& log,
                                          std::int64_t /*keep_from*/) {
    std::set<std::int64_t> kept{log.recording_id};
    for (const auto& entry : entries) {
        if (entry.is_valid_snapshot()) kept.insert(entry.recording_id);
    }
    std::set<std::int32_t> snapshot_streams;
    for (const auto& recording : recordings) {
        if (recording.recording_id != log.recording_id && kept.contains(recording.recording_id))
            snapshot_streams.insert(recording.stream_id);
    }
    std::vector<std::int64_t> obsolete;
    for (const auto& recording : recordings) {
        const bool is_copy = snapshot_streams.contains(recording.stream_id) ||
                             (recording.stream_id == log.stream_id &&
                              recording.original_channel.contains(kLogCopyAlias));
        if (is_copy && !kept.contains(recording.recording_id))
            obsolete.push_back(recording.recording_id);
    }
    return obsolete;
}

}  // namespace

void BackupRetention::begin(archive::AsyncArchiveClient& archive, RecordingLog& log,
                            std::int64_t log_recording_id) {
    if (count_ == 0) return;
    std::int32_t service_count = 0;
    for (const auto& entry : log.entries()) {
        if (entry.is_valid_snapshot())
            service_count = std::max(service_count, entry.service_id + 1);
    }
    const auto keep_from = oldest_to_keep(snapshot_positions(log, service_count),
                                          {.count = count_, .verified_position = INT64_MAX});
    if (!keep_from || *keep_from <= deleted_up_to_) return;
    round_.emplace(archive, log,
                   DeletionRound::Spec{log_recording_id, *keep_from, *keep_from, obsolete_copies});
}

bool BackupRetention::poll(std::string& refusal, std::string& deleted) {
    if (!round_) return true;
    round_->poll();
    if (!round_->is_over()) return false;
    refusal = round_->refusal();
    is_refused_ = !refusal.empty();
    if (!is_refused_) {
        deleted_up_to_ = round_->keep_from();
        deleted = round_->summary();
    }
    round_.reset();
    return true;
}

RetentionState BackupRetention::state() const {
    if (count_ == 0) return RetentionState::off;
    return is_refused_ ? RetentionState::growing : RetentionState::bounded;
}

}  // namespace tern::cluster
