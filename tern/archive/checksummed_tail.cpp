#include "tern/archive/checksummed_tail.hpp"

#include <algorithm>

#include "tern/archive/frame_layout.hpp"
#include "tern/archive/known_zeros.hpp"
#include "tern/base/math.hpp"

namespace tern::archive {
namespace {

class TailSearch {
  public:
    TailSearch(SegmentFrames& frames, const RecordingSummary& recording, const ChecksumRange& range,
               const WriteEvidence& evidence)
        : frames_(frames), recording_(recording), range_(range), evidence_(evidence) {}

    [[nodiscard]] ChecksummedTail run() {
        ChecksummedTail tail{.end = std::clamp(range_.begin, frames_.begin(), frames_.end())};
        while (tail.end < frames_.end()) {
            const std::int64_t at = tail.end;
            const auto fault = frames_.check(at, range_.mode);
            if (!fault) {
                tail.end += stated_length(at);
                continue;
            }
            if (!recording_.is_live() && at >= recording_.stop_position) break;
            if (lacks_sector(at) && !was_completed(at) && !repaired_length(at)) {
                tail.torn_length = stated_length(at);
                break;
            }
            if (!tail.first_damage) tail.first_damage = {at, *fault};
            tail.end = end_of_damage(at);
        }
        return tail;
    }

  private:
    /// Zero if the header does not fit.
    [[nodiscard]] std::int64_t stated_length(std::int64_t position) {
        const wire::DataHeader header = frames_.header(position);
        return header_fits(header, recording_, position) ? aligned_frame_length(header.frame_length)
                                                         : 0;
    }

    [[nodiscard]] std::optional<std::int64_t> repaired_length(std::int64_t position) {
        return frames_.length_without_flipped_bit(position, range_.mode.checksum);
    }

    [[nodiscard]] bool are_zeros_at(std::int64_t from, std::int64_t to) {
        return frames_.end_of_bytes(from, to) == from;
    }

    /// A header lies within one sector, so a crash leaves all of it or none of it.
    [[nodiscard]] bool lacks_sector(std::int64_t position) {
        const std::int64_t next_sector = align_up(position + 1, kSectorLength);
        if (are_zeros_at(position, next_sector)) return true;
        const std::int64_t end = position + stated_length(position);
        for (auto sector = next_sector; sector < end; sector += kSectorLength) {
            if (are_zeros_at(sector, sector + kSectorLength)) return true;
        }
        return false;
    }

    [[nodiscard]] std::int64_t next_intact(std::int64_t after) {
        auto at = after;
        do {
            at = frames_.next_header(at + wire::kFrameAlignment);
        } while (at < frames_.end() && frames_.check(at, range_.mode));
        return at;
    }

    /// Whether the write that contained the position is known to have reached the disk.
    [[nodiscard]] bool was_completed(std::int64_t position) {
        if (!range_.mode.is_synced) {
            // A power failure can lose any unsynced write. A stopped recording is cut only where
            // nothing intact follows.
            return !recording_.is_live() && next_intact(position) < recording_.stop_position;
        }
        // The stored position has no checksum of its own, so it counts only where bytes remain.
        if (position < evidence_.completed_position &&
            !are_zeros_at(position, term_end(position))) {
            return true;
        }
        const std::int64_t write_end =
            std::min(position + evidence_.max_write_length, term_end(position));
        for (auto at = next_intact(position); at < frames_.end(); at = next_intact(at)) {
            if (at >= write_end) return true;
            const wire::DataHeader header = frames_.header(at);
            if (range_.mode.checksum == FrameChecksum::whole_frame &&
                begins_write(header, *frames_.payload(at, header, range_.mode.checksum))) {
                return true;
            }
        }
        return false;
    }

    [[nodiscard]] std::int64_t term_end(std::int64_t position) const {
        return align_up(position + 1, std::int64_t{recording_.term_buffer_length});
    }

    /// Where the recording continues or, if nothing intact follows, where it ends.
    [[nodiscard]] std::int64_t end_of_damage(std::int64_t position) {
        if (const auto next = next_intact(position); next < frames_.end()) return next;
        if (const auto length = repaired_length(position)) return position + *length;
        return std::max({position + wire::kFrameAlignment, position + stated_length(position),
                         frames_.end_of_bytes(position, term_end(position))});
    }

    SegmentFrames& frames_;
    const RecordingSummary& recording_;
    const ChecksumRange& range_;
    const WriteEvidence& evidence_;
};

}  // namespace

ChecksummedTail find_checksummed_tail(SegmentFrames& frames, const RecordingSummary& recording,
                                      const ChecksumRange& range, const WriteEvidence& evidence) {
    return TailSearch(frames, recording, range, evidence).run();
}

}  // namespace tern::archive
