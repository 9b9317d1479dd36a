// A segment of a member's log, read straight from its file. The first byte says whether the
// recording is stopped and has checksums, and the second where reading starts.

#include "tern/cluster/consensus/scrub/log_patch.hpp"
#include "tern/cluster/consensus/scrub/range_messages.hpp"
#include "tern/cluster/log/log_entry.hpp"
#include "tern/cluster/log/stored_recording.hpp"
#include "tests/fuzz/scratch_file.hpp"

using namespace tern;

namespace {

constexpr std::int32_t kLength = 64 * 1024;

/// Returns the directory of a catalog with one recording that has not been stopped.
std::string with_live_recording(fuzz::ScratchFile& file, std::optional<archive::Catalog>& catalog) {
    catalog.emplace(
        archive::CatalogOptions{.archive_directory = file.directory(), .capacity = 4096},
        file.platform());
    archive::RecordingDescriptor descriptor;
    descriptor.segment_file_length = kLength;
    descriptor.term_buffer_length = kLength;
    descriptor.mtu_length = 128;
    catalog->add_recording(descriptor);
    return file.directory();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static fuzz::ScratchFile file{"0-0.rec"};
    static std::optional<archive::Catalog> catalog;
    static const std::string kDirectory = with_live_recording(file, catalog);
    if (size < 2) return 0;
    file.write(fuzz::input(data + 2, size - 2));
    platform::Storage& storage = file.platform().storage;
    fuzz::allow_errors([&] {
        cluster::StoredRecording recording = cluster::find_recording(storage, kDirectory, 0);
        if ((data[0] & 4U) != 0) recording.end = kLength;
        recording.checksums.assign(
            {0, kLength, {.checksum = static_cast<archive::FrameChecksum>(data[0] & 3U)}});
        std::int64_t from = std::int64_t{data[1]} * 16;
        cluster::StoredMessageReader reader(storage, recording, from);
        while (const auto message = reader.next()) {
            fuzz::require(message->end >= from && message->end <= recording.end);
            from = message->end + 1;
            const cluster::LogEntry entry = cluster::decode_log_entry(message->bytes);
            fuzz::require(!entry.payload || fuzz::is_inside(*entry.payload, message->bytes));
        }
    });
    // The input is also a peer's copy of the first frames for a log that has lost them.
    const auto reply = wire::decode<cluster::LogRangeReply>(fuzz::input(data, size));
    file.write({});
    fuzz::allow_errors([&] {
        cluster::LogPatch patch(storage,
                                cluster::find_recording_up_to(storage, kDirectory, 0, kLength), 0);
        const auto written = patch.write(reply ? reply->frames : fuzz::input(data + 2, size - 2));
        fuzz::require(written <= patch.position() && patch.position() <= kLength);
    });
    return 0;
}
