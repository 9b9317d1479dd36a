#pragma once
// Finds the damaged frames of a recorded log, and overwrites them with a peer's (CON-21.4). It
// never changes an intact frame, so it may be interrupted at any point, and the archive may go on
// recording.
//
// Errors: tern::Error. Thread safety: none.

#include <cstdint>
#include <optional>
#include <vector>

#include "tern/cluster/log/stored_recording.hpp"

namespace tern::cluster {

/// Appends the verified frames from `position` on, in the form of LogRangeReply, until `frames` has
/// `length` bytes or more. It stops early at damage, and before a frame that ends after `end`.
void read_log_frames(StoredMessageReader& log, std::int64_t position, std::int64_t end,
                     std::size_t length, std::vector<std::byte>& frames);

class LogPatch {
  public:
    /// A frame begins at `from`, unless that is before the recording.
    LogPatch(platform::Storage& storage, const StoredRecording& log, std::int64_t from);

    /// Reads on for about this many bytes. Returns true if it has stopped at a damaged frame.
    [[nodiscard]] bool find_damage(std::int64_t length);
    /// All frames before it are intact.
    [[nodiscard]] std::int64_t position() const { return position_; }
    [[nodiscard]] bool is_at_end() const { return position_ >= log_.end; }

    /// Writes and syncs the whole frames that belong at position(), up to the first one that is
    /// intact here. Returns the bytes written, which is 0 if the first frame is incomplete. Throws
    /// Error if a frame does not belong to this log.
    std::int64_t write(ConstBytes frames);

  private:
    [[nodiscard]] std::optional<wire::DataHeader> intact_header(std::int64_t position);
    [[nodiscard]] std::unique_ptr<platform::File> open_segment() const;
    void add_checksum(std::int64_t position, Bytes frame) const;

    platform::Storage& storage_;
    StoredRecording log_;
    StoredMessageReader reader_;
    std::int64_t position_;
};

}  // namespace tern::cluster
