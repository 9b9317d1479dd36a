#include "tern/archive/checksum_survey.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include "tern/archive/frame_layout.hpp"
#include "tern/archive/segment_frames.hpp"

namespace tern::archive {
namespace {

constexpr std::array kSurveyedKinds{FrameChecksum::whole_frame, FrameChecksum::payload_crc32c,
                                    FrameChecksum::payload_crc32};

/// Collects the runs of frames that carry the same kind of checksum.
class ChecksumSurvey {
  public:
    ChecksumSurvey(const RecordingSummary& recording, const ChecksumRanges& outdated)
        : recording_(recording), outdated_(outdated), end_(recording.start_position) {}

    void read(SegmentFrames& frames) {
        const auto limit =
            recording_.is_live() ? frames.end() : std::min(frames.end(), recording_.stop_position);
        for (auto at = frames.next_header(frames.begin()); at < limit;) {
            const Surveyed frame = classify(frames, at);
            add(at, frame);
            at = frames.next_header(at + frame.length);
        }
    }

    [[nodiscard]] ChecksumRanges finish() {
        if (recording_.is_live()) {
            // An open range leaves it to recovery to find the end.
            ranges_.assign({end_, ChecksumRange::kOpen, mode_of(previous())});
        } else {
            ranges_.assign({end_, recording_.stop_position, mode_of(previous())});
            ranges_.assign({recording_.stop_position, ChecksumRange::kOpen, {}});
        }
        return std::move(ranges_);
    }

  private:
    struct Surveyed {
        FrameChecksum kind;
        std::int64_t length;
    };

    [[nodiscard]] FrameChecksum previous() const { return kind_.value_or(FrameChecksum::none); }

    [[nodiscard]] RecordingMode mode_of(FrameChecksum kind) const {
        const auto& earlier = outdated_.all();
        return {.checksum = kind, .is_synced = !earlier.empty() && earlier.back().mode.is_synced};
    }

    [[nodiscard]] Surveyed classify(SegmentFrames& frames, std::int64_t position) const {
        const wire::DataHeader header = frames.header(position);
        const std::int64_t length = aligned_frame_length(header.frame_length);
        for (const auto kind : kSurveyedKinds) {
            if (frames.has_checksum_at(position, kind)) return {kind, length};
        }
        for (const auto kind : kSurveyedKinds) {
            if (kind_ && kind != *kind_) continue;
            if (const auto repaired = frames.length_without_flipped_bit(position, kind)) {
                return {kind, *repaired};
            }
        }
        // Where only payloads have checksums, padding has none.
        const bool continues =
            header.type == wire::kPadFrameType && previous() != FrameChecksum::whole_frame;
        return {continues ? previous() : FrameChecksum::none, length};
    }

    /// Bytes between two frames are damaged, and stay within the range on either side.
    void add(std::int64_t position, const Surveyed& frame) {
        ranges_.assign({end_, position, mode_of(kind_.value_or(frame.kind))});
        end_ = position + frame.length;
        kind_ = frame.kind;
        auto begin = position;
        if (frame.kind == FrameChecksum::whole_frame) {
            const ChecksumRange* known = outdated_.find(position);
            if (known != nullptr && known->mode.checksum == frame.kind &&
                whole_frames_end_ > known->begin) {
                begin = whole_frames_end_;
            }
            whole_frames_end_ = end_;
        }
        ranges_.assign({begin, end_, mode_of(frame.kind)});
    }

    const RecordingSummary& recording_;
    const ChecksumRanges& outdated_;
    ChecksumRanges ranges_;
    std::optional<FrameChecksum> kind_;   // the last frame's kind of checksum
    std::int64_t end_;                    // where the last frame ends
    std::int64_t whole_frames_end_ = -1;  // where the last frame with a whole-frame checksum ends
};

bool has_new_kind(const ChecksumRanges& found, const ChecksumRanges& outdated) {
    const auto kind_of = [](const ChecksumRange& range) { return range.mode.checksum; };
    return std::ranges::any_of(found.all(), [&](const ChecksumRange& range) {
        return std::ranges::count(outdated.all(), kind_of(range), kind_of) == 0;
    });
}

}  // namespace

ChecksumRanges survey_checksums(platform::Storage& storage, const std::string& archive_directory,
                                const RecordingSummary& recording, const ChecksumRanges& outdated,
                                bool record_matches_checksum) {
    ChecksumSurvey survey(recording, outdated);
    const SegmentGeometry geometry = recording.geometry();
    for (const auto base : list_segments(storage, archive_directory, recording.recording_id)) {
        if (base < geometry.start_term_base() || geometry.segment_base(base) != base ||
            base > INT64_MAX - geometry.segment_length) {
            continue;
        }
        const auto file = storage.open(
            platform::join_path(archive_directory, segment_file_name(recording.recording_id, base)),
            platform::Access::read_only);
        SegmentFrames frames(*file, recording, base);
        survey.read(frames);
    }
    ChecksumRanges found = survey.finish();
    if (!record_matches_checksum || has_new_kind(found, outdated)) return found;
    ChecksumRanges kept;
    kept.copy_from(outdated, recording.start_position,
                   recording.is_live() ? ChecksumRange::kOpen : recording.stop_position);
    for (const auto& range : found.all()) kept.assign(range);
    return kept;
}

}  // namespace tern::archive
