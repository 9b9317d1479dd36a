#include "tern/cluster/restore/recording_copy.hpp"

#include <fmt/format.h>

#include "tern/archive/frame_layout.hpp"
#include "tern/archive/tool/catalog_file.hpp"

namespace tern::cluster {
namespace {

constexpr std::int32_t kCopyBlockLength = 4 << 20;

archive::RecordingSummary add_recording_like(platform::Platform platform, archive::Catalog& catalog,
                                             archive::RecordingDescriptor model) {
    model.start_timestamp_ms = platform.clock.epoch_ms();
    return catalog.find(catalog.add_recording(model)).value();
}

}  // namespace

archive::RecordingDescriptor describe_recording(platform::Storage& storage,
                                                const StoredRecording& source) {
    const auto& model = source.summary;
    const archive::CatalogFile file(storage, source.archive_directory, platform::Access::read_only);
    const auto entry =
        std::ranges::find(file.entries(), model.recording_id, &archive::CatalogEntry::id);
    if (entry == file.entries().end())
        throw Error(fmt::format("{} has no recording {}", file.path(), model.recording_id));
    return {.start_position = model.start_position,
            .initial_term_id = model.initial_term_id,
            .segment_file_length = model.segment_file_length,
            .term_buffer_length = model.term_buffer_length,
            .mtu_length = model.mtu_length,
            .session_id = model.session_id,
            .stream_id = model.stream_id,
            .stripped_channel = std::string(entry->strings[0]),
            .original_channel = std::string(entry->strings[1]),
            .source_identity = std::string(entry->strings[2])};
}

RecordingCopy::RecordingCopy(platform::Platform platform, archive::Catalog& catalog,
                             const std::string& directory, archive::RecordingDescriptor model,
                             bool syncs)
    : platform_(platform),
      catalog_(catalog),
      summary_(add_recording_like(platform, catalog, std::move(model))),
      writer_({.archive_directory = directory,
               .recording_id = summary_.recording_id,
               .session_id = summary_.session_id,
               .geometry = summary_.geometry(),
               .position = summary_.start_position,
               .file_sync_level = syncs ? 1 : 0,
               .sync_directory = true,
               .checksum = catalog.recording_mode().checksum,
               .max_block_length = kCopyBlockLength},
              platform.storage) {
    writer_.open();
}

std::int64_t RecordingCopy::rest_of_term() const {
    return summary_.term_buffer_length - summary_.geometry().term_offset(writer_.position());
}

void RecordingCopy::copy_up_to(const StoredRecording& source, std::int64_t end,
                               const std::function<void(std::int64_t)>& on_progress) {
    std::vector<std::byte> block;
    for (auto at = writer_.position(); at < end; at = writer_.position()) {
        block.resize(static_cast<std::size_t>(
            std::min<std::int64_t>({kCopyBlockLength, end - at, rest_of_term()})));
        const auto file =
            platform_.storage.open(source.segment_path(at), platform::Access::read_only);
        block.resize(file->read_at(source.summary.geometry().segment_offset(at), block));
        if (write_frames(block) == 0)
            throw DamagedRecording(
                fmt::format("{} has changed while it was being copied", source.segment_path(at)));
        on_progress(writer_.position() - at);
    }
}

void RecordingCopy::write_all(ConstBytes frames) {
    while (!frames.empty()) {
        const auto most =
            std::min<std::int64_t>({kCopyBlockLength, std::ssize(frames), rest_of_term()});
        const std::size_t written = write_frames(frames.first(static_cast<std::size_t>(most)));
        if (written == 0)
            throw DamagedRecording(
                fmt::format("the frame at position {} is malformed", position()));
        frames = frames.subspan(written);
    }
}

/// Writes the padding frame, or the run of whole data frames, with which the block begins. Returns
/// how much of the block it has used.
std::size_t RecordingCopy::write_frames(ConstBytes block) {
    std::size_t length = 0;
    while (length + wire::kDataHeaderLength <= block.size()) {
        const auto header = archive::read_frame_header(block.subspan(length));
        if (header.frame_length < wire::kDataHeaderLength || header.frame_length > rest_of_term())
            break;
        const auto aligned =
            static_cast<std::size_t>(archive::aligned_frame_length(header.frame_length));
        if (header.type == wire::kPadFrameType && length == 0) {
            writer_.write_padding(block, static_cast<std::int32_t>(aligned));
            return wire::kDataHeaderLength;
        }
        if (header.type == wire::kPadFrameType || length + aligned > block.size()) break;
        length += aligned;
    }
    if (length > 0) writer_.write_data(block.first(length));
    return length;
}

std::int64_t RecordingCopy::end_of_next(std::size_t length) const {
    const std::int64_t frame_length =
        archive::aligned_frame_length(static_cast<std::int32_t>(wire::kDataHeaderLength + length));
    return writer_.position() + (rest_of_term() < frame_length ? rest_of_term() : 0) + frame_length;
}

void RecordingCopy::append(ConstBytes message) {
    const auto length = static_cast<std::int32_t>(wire::kDataHeaderLength + message.size());
    std::vector<std::byte> frame(static_cast<std::size_t>(archive::aligned_frame_length(length)));
    std::ranges::copy(message, frame.begin() + wire::kDataHeaderLength);
    const auto write = [&](auto type, std::int64_t frame_length) {
        wire::DataHeader header{};
        header.frame_length = static_cast<std::int32_t>(frame_length);
        header.flags = wire::data_flags::kBegin | wire::data_flags::kEnd;
        header.type = type;
        header.term_offset = summary_.geometry().term_offset(writer_.position());
        header.stream_id = summary_.stream_id;
        header.term_id = summary_.geometry().term_id(writer_.position());
        store(frame.data(), header);
        write_frames(frame);
    };
    if (rest_of_term() < std::ssize(frame)) write(wire::kPadFrameType, rest_of_term());
    write(wire::kDataFrameType, length);
}

std::int64_t RecordingCopy::finish() {
    writer_.close();
    catalog_.recording_stopped(summary_.recording_id, writer_.position(),
                               platform_.clock.epoch_ms());
    return summary_.recording_id;
}

}  // namespace tern::cluster
