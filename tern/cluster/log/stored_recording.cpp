#include "tern/cluster/log/stored_recording.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/archive/catalog_record.hpp"
#include "tern/archive/checksum_file.hpp"
#include "tern/archive/checksum_survey.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/archive/known_zeros.hpp"
#include "tern/archive/tool/catalog_file.hpp"

namespace tern::cluster {
namespace {

/// No real recording comes near this position, and sums of smaller ones cannot overflow.
constexpr std::int64_t kMaxStoredPosition = std::int64_t{1} << 62;

bool is_stored_position(std::int64_t position) {
    return position < kMaxStoredPosition && position % wire::kFrameAlignment == 0;
}

const archive::CatalogEntry& find_catalog_entry(const archive::CatalogFile& catalog,
                                                std::int64_t id) {
    const auto entry = std::ranges::find(catalog.entries(), id, &archive::CatalogEntry::id);
    if (entry == catalog.entries().end() && !catalog.damage().empty()) {
        throw Error(catalog.damage());
    }
    if (entry == catalog.entries().end() || entry->state != archive::RecordingState::valid) {
        throw Error(fmt::format("{} has no valid recording {}", catalog.path(), id));
    }
    const archive::RecordingSummary& summary = entry->summary;
    std::string_view field = archive::check_geometry(summary);
    if (!is_stored_position(summary.start_position)) field = "startPosition";
    if (!summary.is_live() && !is_stored_position(summary.stop_position)) field = "stopPosition";
    if (!field.empty()) {
        throw Error(fmt::format("{} is damaged: recording {} has an invalid {}", catalog.path(), id,
                                field));
    }
    return *entry;
}

/// Aeron and earlier releases do not store the ranges. Then the frames have to be surveyed,
/// unless that was done for `same`, an earlier look at this state of the recording.
void find_checksums(platform::Storage& storage, StoredRecording& recording,
                    bool has_record_checksum, const StoredRecording* same) {
    const archive::ChecksumFile file(storage, recording.archive_directory);
    const std::int64_t id = recording.summary.recording_id;
    recording.checksums = file.ranges(id);
    recording.are_checksums_surveyed =
        file.contains(id) ? file.is_outdated(id, recording.stamp) : has_record_checksum;
    if (!recording.are_checksums_surveyed) return;
    const bool matches_checksum = has_record_checksum && recording.is_catalog_entry_intact;
    recording.checksums =
        same != nullptr
            ? same->checksums
            : archive::survey_checksums(storage, recording.archive_directory, recording.summary,
                                        recording.checksums, matches_checksum);
}

/// Whether the last frame of a recording that has not been stopped was written completely.
bool is_last_frame_complete(platform::Storage& storage, const StoredRecording& recording,
                            archive::SegmentFrames& frames, std::int64_t position) {
    if (const auto* range = recording.checksums.find(position)) {
        return !frames.check(position, range->mode);
    }
    const wire::DataHeader header = frames.header(position);
    if (header.type == wire::kPadFrameType) return true;
    const auto payload = frames.payload(position, header, archive::FrameChecksum::none);
    if (!payload) return false;
    std::vector<std::byte> frame(wire::kDataHeaderLength);
    frame.insert(frame.end(), payload->begin(), payload->end());
    const std::int64_t offset = recording.summary.geometry().segment_offset(position);
    if (!archive::have_unit_of_zeros(frame, offset, archive::kPageLength)) return true;
    return archive::find_known_zeros(storage, recording.archive_directory,
                                     recording.summary.recording_id,
                                     recording.summary.session_id) > position;
}

/// Walks the last segment of a recording that has no stop position. Its archive writes in order, so
/// every frame that has a successor is complete. `recording.end` is the end as it was known before.
void find_live_end(platform::Storage& storage, StoredRecording& recording) {
    const archive::RecordingSummary& summary = recording.summary;
    const auto bases =
        archive::list_segments(storage, recording.archive_directory, summary.recording_id);
    const auto last_base = std::ranges::find_if(bases.rbegin(), bases.rend(), [&](auto base) {
        return base >= summary.geometry().segment_base(recording.end) && is_stored_position(base) &&
               base == summary.geometry().segment_base(base);
    });
    if (last_base == bases.rend()) return;
    const auto file = storage.open(recording.segment_path(*last_base), platform::Access::read_only);
    archive::SegmentFrames frames(*file, summary, *last_base);
    std::int64_t end = std::max(recording.end, frames.begin());
    std::optional<std::int64_t> last;
    while (end < frames.end() && archive::header_fits(frames.header(end), summary, end)) {
        last = end;
        end += archive::aligned_frame_length(frames.header(end).frame_length);
    }
    if (last && !is_last_frame_complete(storage, recording, frames, *last)) end = *last;
    recording.end = end;
    const std::int64_t header_end = std::min(end + wire::kDataHeaderLength, frames.end());
    recording.has_partial_frame = frames.end_of_bytes(end, header_end) != end;
}

/// For a recording without a stop position, `end` is only what was known before.
StoredRecording read_catalog_entry(platform::Storage& storage, const std::string& archive_directory,
                                   std::int64_t recording_id, const StoredRecording* earlier) {
    const archive::CatalogFile catalog(storage, archive_directory, platform::Access::read_only);
    const archive::CatalogEntry& entry = find_catalog_entry(catalog, recording_id);
    StoredRecording recording;
    recording.archive_directory = archive_directory;
    recording.summary = entry.summary;
    recording.stamp = archive::record_stamp(catalog.record(entry).data());
    recording.is_catalog_entry_intact =
        entry.checksum == 0 || archive::matches_record_checksum(catalog.record(entry).data());
    const bool is_same = earlier != nullptr && earlier->stamp == recording.stamp &&
                         earlier->summary.stop_position == entry.summary.stop_position &&
                         earlier->start() == recording.start() && earlier->end > earlier->start();
    find_checksums(storage, recording, entry.checksum != 0, is_same ? earlier : nullptr);
    recording.end = entry.summary.stop_position;
    if (entry.summary.is_live()) recording.end = is_same ? earlier->end : recording.start();
    return recording;
}

}  // namespace

std::string StoredRecording::segment_path(std::int64_t position) const {
    return platform::join_path(
        archive_directory, archive::segment_file_name(summary.recording_id,
                                                      summary.geometry().segment_base(position)));
}

std::optional<std::int64_t> StoredRecording::first_checksum_gap() const {
    if (!are_checksums_surveyed || checksums.all().empty()) return std::nullopt;
    std::int64_t position = start();
    while (const auto* range = checksums.find(position)) position = range->end;
    return position < end ? std::optional(position) : std::nullopt;
}

std::string StoredRecording::describe_partial_frame() const {
    return fmt::format(
        "{}: the frame at position {} is incomplete or damaged, so the log ends there. That is "
        "normal if the member is writing it, or crashed while it did",
        segment_path(end), end);
}

StoredRecording find_recording(platform::Storage& storage, const std::string& archive_directory,
                               std::int64_t recording_id, const StoredRecording* earlier) {
    auto recording = read_catalog_entry(storage, archive_directory, recording_id, earlier);
    if (recording.summary.is_live()) find_live_end(storage, recording);
    return recording;
}

StoredRecording find_recording_up_to(platform::Storage& storage,
                                     const std::string& archive_directory,
                                     std::int64_t recording_id, std::int64_t end) {
    auto recording = read_catalog_entry(storage, archive_directory, recording_id, nullptr);
    recording.end = recording.summary.is_live() ? end : std::min(end, recording.end);
    return recording;
}

StoredMessageReader::StoredMessageReader(platform::Storage& storage, StoredRecording recording,
                                         std::int64_t from)
    : storage_(storage),
      recording_(std::move(recording)),
      from_(from),
      position_(recording_.start()) {}

void StoredMessageReader::update(StoredRecording recording) {
    recording_ = std::move(recording);
    frames_.reset();
}

/// Every term buffer begins with a message, so the search starts there. It passes over damage,
/// which makes the messages after a damaged one readable.
void StoredMessageReader::seek() {
    const std::int64_t target = std::min(from_, recording_.end);
    if (target <= position_) return;
    position_ =
        std::max(position_, target - 1 - recording_.summary.geometry().term_offset(target - 1));
    archive::SegmentFrames& frames = segment(position_);
    for (std::int64_t at = position_; at < target;) {
        const wire::DataHeader header = frames.header(at);
        if (!archive::header_fits(header, recording_.summary, at)) {
            at = frames.next_header(at + wire::kFrameAlignment);
            continue;
        }
        if ((header.flags & wire::data_flags::kBegin) != 0) position_ = at;
        at += archive::aligned_frame_length(header.frame_length);
    }
}

std::optional<StoredMessage> StoredMessageReader::next(std::int64_t limit) {
    if (!std::exchange(has_sought_, true)) seek();
    auto message = read_message(limit);
    while (message && message->end < from_) message = read_message(limit);
    return message;
}

/// If the recording ends between two fragments, the position stays before the first one.
std::optional<StoredMessage> StoredMessageReader::read_message(std::int64_t limit) {
    StoredMessage message;
    for (std::int64_t at = position_; at < std::min(recording_.end, limit);) {
        const auto [header, payload] = read_frame(at);
        const std::int64_t end = at + archive::aligned_frame_length(header.frame_length);
        if (end > limit) break;
        const bool is_first = at == position_;
        if (header.type == wire::kPadFrameType) {
            // A driver pads over a message whose publisher died between two fragments.
            position_ = at = end;
            continue;
        }
        if (is_first != ((header.flags & wire::data_flags::kBegin) != 0)) {
            fail(at, is_first ? "is a fragment of no message" : "interrupts a fragmented message");
        }
        if (is_first) {
            message = {.begin = at, .end = end, .first_frame = header, .bytes = payload};
            fragments_.clear();
        }
        const bool is_last = (header.flags & wire::data_flags::kEnd) != 0;
        if (!is_first || !is_last) {
            fragments_.insert(fragments_.end(), payload.begin(), payload.end());
            message.bytes = fragments_;
        }
        at = end;
        if (is_last) {
            position_ = message.end = end;
            return message;
        }
        if (recording_.summary.geometry().term_offset(at) == 0) {
            fail(message.begin, "begins a message that does not end in its term buffer");
        }
    }
    return std::nullopt;
}

StoredMessageReader::Frame StoredMessageReader::read_frame(std::int64_t position) {
    archive::SegmentFrames& frames = segment(position);
    const wire::DataHeader header = frames.header(position);
    if (!archive::header_fits(header, recording_.summary, position)) {
        fail(position, header.frame_length == 0 ? "is missing" : "has an invalid header");
    }
    if (const auto* range = recording_.checksums.find(position)) {
        if (const auto fault = frames.check(position, range->mode)) {
            fail(position, archive::to_string(*fault));
        }
    }
    if (header.type == wire::kPadFrameType) return {header, {}};
    const auto payload = frames.payload(position, header, archive::FrameChecksum::none);
    if (!payload || position + header.frame_length > recording_.end) fail(position, "is cut short");
    return {header, payload->first(
                        static_cast<std::size_t>(header.frame_length - wire::kDataHeaderLength))};
}

archive::SegmentFrames& StoredMessageReader::segment(std::int64_t position) {
    if (frames_ && position >= frames_->begin() && position < frames_->end()) return *frames_;
    frames_.reset();
    const std::string path = recording_.segment_path(position);
    if (!storage_.exists(path)) fail(position, "is missing, because the file does not exist");
    file_ = storage_.open(path, platform::Access::read_only);
    return frames_.emplace(*file_, recording_.summary,
                           recording_.summary.geometry().segment_base(position));
}

void StoredMessageReader::fail(std::int64_t position, std::string_view fault) const {
    throw DamagedRecording(fmt::format("{} is damaged at offset {}: the frame at position {} {}",
                                       recording_.segment_path(position),
                                       recording_.summary.geometry().segment_offset(position),
                                       position, fault));
}

}  // namespace tern::cluster
