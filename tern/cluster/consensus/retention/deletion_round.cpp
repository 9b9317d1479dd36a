#include "tern/cluster/consensus/retention/deletion_round.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <utility>

#include "tern/archive/segment_file.hpp"
#include "tern/cluster/archive_refusal.hpp"

namespace tern::cluster {

DeletionRound::DeletionRound(archive::AsyncArchiveClient& archive, RecordingLog& log, Spec spec)
    : archive_(archive), log_(log), spec_(spec) {
    std::vector<std::int64_t> old;
    for (const auto& entry : log.entries()) {
        if (entry.is_valid_snapshot() && entry.log_position < spec.keep_from)
            old.push_back(entry.recording_id);
    }
    log.invalidate_snapshots(old);
    request_id_ = archive.list_recordings(
        0, kMaxRecordings, [this](const auto& recording) { recordings_.push_back(recording); });
}

DeletionRound::~DeletionRound() {
    if (request_id_ != -1) archive_.abandon(request_id_);
}

int DeletionRound::poll() {
    const auto outcome = archive_.take_outcome(request_id_);
    if (!outcome) return 0;
    request_id_ = -1;
    const auto done = std::exchange(step_, Step::over);
    if (!outcome->ok() && !is_unknown_recording(*outcome)) {
        refusal_ = outcome->message;
        if (spec_.stops_replays) {
            archive_.abandon(archive_.stop_all_replays(obsolete_.empty() ? spec_.log_recording_id
                                                                         : obsolete_.back()));
        }
        return 1;
    }
    if (done == Step::list) plan();
    if (done == Step::delete_snapshots) obsolete_.pop_back();
    if (done == Step::delete_detached && new_log_start_ != kNullPosition) {
        request_id_ = archive_.purge_segments(spec_.log_recording_id, new_log_start_);
        step_ = Step::purge_log;
    } else if (done == Step::list || done == Step::delete_snapshots) {
        request_next();
    }
    return 1;
}

std::string DeletionRound::summary() const {
    std::string text;
    if (deleted_recordings_ > 0)
        text = fmt::format("the snapshots before position {}", spec_.keep_from);
    if (new_log_start_ == kNullPosition) return text;
    return fmt::format("{}{}the log before position {}", text, text.empty() ? "" : " and ",
                       new_log_start_);
}

void DeletionRound::plan() {
    const auto log = std::ranges::find(recordings_, spec_.log_recording_id,
                                       &archive::RecordingDescriptor::recording_id);
    if (log == recordings_.end()) return;
    obsolete_ = spec_.find_obsolete(log_.entries(), recordings_, *log, spec_.keep_from);
    deleted_recordings_ = obsolete_.size();
    if (spec_.keep_log_from <= log->start_position) return;
    const archive::SegmentGeometry geometry{log->start_position, log->term_buffer_length,
                                            log->segment_file_length, log->initial_term_id};
    const auto base = geometry.segment_base(spec_.keep_log_from);
    if (base > log->start_position) new_log_start_ = base;
}

/// A crash during an earlier purge can have left segments before the start of the log.
void DeletionRound::request_next() {
    if (!obsolete_.empty()) {
        request_id_ = archive_.purge_recording(obsolete_.back());
        step_ = Step::delete_snapshots;
        return;
    }
    log_.remove_snapshots_before(spec_.keep_from);
    request_id_ = archive_.delete_detached_segments(spec_.log_recording_id);
    step_ = Step::delete_detached;
}

}  // namespace tern::cluster
