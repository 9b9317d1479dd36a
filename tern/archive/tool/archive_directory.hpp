#pragma once
// What a tool finds in an archive directory besides the catalog: the mark file, wherever the link
// file says it is, whether an archive runs here, and which segment files there are (ARF-7, ARF-10
// of chapter 40; ARC-11 of chapter 41).
//
// Only reads. Works on the directory of a running archive and on one that has ended.
// Errors: tern::Error. Thread safety: none.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tern/memory/archive_mark_file.hpp"
#include "tern/platform/platform.hpp"

namespace tern::archive {

/// The segment files of one recording.
struct RecordingFiles {
    std::vector<std::int64_t> bases;  ///< ascending
    /// Names that begin with the recording's id, but do not end with a position.
    std::vector<std::string> misnamed;
    [[nodiscard]] bool empty() const noexcept { return bases.empty() && misnamed.empty(); }
};

class ArchiveDirectory {
  public:
    /// The path is kept as it is given: upstream's output shows it so.
    ArchiveDirectory(platform::Platform platform, std::string path);

    [[nodiscard]] const std::string& path() const noexcept { return path_; }
    /// Of archive-mark.dat, existing or not: in the directory, or where archive-mark.lnk says.
    [[nodiscard]] std::string mark_path() const;
    /// Waits up to `timeout_ns` for a mark file that is there to be initialised, as upstream does.
    /// Throws Error when there is none, it stays uninitialised, or it cannot be understood.
    [[nodiscard]] memory::ArchiveMarkFile open_mark(std::int64_t timeout_ns) const;

    /// Throws OwnerActiveError, which names the process and what to do, when an archive runs here
    /// or is starting: what is about to be written would be pulled from under it. One that was
    /// killed, and whose process is gone, is waited for, once.
    void refuse_while_running() const;

    /// All segment files by recording; other files are left out. Throws Error when an archive has
    /// died while it moved some to another recording (segment_migration.hpp): whose they are, only
    /// its next start settles.
    [[nodiscard]] std::map<std::int64_t, RecordingFiles> segment_files() const;

  private:
    using Sign = std::pair<std::int64_t, std::int64_t>;  ///< of life: start and activity, ms

    [[nodiscard]] bool is_running(const memory::ArchiveMarkFile& mark) const;

    platform::Platform platform_;
    std::string path_;
    mutable std::optional<Sign> last_sign_of_the_dead_;
};

}  // namespace tern::archive
