#include "tern/cluster/backup/backup_retention.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/backup/live_log_copy.hpp"
#include "tern/cluster/log/earlier_copies.hpp"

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
                            std::int64_t log_recording_id, Expiry expiry,
                            std::int64_t bucket_position) {
    archive_ = &archive;
    log_ = &log;
    log_recording_id_ = log_recording_id;
    objection_.clear();
    expiry_ = expiry;
    bucket_position_ = bucket_position;
    for (const auto& entry : log.entries()) {
        if (entry.is_valid_snapshot())
            service_count_ = std::max(service_count_, entry.service_id + 1);
    }
    try {
        read_ages();
        if (!next_keep_from(INT64_MAX)) return;
        if (directories_.archive.empty() || planted(Fault::backup_deletes_unread))
            return begin_deleting(INT64_MAX);
        assessor_.emplace(StoredLog(storage_, directories_), RestorePoint{}, [](auto...) {});
        assessor_->trust_store_pages();
    } catch (const Error& failure) {
        objection_ = fmt::format("the copy cannot be read: {}", failure.what());
    }
}

void BackupRetention::read_ages() {
    ages_.clear();
    if (directories_.archive.empty() || (expiry_.erase_before == 0 && expiry_.before_ms == 0))
        return;
    const StoredLog copy(storage_, directories_);
    ages_ = snapshot_ages(*log_, service_count_, INT64_MAX, copy.time_unit(),
                          copy.recording().value().summary.geometry());
    if (expiry_.before_ms == 0) return;
    MemberDirectories oldest = directories_;
    for (std::string& earlier : earlier_copies(storage_, oldest.cluster))
        oldest.earlier_copy = std::move(earlier);
    expiry_.oldest_data_ms =
        (oldest.earlier_copy.empty() ? copy : StoredLog(storage_, oldest)).first_time_ms();
}

/// Returns nothing if there is nothing to delete.
std::optional<std::int64_t> BackupRetention::next_keep_from(std::int64_t verified_position) const {
    std::span<const SnapshotAge> verified = ages_;
    while (!verified.empty() && verified.front().position > verified_position)
        verified = verified.subspan(1);
    auto keep_from = oldest_allowed(verified, expiry_);
    if (count_ > 0) {
        keep_from =
            std::max(keep_from, oldest_to_keep(snapshot_positions(*log_, service_count_),
                                               {count_, verified_position, bucket_position_}));
    }
    return keep_from > deleted_up_to_ ? keep_from : std::nullopt;
}

void BackupRetention::begin_deleting(std::int64_t verified_position) {
    if (const auto from = next_keep_from(verified_position)) {
        forget_earlier_copies(storage_, directories_.cluster);
        round_.emplace(*archive_, *log_,
                       DeletionRound::Spec{log_recording_id_, *from, *from, obsolete_copies});
    }
}

bool BackupRetention::poll(std::string& refusal, std::string& deleted) {
    if (assessor_) {
        if (!assessor_->poll_snapshots()) return false;
        if (!assessor_->objections().empty()) objection_ = assessor_->objections().front();
        begin_deleting(assessor_->snapshot_position());
        assessor_.reset();
    }
    if (!round_ && objection_.empty()) return true;
    if (round_) {
        round_->poll();
        if (!round_->is_over()) return false;
        if (round_->refusal().empty()) {
            deleted_up_to_ = round_->keep_from();
            deleted = round_->summary();
        } else {
            objection_ = "the archive has refused: " + round_->refusal();
        }
        round_.reset();
    }
    refusal = std::exchange(objection_, {});
    is_refused_ = !refusal.empty();
    return true;
}

RetentionState BackupRetention::state() const {
    if (count_ == 0) return RetentionState::off;
    return is_refused_ ? RetentionState::growing : RetentionState::bounded;
}

}  // namespace tern::cluster
