#pragma once
// Writes a part of a stored recording into another archive's files, at the same positions and with
// checksums. Errors: tern::Error. Thread safety: none.

#include <functional>

#include "tern/archive/catalog.hpp"
#include "tern/archive/recording_writer.hpp"
#include "tern/cluster/log/stored_recording.hpp"

namespace tern::cluster {

/// Returns what a copy needs: the layout, the channels and the start position.
[[nodiscard]] archive::RecordingDescriptor describe_recording(platform::Storage& storage,
                                                              const StoredRecording& source);

class RecordingCopy {
  public:
    /// Adds a recording like `model` to the catalog of `directory`.
    RecordingCopy(platform::Platform platform, archive::Catalog& catalog,
                  const std::string& directory, archive::RecordingDescriptor model,
                  bool syncs = true);

    [[nodiscard]] std::int64_t position() const noexcept { return writer_.position(); }
    /// It does not verify the source's checksums.
    void copy_up_to(const StoredRecording& source, std::int64_t end,
                    const std::function<void(std::int64_t bytes)>& on_progress);
    /// Appends whole frames, of which padding has only its header.
    void write_all(ConstBytes frames);
    /// Appends a message that fits one frame.
    void append(ConstBytes message);
    /// The position at which a message of this length would end if it were appended now.
    [[nodiscard]] std::int64_t end_of_next(std::size_t length) const;
    /// Stops the recording durably, and returns its id.
    std::int64_t finish();

  private:
    std::size_t write_frames(ConstBytes block);
    [[nodiscard]] std::int64_t rest_of_term() const;

    platform::Platform platform_;
    archive::Catalog& catalog_;
    archive::RecordingSummary summary_;
    archive::RecordingWriter writer_;
};

}  // namespace tern::cluster
