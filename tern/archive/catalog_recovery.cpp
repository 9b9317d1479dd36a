#include "tern/archive/catalog_recovery.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>

#include "tern/archive/checksummed_tail.hpp"
#include "tern/archive/file_window.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/archive/known_zeros.hpp"
#include "tern/base/math.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::archive {
namespace {

constexpr std::string_view kBeyondItsFile = "it extends beyond the end of the file";
/// The least that is examined: the I/O length may have been made less since the crash.
constexpr std::int64_t kDefaultIoLength = 1024 * 1024;

struct Frame {
    std::int64_t offset = 0;
    std::int64_t aligned_length = 0;
    bool padding = false;
    std::int32_t checksum_field = 0;
    [[nodiscard]] std::int64_t end() const noexcept { return offset + aligned_length; }
};

struct Walk {
    std::int64_t end = 0;
    std::deque<Frame> tail;  // the frames that may not have been synced
    std::string note;
    bool file_ends = false;  // within the frame behind the last one
};

/// Nothing when the frame at `position` is one of the recording's.
std::string_view why_foreign(ConstBytes header, const SegmentGeometry& geometry,
                             std::int64_t position, std::int32_t stream_id,
                             std::int64_t bytes_in_file) {
    const wire::DataHeader frame = read_frame_header(header);
    if (frame.frame_length < wire::kDataHeaderLength) return "its length is less than a header's";
    if (frame.type != wire::kDataFrameType && frame.type != wire::kPadFrameType)
        return "wrong frame type";
    if (frame.term_offset != geometry.term_offset(position)) return "wrong term offset";
    if (frame.term_id != geometry.term_id(position)) return "wrong term id";
    if (frame.stream_id != stream_id) return "wrong stream id";
    const std::int64_t aligned = aligned_frame_length(frame.frame_length);
    if (frame.term_offset + aligned > geometry.term_length)
        return "it extends beyond the end of the term";
    if (frame.type == wire::kDataFrameType && aligned > bytes_in_file) return kBeyondItsFile;
    return {};
}

Walk walk_frames(FileWindow& window, const RecordingSummary& recording, std::int64_t base,
                 std::int64_t begin, std::int64_t file_length, std::int64_t unsynced_length) {
    const SegmentGeometry geometry = recording.geometry();
    const std::int64_t limit = std::min<std::int64_t>(recording.segment_file_length, file_length);
    Walk walk{.end = begin, .tail = {}, .note = {}};
    while (walk.end + wire::kDataHeaderLength <= limit) {
        const ConstBytes header = window.at(walk.end, wire::kDataHeaderLength);
        if (std::ssize(header) < wire::kDataHeaderLength) break;
        const wire::DataHeader frame = read_frame_header(header);
        if (frame.frame_length <= 0) break;
        const auto foreign =
            why_foreign(header, geometry, base + walk.end, recording.stream_id, limit - walk.end);
        if (!foreign.empty()) {
            walk.note = fmt::format("bytes at position {} are not a frame of this recording ({})",
                                    base + walk.end, foreign);
            walk.file_ends = foreign == kBeyondItsFile;
            break;
        }
        const std::int64_t aligned = aligned_frame_length(frame.frame_length);
        walk.tail.push_back(
            {walk.end, aligned, frame.type == wire::kPadFrameType, frame.session_id});
        walk.end += aligned;
        while (walk.tail.front().end() + unsynced_length < walk.end) walk.tail.pop_front();
    }
    return walk;
}

enum class Proof : std::uint8_t { whole, torn_by_checksum, torn_by_zeros, none };

/// The frame and what follows it in its last page, up to the end of the recording.
std::vector<std::byte> read_pages(platform::File& file, const Frame& frame, std::int64_t end) {
    const std::int64_t upto = std::min(align_up(frame.end(), kPageLength), end);
    std::vector<std::byte> bytes(static_cast<std::size_t>(upto - frame.offset));
    bytes.resize(file.read_at(frame.offset, bytes));
    return bytes;
}

/// The checksum's word on a frame; `none` when the frame was recorded without. A frame that a crash
/// has torn lacks whole sectors; one that is damaged otherwise is kept, for the replay to find.
Proof examine_checksum(ConstBytes bytes, const Frame& frame, Checksum kind,
                       std::int32_t session_id) {
    const auto whole =
        bytes.first(std::min(bytes.size(), static_cast<std::size_t>(frame.aligned_length)));
    if (std::ssize(whole) == frame.aligned_length &&
        compute_checksum(kind, whole.subspan(wire::kDataHeaderLength)) == frame.checksum_field) {
        return Proof::whole;
    }
    const bool has_checksum = frame.checksum_field != session_id;
    return has_checksum && have_unit_of_zeros(whole, frame.offset, kSectorLength)
               ? Proof::torn_by_checksum
               : Proof::none;
}

/// What is known of a tail beside its bytes.
struct Witness {
    Checksum checksum = Checksum::none;
    std::int32_t session_id = 0;
    std::optional<std::int64_t> known_zeros = {};  ///< offset in the segment
};

Proof examine(platform::File& file, const Frame& frame, std::int64_t end, const Witness& witness) {
    if (frame.padding) return Proof::whole;
    // This comes before the checksum: a frame from before an extension may have been recorded
    // without one, and its session id is then no longer the recording's.
    if (witness.known_zeros && frame.end() <= *witness.known_zeros) return Proof::whole;
    const bool is_within_a_page = frame.offset / kPageLength == (frame.end() - 1) / kPageLength;
    if (is_within_a_page && witness.checksum == Checksum::none) return Proof::whole;
    const auto bytes = read_pages(file, frame, end);
    if (witness.checksum != Checksum::none) {
        const Proof proof = examine_checksum(bytes, frame, witness.checksum, witness.session_id);
        if (proof != Proof::none) return proof;
    }
    if (!have_unit_of_zeros(bytes, frame.offset, kPageLength) ||
        planted(Fault::lost_page_trusted)) {
        return Proof::whole;
    }
    return witness.known_zeros ? Proof::torn_by_zeros : Proof::none;
}

/// The first frame of the tail that is not, or may not be, whole.
std::optional<SuspectFrame> find_suspect(platform::File& file, const Walk& walk,
                                         const Witness& witness) {
    for (const Frame& frame : walk.tail) {
        const bool is_last = &frame == &walk.tail.back();
        const auto suspect = [&](TornBy torn_by) {
            return SuspectFrame{frame.offset, frame.aligned_length, torn_by};
        };
        switch (examine(file, frame, walk.end, witness)) {
            case Proof::whole:
                break;
            case Proof::torn_by_checksum:
                return suspect(TornBy::checksum);
            case Proof::torn_by_zeros:
                return suspect(TornBy::zeros);
            case Proof::none:
                if (is_last) return suspect(TornBy::unknown);
                break;
        }
    }
    return std::nullopt;
}

/// The highest segment that can be this recording's: others are strays.
std::optional<std::int64_t> last_segment(const RecordingSummary& recording,
                                         std::span<const std::int64_t> segments) {
    const SegmentGeometry geometry = recording.geometry();
    if (planted(Fault::last_segment_not_recovered) && segments.size() > 1) {
        segments = segments.first(segments.size() - 1);
    }
    for (auto it = segments.rbegin(); it != segments.rend(); ++it) {
        if (*it >= geometry.start_term_base() && geometry.segment_base(*it) == *it) return *it;
    }
    return std::nullopt;
}

/// A segment that was being made is not whole: other archives and tools take whole ones only. And
/// its last write may not have been synced: the catalog's word must not outlive it.
void make_whole(const RecordingSummary& recording, RecordingTail& tail) {
    if (!tail.file) return;
    const bool is_short = tail.file->size() < recording.segment_file_length;
    if (is_short) tail.file->truncate(recording.segment_file_length);
    const bool is_to_last = !tail.is_empty || is_short;
    if (is_to_last && !planted(Fault::recovered_end_not_synced)) tail.file->sync(true);
}

/// The next segment is made when one is full, and a kill may come between: upstream's tools take a
/// recording without it for damaged. An extension makes it, too, so that a full disk does not
/// keep the archive from starting.
void make_next_segment(platform::Storage& storage, const std::string& archive_directory,
                       const RecordingSummary& recording, RecordingTail& tail) {
    if (!tail.file || tail.end != tail.base + recording.segment_file_length) return;
    try {
        create_empty_segment(storage, archive_directory, recording.recording_id, tail.end,
                             recording.segment_file_length);
    } catch (const platform::StorageError& error) {
        tail.note = fmt::format("the next segment file cannot be created yet: {}", error.what());
    }
}

/// The range that the recording's last frames were written in, or null.
const ChecksumRange* range_at_end(const RecordingSummary& recording, const ChecksumRanges& ranges) {
    return ranges.find((recording.is_live() ? ChecksumRange::kOpen : recording.stop_position) - 1);
}

void inspect_checksummed(const RecordingSummary& recording, const ChecksumRange& range,
                         const WriteEvidence& evidence, RecordingTail& tail) {
    SegmentFrames frames(*tail.file, recording, tail.base);
    const ChecksummedTail found = find_checksummed_tail(frames, recording, range, evidence);
    tail.end = found.end + found.torn_length;
    tail.is_empty = tail.end == frames.begin();
    if (found.torn_length > 0) tail.suspect = {found.end, found.torn_length, TornBy::checksum};
    if (found.first_damage) {
        tail.damage =
            fmt::format("the frame at position {} is damaged: it {}", found.first_damage->position,
                        to_string(found.first_damage->fault));
    }
}

}  // namespace

RecordingTail inspect_tail(platform::Storage& storage, const std::string& archive_directory,
                           const RecordingSummary& recording,
                           std::span<const std::int64_t> segments, Checksum record_checksum,
                           std::int64_t unsynced_length, Bytes buffer,
                           const ChecksumRanges& ranges) {
    RecordingTail tail{.end = recording.start_position};
    const auto base = last_segment(recording, segments);
    if (!base) return tail;

    tail.base = *base;
    tail.file = storage.open(
        platform::join_path(archive_directory, segment_file_name(recording.recording_id, *base)),
        platform::Access::read_write);
    const auto known_zeros = recording.is_live()
                                 ? find_known_zeros(storage, archive_directory,
                                                    recording.recording_id, recording.session_id)
                                 : std::nullopt;
    if (const ChecksumRange* range = range_at_end(recording, ranges)) {
        inspect_checksummed(recording, *range,
                            {known_zeros.value_or(recording.stop_position), unsynced_length}, tail);
        return tail;
    }
    FileWindow window(*tail.file, buffer);
    const SegmentGeometry geometry = recording.geometry();
    const std::int64_t begin = *base == geometry.start_term_base()
                                   ? geometry.term_offset(recording.start_position)
                                   : std::int64_t{0};
    // Frames with checksums are not this walk's to judge.
    const std::int64_t unchecked = ranges.all().empty() ? 0 : ranges.all().back().end - *base;
    const std::int64_t from =
        unchecked <= recording.segment_file_length ? std::max(begin, unchecked) : begin;
    Walk walk = walk_frames(window, recording, *base, from, tail.file->size(), unsynced_length);
    tail.end = std::max(*base + walk.end, recording.start_position);
    tail.is_empty = walk.end == begin;
    tail.file_ends = walk.file_ends;
    tail.note = std::move(walk.note);
    Witness witness{.checksum = record_checksum, .session_id = recording.session_id};
    if (known_zeros) witness.known_zeros = *known_zeros - *base;
    tail.suspect = find_suspect(*tail.file, walk, witness);
    if (tail.suspect) tail.suspect->position += *base;
    return tail;
}

void cut_tail(const RecordingSummary& recording, RecordingTail& tail) {
    tail.file->truncate(tail.end - tail.base);
    tail.file->truncate(recording.segment_file_length);
    tail.file->sync(true);
}

RecoveredStop recover_stop_position(platform::Storage& storage,
                                    const std::string& archive_directory,
                                    const RecordingSummary& recording,
                                    std::span<const std::int64_t> segments,
                                    Checksum record_checksum, Bytes buffer,
                                    const ChecksumRanges& ranges) {
    RecordingTail tail =
        inspect_tail(storage, archive_directory, recording, segments, record_checksum,
                     std::max(kDefaultIoLength, std::ssize(buffer)), buffer, ranges);
    const bool is_unknown = tail.suspect && tail.suspect->torn_by == TornBy::unknown;
    if (tail.suspect && !is_unknown && !planted(Fault::torn_tail_trusted)) {
        tail.end = tail.suspect->position;
        tail.note = fmt::format(
            "frame at position {} (length {}) was only partly written; the recording was truncated "
            "before it",
            tail.suspect->position, tail.suspect->aligned_length);
        cut_tail(recording, tail);
    } else {
        if (is_unknown) {
            tail.note = fmt::format(
                "the last frame, at position {} (length {}), contains a page of zeros that may be "
                "real data or a lost write; the frame was kept",
                tail.suspect->position, tail.suspect->aligned_length);
        }
        make_whole(recording, tail);
        make_next_segment(storage, archive_directory, recording, tail);
    }
    if (!tail.damage.empty()) {
        tail.note =
            fmt::format("{}. The recording is kept up to {}, and replays fail at that frame{}{}",
                        tail.damage, tail.end, tail.note.empty() ? "" : "; ", tail.note);
    }
    if (!tail.note.empty()) {
        tail.note = fmt::format("recording {}: {}: {}", recording.recording_id, tail.file->path(),
                                tail.note);
    }
    return {std::max(tail.end, recording.start_position), std::move(tail.note)};
}

}  // namespace tern::archive
