#include "tern/archive/tool/segment_check.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/archive/file_window.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/archive/segment_frames.hpp"

namespace tern::archive {
namespace {

/// No datagram is longer, and so no data frame.
constexpr std::int64_t kMaxFrameLength = 64 * 1024;
constexpr std::int64_t kBytesBetweenReports = 1024 * 1024;

/// Reports in steps, and the rest of the segment at the end.
class Progress {
  public:
    Progress(const OnBytes& on_bytes, std::int64_t total) : on_bytes_(on_bytes), total_(total) {}
    ~Progress() { report(std::max(total_, reported_)); }
    Progress(const Progress&) = delete;
    Progress& operator=(const Progress&) = delete;
    void reached(std::int64_t offset) {
        if (offset - reported_ >= kBytesBetweenReports) report(offset);
    }

  private:
    void report(std::int64_t offset) {
        on_bytes_(offset - reported_);
        reported_ = offset;
    }
    const OnBytes& on_bytes_;
    std::int64_t total_;
    std::int64_t reported_ = 0;
};

std::string bad_length(const wire::DataHeader& frame, std::int64_t offset) {
    return fmt::format("invalid frame length {} at offset {}", frame.frame_length, offset);
}

bool is_data(const wire::DataHeader& frame) { return frame.type == wire::kDataFrameType; }

bool has_good_length(const wire::DataHeader& frame, std::int64_t term_left) {
    const std::int64_t aligned = aligned_frame_length(frame.frame_length);
    return frame.frame_length >= wire::kDataHeaderLength && aligned <= term_left &&
           (!is_data(frame) || aligned <= kMaxFrameLength);
}

/// What is wrong with the frame at the offset, if anything.
std::optional<std::string> check_frame(FileWindow& window, const wire::DataHeader& frame,
                                       const RecordingSummary& recording,
                                       const SegmentToCheck& segment, std::int64_t offset,
                                       std::int64_t file_size) {
    const SegmentGeometry geometry = recording.geometry();
    const std::int64_t position = segment.base + offset;
    const std::int32_t term_offset = geometry.term_offset(position);
    const std::int32_t term_id = geometry.term_id(position);
    if (frame.term_offset != term_offset || frame.term_id != term_id ||
        frame.stream_id != recording.stream_id) {
        return fmt::format(
            "fragment termOffset={} (expected={}), termId={} (expected={}), streamId={} "
            "(expected={})",
            frame.term_offset, term_offset, frame.term_id, term_id, frame.stream_id,
            recording.stream_id);
    }
    if (!has_good_length(frame, geometry.term_length - term_offset)) {
        return bad_length(frame, offset);
    }
    const std::int64_t data_offset = offset + wire::kDataHeaderLength;
    const std::int64_t data_length =
        aligned_frame_length(frame.frame_length) - wire::kDataHeaderLength;
    const auto unreadable =
        fmt::format("failed to read {} byte(s) of data at offset {}", data_length, data_offset);
    if (!is_data(frame)) {
        if (data_offset + data_length > file_size) return unreadable;
        return std::nullopt;
    }
    const ConstBytes data = window.at(data_offset, data_length);
    if (std::ssize(data) < data_length) return unreadable;
    if (segment.checksum == Checksum::none || segment.ranges.find(position) != nullptr) {
        return std::nullopt;
    }
    const std::int32_t computed = compute_checksum(segment.checksum, data);
    if (computed == frame.session_id) return std::nullopt;
    return fmt::format("checksum failed recorded={} (expected={})", frame.session_id, computed);
}

}  // namespace

std::int64_t first_frame_offset(const RecordingSummary& recording, std::int64_t base) {
    const SegmentGeometry geometry = recording.geometry();
    return base == geometry.start_term_base() ? geometry.term_offset(recording.start_position) : 0;
}

std::optional<std::string> check_segment(platform::Storage& storage,
                                         const RecordingSummary& recording,
                                         const SegmentToCheck& segment, Bytes buffer,
                                         const OnBytes& on_bytes) {
    const auto file = storage.open(segment.path, platform::Access::read_only);
    const std::int64_t size = file->size();
    const auto limit = std::min<std::int64_t>(recording.segment_file_length, size);
    FileWindow window(*file, buffer);
    Progress progress(on_bytes, recording.segment_file_length);
    std::int64_t offset = first_frame_offset(recording, segment.base);
    while (offset < limit) {
        const ConstBytes header = window.at(offset, wire::kDataHeaderLength);
        if (std::ssize(header) < wire::kDataHeaderLength) return "failed to read fragment header";
        const wire::DataHeader frame = read_frame_header(header);
        if (frame.frame_length == 0) break;
        auto fault = check_frame(window, frame, recording, segment, offset, size);
        if (fault) return fault;
        offset += aligned_frame_length(frame.frame_length);
        progress.reached(offset);
    }
    if (segment.is_followed && offset < recording.segment_file_length) {
        return fmt::format("frames end at offset {}: positions {} to {} are lost", offset,
                           segment.base + offset, segment.base + recording.segment_file_length);
    }
    return std::nullopt;
}

std::optional<std::string> check_recorded_checksums(platform::Storage& storage,
                                                    const RecordingSummary& recording,
                                                    const std::string& path, std::int64_t base,
                                                    const ChecksumRanges& ranges) {
    if (ranges.all().empty()) return std::nullopt;
    const auto file = storage.open(path, platform::Access::read_only);
    SegmentFrames frames(*file, recording, base);
    for (const auto& range : ranges.all()) {
        const auto end = std::min({range.end, frames.end(), recording.stop_position});
        for (auto at = std::max(range.begin, frames.begin()); at < end;) {
            if (const auto fault = frames.check(at, range.mode)) {
                return fmt::format("the frame at position {} is damaged: it {}", at,
                                   to_string(*fault));
            }
            at += aligned_frame_length(frames.header(at).frame_length);
        }
    }
    return std::nullopt;
}

std::optional<std::string> store_checksums(platform::Storage& storage,
                                           const RecordingSummary& recording,
                                           const std::string& path, std::int64_t base,
                                           Checksum checksum, const OnBytes& on_bytes) {
    Progress progress(on_bytes, recording.segment_file_length);
    if (storage.file_size(path) == 0) return std::nullopt;
    const auto mapping = storage.open_mapped(path, platform::Access::read_write);
    const Bytes bytes = mapping->bytes();
    const std::int64_t size = mapping->size();
    const SegmentGeometry geometry = recording.geometry();
    std::int64_t offset = first_frame_offset(recording, base);
    std::optional<std::string> fault;
    while (offset < size) {
        std::byte* const at = bytes.data() + offset;
        if (size - offset < wire::kDataHeaderLength) {
            fault = "failed to read fragment header";
            break;
        }
        const wire::DataHeader frame = read_frame_header({at, wire::kDataHeaderLength});
        if (frame.frame_length == 0) break;
        if (!has_good_length(frame, geometry.term_length - geometry.term_offset(base + offset))) {
            fault = bad_length(frame, offset);
            break;
        }
        const std::int64_t aligned = aligned_frame_length(frame.frame_length);
        if (is_data(frame)) {
            const std::int64_t length = aligned - wire::kDataHeaderLength;
            if (aligned > size - offset) {
                fault = fmt::format("failed to read {} byte(s) of data at offset {}", length,
                                    offset + wire::kDataHeaderLength);
                break;
            }
            const ConstBytes data{at + wire::kDataHeaderLength, static_cast<std::size_t>(length)};
            store(at + kChecksumOffset, compute_checksum(checksum, data));
        }
        offset += aligned;
        progress.reached(offset);
    }
    mapping->sync();
    return fault;
}

}  // namespace tern::archive
