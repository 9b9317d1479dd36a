#include "tern/cluster/restore/recording_extent.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/archive/checksummed_tail.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {
namespace {

/// Returns `recording.end` if nothing of this segment lies beyond it.
std::int64_t end_of_written_frames(archive::SegmentFrames& frames,
                                   const StoredRecording& recording) {
    std::int64_t end = recording.end;
    for (auto at = frames.next_header(std::max(end, frames.begin())); at < frames.end();) {
        const auto* range = recording.checksums.find(at);
        // Without a checksum, only a frame after the one that ended the recording is evidence.
        const bool is_intact =
            range != nullptr ? !frames.check(at, range->mode) : at > recording.end;
        at += archive::aligned_frame_length(frames.header(at).frame_length);
        if (is_intact) end = at;
        at = frames.next_header(at);
    }
    const auto* range = recording.checksums.find(end);
    if (range == nullptr || !recording.summary.is_live() || end < frames.begin()) return end;
    // A starting archive judges the last frame in the same way.
    const auto tail = archive::find_checksummed_tail(frames, recording.summary,
                                                     {end, range->end, range->mode}, {});
    return tail.first_damage ? tail.end : end;
}

}  // namespace

void extend_to_last_frame(platform::Storage& storage, StoredRecording& recording) {
    if (planted(Fault::hole_taken_for_end)) return;
    const auto& summary = recording.summary;
    const auto geometry = summary.geometry();
    for (const auto base :
         archive::list_segments(storage, recording.archive_directory, summary.recording_id)) {
        if (base < geometry.segment_base(recording.end) || base != geometry.segment_base(base) ||
            base > INT64_MAX / 2)
            continue;
        const auto file = storage.open(recording.segment_path(base), platform::Access::read_only);
        archive::SegmentFrames frames(*file, summary, base);
        const auto end = end_of_written_frames(frames, recording);
        if (end > recording.end) recording.has_partial_frame = false;
        recording.end = end;
    }
}

std::optional<std::string> find_hole(const StoredLog& log) {
    auto written = log.recording();
    if (!written) return std::nullopt;
    extend_to_last_frame(log.storage(), *written);
    // The log of a running member may just have grown.
    if (written->end == log.end() || log.reopened().end() != log.end()) return std::nullopt;
    return fmt::format("the log is damaged at position {}, although it goes on to {}", log.end(),
                       written->end);
}

}  // namespace tern::cluster
