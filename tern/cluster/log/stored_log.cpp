#include "tern/cluster/log/stored_log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/cluster/log/log_entry.hpp"
#include "tern/cluster/service/data_directory.hpp"
#include "tern/wire/cluster_log_messages.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"

namespace tern::cluster {
namespace {

/// The first of the candidates that contains the file.
std::optional<std::string> directory_with(platform::Storage& storage, std::string_view file,
                                          const std::vector<std::string>& candidates) {
    for (const std::string& directory : candidates) {
        if (storage.is_directory(directory) &&
            storage.exists(platform::join_path(directory, file))) {
            return directory;
        }
    }
    return std::nullopt;
}

/// The result ends with a slash.
std::string parent_of(const std::string& path) {
    return path.substr(0, path.rfind('/', path.find_last_not_of('/')) + 1);
}

}  // namespace

MemberDirectories find_member_directories(platform::Storage& storage, const std::string& directory,
                                          const std::string& archive) {
    using platform::join_path;
    if (!storage.is_directory(directory)) {
        throw Error(fmt::format("{} is not a directory", directory));
    }
    const auto cluster = directory_with(storage, kRecordingLogFileName,
                                        {directory, join_path(directory, kClusterSubdirectory),
                                         join_path(directory, "aeron-cluster")});
    if (!cluster) {
        throw Error(
            fmt::format("{} is neither a member's data directory nor its cluster "
                        "directory: it has no {}",
                        directory, kRecordingLogFileName));
    }
    const std::string parent =
        *cluster == directory ? parent_of(storage.absolute(directory)) : directory;
    if (parent.ends_with(fmt::format("/{}/", kEarlierCopiesDirectory)) &&
        storage.exists(join_path(parent_of(parent), kRecordingLogFileName))) {
        auto directories = find_member_directories(storage, parent_of(parent), archive);
        directories.earlier_copy = directory;
        return directories;
    }
    std::vector<std::string> candidates{archive};
    if (archive.empty()) {
        candidates = {join_path(parent, kArchiveSubdirectory), join_path(parent, "aeron-archive")};
    }
    const auto found = directory_with(storage, archive::kCatalogFileName, candidates);
    if (!found) {
        throw Error(
            fmt::format("there is no {} in {}. Name the member's aeron.archive.dir with "
                        "--archive DIR",
                        archive::kCatalogFileName, candidates.front()));
    }
    return {*cluster, *found, parent};
}

StoredLog::StoredLog(platform::Storage& storage, MemberDirectories directories)
    : StoredLog(storage, std::move(directories), nullptr) {}

StoredLog StoredLog::reopened() const {
    return {*storage_, directories_, recording_ ? &*recording_ : nullptr};
}

/// The commit position is read before the recording, so a running member's log is never shorter.
StoredLog::StoredLog(platform::Storage& storage, MemberDirectories directories,
                     const StoredRecording* earlier)
    : storage_(&storage), directories_(std::move(directories)) {
    const MemberStateFile state(storage, directories_.cluster);
    if (state.is_damaged()) {
        warnings_.push_back(state.path() + " is damaged, so the commit position is not known");
    }
    const RecordingLog index(storage, directories_.of_recording_log(),
                             RecordingLog::Open::read_only, 0);
    index_.assign(index.entries().begin(), index.entries().end());
    if (const auto& stored = state.state()) member_id_ = stored->member_id;
    const RecordingLogEntry* const term = index.find_last_term();
    if (term == nullptr) return;

    recording_ = find_recording(storage, directories_.archive, term->recording_id, earlier);
    if (!recording_->is_catalog_entry_intact) {
        warnings_.push_back(fmt::format(
            "the log's entry in {} does not match its checksum, so its start and end may be wrong",
            platform::join_path(directories_.archive, archive::kCatalogFileName)));
    }
    if (const auto gap = recording_->first_checksum_gap()) {
        warnings_.push_back(fmt::format(
            "{}: the frame at position {} matches no checksum, although other frames do. It is "
            "damaged, unless checksums were off when it was recorded",
            recording_->segment_path(*gap), *gap));
    }
    if (state.committed().recording_id == term->recording_id) adopt(state.committed());
    const auto is_alone = [&](const Configuration& configuration) {
        return configuration.id.is_set() && configuration.contains(member_id_) &&
               configuration.members().size() == 1;
    };
    if (directories_.is_single_member &&
        (!stores_commit_position() || is_alone(state.state().value().configuration)))
        committed_ = std::max(committed_, recording_->end);
    if (const auto snapshot = index.latest_snapshots(0); !snapshot.empty()) {
        committed_ = std::max(committed_, snapshot.front().log_position);
    }
}

void StoredLog::adopt(const CommittedLog& stored) {
    if (stored.start_time != 0 &&
        stored.start_time != static_cast<std::int32_t>(recording_->summary.start_timestamp_ms)) {
        warnings_.push_back(fmt::format("the log in {} belongs to another member than {}",
                                        directories_.archive, directories_.cluster));
        return;
    }
    committed_ = stored.position;
    if (committed_ <= recording_->end) return;
    if (recording_->has_partial_frame) {
        // A committed frame was complete once. The reader reports it when it gets there.
        recording_->end = committed_;
        recording_->has_partial_frame = false;
        return;
    }
    warnings_.push_back(fmt::format(
        "the log ends at position {}, although it was committed up to {}. Either it was "
        "copied while the member was running, or its end has been lost",
        recording_->end, committed_));
}

std::vector<RecordingLogEntry> StoredLog::snapshots(std::int32_t service_id) const {
    std::vector<RecordingLogEntry> found;
    for (const RecordingLogEntry& entry : index_) {
        if (!entry.is_valid_snapshot() || entry.service_id != service_id) continue;
        const auto completes_it = [&](const RecordingLogEntry& other) {
            return other.is_valid_snapshot() && other.service_id == kConsensusModuleServiceId &&
                   other.log_position == entry.log_position;
        };
        if (std::ranges::any_of(index_, completes_it)) found.push_back(entry);
    }
    std::ranges::reverse(found);
    return found;
}

std::optional<TimeUnit> StoredLog::time_unit_at(const RecordingLogEntry& entry) const {
    if (entry.is_valid_term() && recording_ && entry.term_base_log_position >= start() &&
        entry.term_base_log_position < end()) {
        StoredMessageReader reader(*storage_, *recording_, entry.term_base_log_position + 1);
        const auto first = reader.next().value_or(StoredMessage{});
        const auto term = wire::decode<wire::cluster::NewLeadershipTermEvent>(first.bytes);
        if (term) return time_unit_of(term->time_unit);
    } else if (entry.is_valid_snapshot()) {
        StoredMessageReader reader(
            *storage_, find_recording(*storage_, directories_.archive, entry.recording_id), 0);
        const auto first = reader.next().value_or(StoredMessage{});
        const auto marker = wire::decode<wire::cluster::SnapshotMarker>(first.bytes);
        if (marker) return time_unit_of(marker->time_unit);
    }
    return std::nullopt;
}

TimeUnit StoredLog::time_unit() const {
    for (const RecordingLogEntry& entry : index_) {
        try {
            if (const auto unit = time_unit_at(entry)) return *unit;
        } catch (const Error&) {
            continue;  // The damage is reported to whoever reads that part.
        }
    }
    return TimeUnit::milliseconds;
}

std::int64_t StoredLog::first_time_ms() const {
    std::int64_t first = INT64_MAX;
    if (const auto all = snapshots(kConsensusModuleServiceId); !all.empty())
        first = all.back().timestamp;
    if (recording_) {
        StoredMessageReader reader(*storage_, *recording_, start() + 1);
        if (const auto entry = reader.next())
            first = std::min(first, decode_log_entry(entry->bytes).timestamp.value_or(first));
    }
    return first == INT64_MAX ? first : first / (kNanosPerMilli / nanos_per(time_unit()));
}

StoredLogReader::StoredLogReader(StoredLog log, std::int64_t from)
    : log_(std::move(log)), from_(from) {
    if (const auto& recording = log_.recording())
        messages_.emplace(log_.storage(), *recording, from);
}

StoredLogReader::LastEntry StoredLogReader::identify(const StoredMessage& entry) {
    const LogEntry decoded = decode_log_entry(entry.bytes);
    return {entry.end, decoded.term, decoded.timestamp};
}

std::optional<StoredMessage> StoredLogReader::read(std::int64_t limit) {
    if (calls_.empty()) {
        const std::int64_t from = last_ ? last_->position + 1 : from_;
        if (const auto entry = messages_->next(limit)) {
            calls_ = calls_in_batch(*entry, from);
            if (calls_.empty()) return entry;
        } else if (const auto part = batch_up_to(*messages_, limit)) {
            calls_ = calls_in_batch(part->view(), from);
        }
    }
    if (calls_.empty() || calls_.front().end > limit) return std::nullopt;
    call_ = std::move(calls_.front());
    calls_.pop_front();
    return call_.view();
}

std::optional<StoredMessage> StoredLogReader::next(std::int64_t limit) {
    if (!messages_) return std::nullopt;
    try {
        auto entry = read(limit);
        if (entry) last_ = identify(*entry);
        return entry;
    } catch (const DamagedRecording&) {
        // What a running member has removed in the meantime looks like damage.
        const StoredLog later = log_.reopened();
        check_continuity(later);
        if (later.end() < log_.end()) {
            throw LogChanged(
                fmt::format("the member truncated its log at position {} while it was being read",
                            later.end()));
        }
        throw;
    }
}

void StoredLogReader::check_continuity(const StoredLog& later) const {
    if (!messages_) return;
    const std::int64_t unread = calls_.empty() ? messages_->position() : calls_.front().begin;
    const std::int64_t next = std::max({unread, from_ - 1, log_.start()});
    if (later.start() > next) {
        throw LogChanged(fmt::format(
            "the member deleted the entries from position {} to {} before they could be read", next,
            later.start()));
    }
    if (!last_ || last_->position <= later.start()) return;
    if (later.recording() && later.end() >= last_->position) {
        StoredLogReader again(later, last_->position);
        if (const auto entry = again.read(INT64_MAX); entry && identify(*entry) == last_) return;
    }
    throw LogChanged(fmt::format(
        "the member truncated its log: the entry at position {}, and perhaps others after position "
        "{}, are no longer in it",
        last_->position, std::min(log_.committed(), last_->position)));
}

void StoredLogReader::update(StoredLog log) {
    const auto& before = log_.recording();
    const auto& after = log.recording();
    if (messages_ && before && after && before->stamp == after->stamp) {
        messages_->update(*after);
    } else {
        check_continuity(log);
        messages_.reset();
        calls_.clear();
        if (last_) from_ = last_->position + 1;
        if (after) messages_.emplace(log.storage(), *after, from_);
    }
    log_ = std::move(log);
}

}  // namespace tern::cluster
