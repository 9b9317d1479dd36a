#pragma once
// Reads the messages of one recording straight from an archive's files. It never writes, and the
// archive may be running, stopped or crashed.
//
// Errors: tern::Error, which names the file and the position. Thread safety: none.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/archive/catalog.hpp"
#include "tern/archive/checksum_ranges.hpp"
#include "tern/archive/segment_frames.hpp"
#include "tern/base/bytes.hpp"
#include "tern/platform/storage.hpp"
#include "tern/wire/data_header.hpp"

namespace tern::cluster {

/// A frame is missing, or is not what was recorded.
class DamagedRecording : public Error {
    using Error::Error;
};

/// What the archive's files said about a recording at one moment.
struct StoredRecording {
    std::string archive_directory;
    archive::RecordingSummary summary;
    std::int32_t stamp =
        0;  ///< changes when the recording is extended, stopped, truncated or purged
    archive::ChecksumRanges checksums;
    bool are_checksums_surveyed = false;  ///< found by reading the frames, not stored
    std::int64_t end = 0;                 ///< the position after the last complete frame
    /// The bytes at `end` are not a complete frame. It is being written, torn, or damaged.
    bool has_partial_frame = false;
    bool is_catalog_entry_intact = true;  ///< false if it has a checksum that does not match

    [[nodiscard]] std::int64_t start() const noexcept { return summary.start_position; }
    [[nodiscard]] std::string segment_path(std::int64_t position) const;
    /// A survey cannot tell a badly damaged frame from one that never had a checksum. Returns the
    /// first such position, if other frames have checksums.
    [[nodiscard]] std::optional<std::int64_t> first_checksum_gap() const;
    /// A warning for the case of `has_partial_frame`.
    [[nodiscard]] std::string describe_partial_frame() const;
};

/// `earlier` is a previous result, whose work is reused if it still applies.
[[nodiscard]] StoredRecording find_recording(platform::Storage& storage,
                                             const std::string& archive_directory,
                                             std::int64_t recording_id,
                                             const StoredRecording* earlier = nullptr);

/// The same for a caller who knows where the recording ends, so that no segment is read.
[[nodiscard]] StoredRecording find_recording_up_to(platform::Storage& storage,
                                                   const std::string& archive_directory,
                                                   std::int64_t recording_id, std::int64_t end);

/// A whole message. Its bytes are valid until the reader is used again.
struct StoredMessage {
    std::int64_t begin = 0;
    std::int64_t end = 0;
    wire::DataHeader first_frame{};
    ConstBytes bytes;
};

/// Verifies the frames and joins their fragments. It holds one message in memory at a time.
class StoredMessageReader {
  public:
    /// Starts at the first message that ends at or after `from`, which can be any number.
    StoredMessageReader(platform::Storage& storage, StoredRecording recording, std::int64_t from);

    /// Returns nothing at the end of the recording, and instead of a message that ends after
    /// `limit`. Throws DamagedRecording.
    [[nodiscard]] std::optional<StoredMessage> next(std::int64_t limit = INT64_MAX);
    /// Continues in a later state of the same recording.
    void update(StoredRecording recording);
    /// Where the next message, or the padding before it, begins.
    [[nodiscard]] std::int64_t position() const noexcept { return position_; }
    [[nodiscard]] std::int64_t end() const noexcept { return recording_.end; }

    struct Frame {
        wire::DataHeader header;
        ConstBytes payload;  ///< empty for padding
    };
    /// Verifies the frame that begins at this position. Throws DamagedRecording.
    [[nodiscard]] Frame read_frame(std::int64_t position);

  private:
    void seek();
    [[nodiscard]] std::optional<StoredMessage> read_message(std::int64_t limit);
    [[nodiscard]] archive::SegmentFrames& segment(std::int64_t position);
    [[noreturn]] void fail(std::int64_t position, std::string_view fault) const;

    platform::Storage& storage_;
    StoredRecording recording_;
    std::int64_t from_;
    std::int64_t position_;
    bool has_sought_ = false;
    std::unique_ptr<platform::File> file_;
    std::optional<archive::SegmentFrames> frames_;  // reads file_
    std::vector<std::byte> fragments_;
};

}  // namespace tern::cluster
