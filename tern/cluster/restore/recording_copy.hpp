#pragma once
// Writes a part of a stored recording into another archive's files, at the same positions and with
// checksums. Errors: tern::Error. Thread safety: none.

#include <functional>

#include "tern/archive/catalog.hpp"
#include "tern/archive/recording_writer.hpp"
#include "tern/cluster/log/stored_recording.hpp"

namespace tern::cluster {

class RecordingCopy {
  public:
    /// Adds a recording that starts at `from` to the catalog of `directory`.
    RecordingCopy(platform::Platform platform, archive::Catalog& catalog,
                  const std::string& directory, const StoredRecording& source, std::int64_t from);

    /// It does not verify the source's checksums.
    void copy_up_to(std::int64_t end, const std::function<void(std::int64_t bytes)>& on_progress);
    /// Appends a message that fits one frame.
    void append(ConstBytes message);
    /// The position at which a message of this length would end if it were appended now.
    [[nodiscard]] std::int64_t end_of_next(std::size_t length) const;
    /// Stops the recording durably, and returns its id.
    std::int64_t finish();

  private:
    void write_frames(ConstBytes block);
    [[nodiscard]] std::int64_t rest_of_term() const;

    platform::Platform platform_;
    archive::Catalog& catalog_;
    const StoredRecording& source_;
    archive::RecordingSummary summary_;
    archive::RecordingWriter writer_;
};

}  // namespace tern::cluster
