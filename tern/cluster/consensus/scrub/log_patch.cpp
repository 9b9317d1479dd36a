#include "tern/cluster/consensus/scrub/log_patch.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/archive/frame_checksum.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/archive/segment_file.hpp"

namespace tern::cluster {
namespace {

std::size_t stored_length(const wire::DataHeader& header) {
    return static_cast<std::size_t>(header.type == wire::kPadFrameType
                                        ? wire::kDataHeaderLength
                                        : archive::aligned_frame_length(header.frame_length));
}

}  // namespace

void read_log_frames(StoredMessageReader& log, std::int64_t position, std::int64_t end,
                     std::size_t length, std::vector<std::byte>& frames) {
    try {
        while (position < end && frames.size() < length) {
            const auto [header, payload] = log.read_frame(position);
            position += archive::aligned_frame_length(header.frame_length);
            if (position > end) return;
            const std::size_t begin = frames.size();
            frames.resize(begin + stored_length(header));
            store(frames.data() + begin, header);
            std::ranges::copy(payload, frames.data() + begin + wire::kDataHeaderLength);
        }
    } catch (const DamagedRecording&) {  // Another member may have the rest.
    }
}

LogPatch::LogPatch(platform::Storage& storage, const StoredRecording& log, std::int64_t from)
    : storage_(storage),
      log_(log),
      reader_(storage, log, 0),
      position_(std::max(from, log.start())) {}

std::optional<wire::DataHeader> LogPatch::intact_header(std::int64_t position) {
    try {
        return reader_.read_frame(position).header;
    } catch (const DamagedRecording&) {
        return std::nullopt;
    }
}

bool LogPatch::find_damage(std::int64_t length) {
    for (const auto limit = std::min(log_.end, position_ + length); position_ < limit;) {
        const auto header = intact_header(position_);
        if (!header) return true;
        position_ += archive::aligned_frame_length(header->frame_length);
    }
    return false;
}

std::int64_t LogPatch::write(ConstBytes frames) {
    const auto geometry = log_.summary.geometry();
    const std::int64_t limit =
        std::min(log_.end, geometry.segment_base(position_) + geometry.segment_length);
    std::vector<std::byte> patch;
    std::int64_t end = position_;
    // After padding, the bytes of the next frame do not follow in the file.
    while (end < limit && end == position_ + std::ssize(patch) &&
           std::ssize(frames) >= wire::kDataHeaderLength && !intact_header(end)) {
        const auto header = archive::read_frame_header(frames);
        const auto next = end + archive::aligned_frame_length(header.frame_length);
        if (!archive::header_fits(header, log_.summary, end) || next > log_.end)
            throw Error(
                fmt::format("the copy of the frame at position {} does not fit this log", end));
        const std::size_t length = stored_length(header);
        if (frames.size() < length) break;
        patch.insert(patch.end(), frames.begin(),
                     frames.begin() + static_cast<std::ptrdiff_t>(length));
        add_checksum(end, Bytes(patch).last(length));
        frames = frames.subspan(length);
        end = next;
    }
    if (patch.empty()) return 0;
    const auto file = open_segment();
    file->write_at(geometry.segment_offset(position_), patch);
    file->sync(true);
    reader_.update(log_);
    if (!intact_header(position_))
        throw Error(fmt::format("{} is still damaged after it was rewritten", file->path()));
    position_ = end;
    return std::ssize(patch);
}

/// The archive keeps the last segment open, and would go on writing to a file that was deleted.
std::unique_ptr<platform::File> LogPatch::open_segment() const {
    const auto geometry = log_.summary.geometry();
    const auto base = geometry.segment_base(position_);
    const std::string path = log_.segment_path(position_);
    if (!storage_.exists(path) && base < geometry.segment_base(log_.end))
        archive::create_empty_segment(storage_, log_.archive_directory, log_.summary.recording_id,
                                      base, geometry.segment_length);
    auto file = storage_.open(path, platform::Access::read_write);
    if (file->size() < geometry.segment_length && base < geometry.segment_base(log_.end))
        file->truncate(geometry.segment_length);
    return file;
}

/// Members may record with different kinds of checksum.
void LogPatch::add_checksum(std::int64_t position, Bytes frame) const {
    using archive::FrameChecksum;
    auto header = archive::read_frame_header(frame);
    const auto* const range = log_.checksums.find(position);
    const auto kind = range == nullptr ? FrameChecksum::none : range->mode.checksum;
    const bool has_checksum = kind == FrameChecksum::whole_frame ||
                              (kind != FrameChecksum::none && header.type != wire::kPadFrameType);
    header.session_id =
        has_checksum ? archive::frame_checksum(kind, header, frame.subspan(wire::kDataHeaderLength))
                     : log_.summary.session_id;
    store(frame.data(), header);
}

}  // namespace tern::cluster
