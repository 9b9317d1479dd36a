#include "tern/cluster/restore/assessment.hpp"

#include <fmt/format.h>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/log/log_entry.hpp"
#include "tern/cluster/restore/recording_extent.hpp"
#include "tern/wire/cluster_log_messages.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"

namespace tern::cluster {

Assessor::Assessor(StoredLog source, RestorePoint point, RestoreProgress progress)
    : source_(std::move(source)),
      point_(point),
      progress_(std::move(progress)),
      units_per_ms_(kNanosPerMilli / nanos_per(source_.time_unit())),
      state_(source_.storage(), source_.directories().cluster),
      needs_snapshot_(source_.start() > 0) {
    if (!source_.recording()) {
        throw Error(fmt::format("{} lists no log, so there is nothing to restore",
                                source_.directories().cluster));
    }
    list_candidates();
}

bool Assessor::is_omitted(std::int64_t position, std::int64_t timestamp) const {
    return position >= point_.before_position ||
           timestamp / units_per_ms_ >= point_.before_epoch_ms;
}

/// A member does not know since when it has differed, so all its own snapshots up to then count.
bool Assessor::is_outvoted(std::int64_t position) const {
    const auto& state = state_.state();
    return state && position > 0 && position != state->installed_position &&
           (state->is_diverged || position < state->agrees_since) &&
           !planted(Fault::outvoted_snapshot_restored);
}

/// Outvoted snapshots are the last resort, and the oldest of them is the most likely to be right.
void Assessor::list_candidates() {
    std::deque<RecordingLogEntry> outvoted;
    for (const auto& snapshot : source_.snapshots(kConsensusModuleServiceId)) {
        const auto position = snapshot.log_position;
        needs_snapshot_ = needs_snapshot_ || position == 0;  // It has seeded the cluster.
        if (is_outvoted(position)) result_.unusable_snapshots.insert(position);
        if (is_omitted(position, snapshot.timestamp) || position < source_.start()) continue;
        if (!is_outvoted(position)) {
            candidates_.push_back(snapshot);
            continue;
        }
        if (outvoted.empty() && candidates_.empty()) {
            objections_.push_back(
                fmt::format("this member's own snapshots up to position {} cannot be trusted, "
                            "because a quorum has outvoted it",
                            position));
        }
        outvoted.push_front(snapshot);
    }
    if (needs_snapshot_) candidates_.insert(candidates_.end(), outvoted.begin(), outvoted.end());
}

void Assessor::begin_at(std::int64_t position) {
    result_.intact = {};
    if (const auto& log = source_.recording())
        result_.intact.parts.push_back({*log, position, position});
}

bool Assessor::poll_snapshots() {
    if (candidates_.empty()) return true;
    try {
        return read_snapshot();
    } catch (const Error& failure) {
        const auto position = candidates_.front().log_position;
        objections_.push_back(fmt::format("the snapshot at position {} cannot be used: {}",
                                          position, failure.what()));
        result_.unusable_snapshots.insert(position);
        result_.intact = {};
        reader_.reset();
        pages_.reset();
        candidates_.pop_front();
        return false;
    }
}

std::int64_t Assessor::snapshot_position() const {
    return candidates_.empty() ? kNullPosition : candidates_.front().log_position;
}

/// Returns false if the snapshot has no further part.
bool Assessor::begin_snapshot_part() {
    auto& plan = result_.intact;
    const auto id = kConsensusModuleServiceId + static_cast<std::int32_t>(plan.snapshots.size());
    const auto entries = source_.snapshots(id);
    if (entries.empty()) return false;
    const auto entry =
        std::ranges::find(entries, snapshot_position(), &RecordingLogEntry::log_position);
    if (entry == entries.end()) throw Error(fmt::format("it lacks service {}", id));
    auto& storage = source_.storage();
    auto recording = find_recording(storage, source_.directories().archive, entry->recording_id);
    if (recording.summary.is_live()) extend_to_last_frame(storage, recording);
    if (!recording.is_catalog_entry_intact || recording.has_partial_frame ||
        recording.end <= recording.start()) {
        throw Error(fmt::format("the end of recording {} is damaged", entry->recording_id));
    }
    plan.snapshots.push_back(*entry);
    plan.parts.push_back({recording, recording.start(), recording.start()});
    reader_.emplace(storage, recording, 0);
    store_ = std::make_unique<StoredStore>();
    return true;
}

/// Returns true when all parts of the first candidate have been read.
bool Assessor::read_snapshot() {
    constexpr std::int64_t kBytesPerPoll = 256 << 10;
    auto& plan = result_.intact;
    if (plan.parts.empty()) begin_at(snapshot_position());
    if (pages_) {
        read_store_pages();
        return false;
    }
    if (!reader_ && !begin_snapshot_part()) return true;
    auto& part = plan.parts.back();
    for (const auto pause = part.to + kBytesPerPoll; reader_ && part.to < pause;) {
        const auto message = reader_->next();
        if (!message) {
            end_snapshot_part();
            break;
        }
        part.add(*message);
        progress_("reading the snapshot", message->end, part.recording.end);
        if (plan.snapshots.back().service_id != kConsensusModuleServiceId) {
            store_->take(message->bytes);
        } else if (const auto session =
                       wire::decode<wire::cluster::ClusterSession>(message->bytes)) {
            plan.open_sessions.insert(session->cluster_session_id);
        }
    }
    return false;
}

void Assessor::end_snapshot_part() {
    reader_.reset();
    auto& plan = result_.intact;
    const StoreDirectory directory(source_.storage(), source_.directories().cluster,
                                   plan.snapshots.back().service_id);
    const auto checkpoint = store_->checkpoint(directory);
    if (!checkpoint) return;
    plan.stores.push_back({directory, *checkpoint});
    if (!reads_store_pages_) return;
    PagePool pool(directory);
    store_length_ = CheckpointReader(pool, checkpoint->root).length();
    pages_ = std::make_unique<CheckpointCopy>(directory, *checkpoint);
}

void Assessor::read_store_pages() {
    constexpr int kPagesPerPoll = 64;
    pages_->verify(kPagesPerPoll);
    progress_("reading the store", std::min(pages_->read_bytes(), store_length_), store_length_);
    if (pages_->is_complete()) pages_.reset();
}

void Assessor::read_log() {
    auto& plan = result_.intact;
    auto& log = plan.parts.front();
    if (point_.before_position > log.recording.end)
        extend_to_last_frame(source_.storage(), log.recording);
    const auto limit = std::min(point_.before_position - 1, log.recording.end);
    StoredMessageReader reader(source_.storage(), log.recording, log.from + 1);
    while (const auto message = log.to < limit ? reader.next(limit) : std::nullopt) {
        const auto entry = decode_log_entry(message->bytes);
        const auto timestamp = entry.timestamp.value_or(plan.timestamp);
        result_.has_point = is_omitted(message->end, timestamp);
        if (result_.has_point) return;
        log.add(*message);
        plan.timestamp = timestamp;
        progress_("reading the log", log.to - log.from, limit - log.from);
        if (entry.session && entry.type == LogEntryType::session_open)
            plan.open_sessions.insert(*entry.session);
        if (entry.session && entry.type == LogEntryType::session_close)
            plan.open_sessions.erase(*entry.session);
        if (const auto request =
                wire::decode<wire::cluster::ClusterActionRequest>(message->bytes)) {
            using enum wire::cluster::ClusterAction;
            if (request->action == suspend || request->action == resume)
                plan.is_suspended = request->action == suspend;
        }
        if (const auto term = wire::decode<wire::cluster::NewLeadershipTermEvent>(message->bytes);
            term && entry.type == LogEntryType::new_term) {
            plan.terms.push_back({.leadership_term_id = term->leadership_term_id,
                                  .term_base_log_position = term->term_base_log_position,
                                  .timestamp = timestamp});
        }
    }
    if (auto batch = log.to < limit ? batch_up_to(reader, limit) : std::nullopt) {
        const auto timestamp = decode_log_entry(as_bytes(batch->bytes)).timestamp.value_or(0);
        if (!is_omitted(batch->end, timestamp)) {
            log.add(batch->view());
            plan.timestamp = timestamp;
            plan.shortened_batch = std::move(batch);
        }
    }
    result_.has_point = point_.before_position <= log.recording.end;
    if (!result_.has_point && log.recording.has_partial_frame)
        plan.warnings.push_back(log.recording.describe_partial_frame());
}

/// Compares the log with what the directory's other files say about it.
void Assessor::check_own_records() {
    auto& plan = result_.intact;
    const auto& log = plan.parts.front();
    const auto& directories = source_.directories();
    if (source_.storage().exists(platform::join_path(directories.cluster, kRestoreMarkerFileName)))
        plan.losses.emplace_back("the directory is a restore that has not finished");
    if (const auto stored = state_.committed();
        stored.recording_id == log.recording.summary.recording_id && stored.start_time != 0 &&
        stored.start_time != static_cast<std::int32_t>(log.recording.summary.start_timestamp_ms)) {
        plan.losses.push_back(fmt::format("{} lacks this member's log", directories.archive));
    }
    result_.committed = source_.committed();
    if (result_.has_point) return;

    const auto end = std::max(result_.has_hole ? log.to : log.recording.end, log.from);
    const bool wants_point =
        point_.before_position != INT64_MAX || point_.before_epoch_ms != INT64_MAX;
    if (!directories.earlier_copy.empty() && wants_point && point_.before_position > end + 1) {
        plan.losses.push_back(fmt::format(
            "that point lies in a gap of the backup, which begins at position {}", end));
    }
    if (!directories.cut_short.empty() && point_.before_position > end + 1)
        plan.losses.push_back(directories.cut_short);
    const RecordingLog index(source_.storage(), directories.of_recording_log(),
                             RecordingLog::Open::read_only, 0);
    const auto* term = index.find_last_term();
    if (end < result_.committed) {
        plan.losses.push_back(
            fmt::format("the log is intact up to position {}, but it was committed up to {}", end,
                        result_.committed));
    } else if (term != nullptr && end < term->term_base_log_position) {
        plan.losses.push_back(fmt::format(
            "the log is intact up to position {}, but its last leadership term began at {}", end,
            term->term_base_log_position));
    }
    if (const auto& state = state_.state(); state && state->standing != rules::Standing::voter) {
        plan.warnings.emplace_back(
            "this member was still recovering, so other members may have a longer log");
    }
}

Assessment Assessor::finish() {
    for (bool is_done = false; !is_done;) is_done = poll_snapshots();
    auto& plan = result_.intact;
    if (!candidates_.empty()) {
        if (snapshot_position() > 0) plan.terms.push_back(candidates_.front());
        plan.timestamp = candidates_.front().timestamp;
    } else if (needs_snapshot_) {
        throw Error(
            fmt::format("the log begins at position {}, and no usable snapshot lies between "
                        "there and that point. Choose a later point or an older copy{}",
                        source_.start(), objections_.empty() ? "" : "; " + objections_.back()));
    } else {
        begin_at(0);
    }
    plan.warnings = source_.warnings();
    plan.warnings.insert(plan.warnings.end(), objections_.begin(), objections_.end());
    result_.needs_outvoted_snapshot = is_outvoted(snapshot_position());
    if (result_.needs_outvoted_snapshot) {
        plan.losses.push_back(
            fmt::format("the start of the log is gone, and the snapshot at position {} may be "
                        "wrong, because a quorum has outvoted this member",
                        snapshot_position()));
    }
    try {
        read_log();
    } catch (const DamagedRecording& damage) {
        result_.has_hole = true;
        plan.losses.push_back(fmt::format("{}, although the log goes on to position {}",
                                          damage.what(), plan.parts.front().recording.end));
    }
    check_own_records();
    return std::move(result_);
}

}  // namespace tern::cluster
