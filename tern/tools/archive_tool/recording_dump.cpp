#include "tern/tools/archive_tool/recording_dump.hpp"

#include <fmt/format.h>

#include "tern/archive/catalog_record.hpp"
#include "tern/archive/frame_layout.hpp"

namespace tern::tools {
namespace {

constexpr std::size_t kBufferLength = 256 * 1024;
constexpr std::int64_t kMaxFrameLength = 64 * 1024;

}  // namespace

RecordingDump::RecordingDump(platform::Storage& storage, const std::string& archive_directory,
                             const archive::RecordingSummary& recording)
    : storage_(storage),
      directory_(archive_directory),
      recording_(recording),
      geometry_(recording.geometry()),
      position_(recording.start_position),
      limit_(recording.is_live() ? INT64_MAX : recording.stop_position),
      buffer_(kBufferLength) {
    if (const auto field = archive::check_geometry(recording); !field.empty()) {
        throw Error(fmt::format("(recordingId={}) bad {}", recording.recording_id, field));
    }
}

/// False when a live recording has not come to this segment.
bool RecordingDump::open_segment() {
    base_ = geometry_.segment_base(position_);
    const auto path =
        platform::join_path(directory_, archive::segment_file_name(recording_.recording_id, base_));
    if (!storage_.exists(path)) {
        if (recording_.is_live()) return false;
        throw Error(
            fmt::format("(recordingId={}) missing segment file {}; see what is left with "
                        "verify",
                        recording_.recording_id, path));
    }
    file_ = storage_.open(path, platform::Access::read_only);
    window_.emplace(*file_, buffer_);
    return true;
}

void RecordingDump::refuse(const wire::DataHeader& frame, std::int64_t offset) const {
    throw Error(fmt::format("(recordingId={}, file={}) invalid frame length {} at offset {}",
                            recording_.recording_id, file_->path(), frame.frame_length, offset));
}

std::optional<RecordingDump::Frame> RecordingDump::next() {
    if (base_ != geometry_.segment_base(position_) && !open_segment()) return std::nullopt;
    const std::int64_t offset = position_ - base_;
    const ConstBytes header = window_->at(offset, wire::kDataHeaderLength);
    if (std::ssize(header) < wire::kDataHeaderLength) return std::nullopt;
    Frame frame{.position = position_, .header = archive::read_frame_header(header), .payload = {}};
    if (frame.header.frame_length <= 0) return std::nullopt;
    const std::int64_t aligned = archive::aligned_frame_length(frame.header.frame_length);
    if (frame.header.frame_length < wire::kDataHeaderLength ||
        aligned > geometry_.term_length - geometry_.term_offset(position_)) {
        refuse(frame.header, offset);
    }
    if (frame.header.type == wire::kDataFrameType) {
        if (aligned > kMaxFrameLength) refuse(frame.header, offset);
        const std::int64_t length = frame.header.frame_length - wire::kDataHeaderLength;
        frame.payload = window_->at(offset + wire::kDataHeaderLength, length);
        if (std::ssize(frame.payload) < length) refuse(frame.header, offset);
    }
    position_ += aligned;
    return frame;
}

}  // namespace tern::tools
