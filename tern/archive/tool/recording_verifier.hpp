#pragma once
// What `verify` does with a recording (ARC-11.3 of chapter 41), and more than upstream's:
//
//   - Segment files that are missing, or end too early, are found.
//   - A lost tail (the last files gone or cut short, frames written in part) is repaired: the
//     recording then ends behind its last whole frame. What a checksum, the end of the file, or
//     after a crash the file system tells, is decided; only where nothing tells is it asked about,
//     as upstream does. `confirm_cut` may be asked for a recording whose archive has stopped it
//     properly too: a hole may then be a page of zeros that a copy has left out.
//   - A hole in the middle is not repaired: the recording is marked INVALID, and it is said which
//     positions are lost.
//   - Segment files that a truncation has left, because a crash came before it had deleted them,
//     are not taken for the recording's.
//   - Frames that are known to carry checksums are verified without being asked to, and a damaged
//     one marks the recording INVALID instead of shortening it.
//   - A record checksum stays right when the stop position changes.
//
// Errors: platform::StorageError, for what is not the recording's fault. Thread safety: none.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tern/archive/catalog_recovery.hpp"
#include "tern/archive/tool/archive_directory.hpp"
#include "tern/archive/tool/catalog_file.hpp"
#include "tern/archive/tool/segment_check.hpp"

namespace tern::archive {

struct VerifyOptions {
    bool all_segments = false;           ///< not the last one only
    Checksum checksum = Checksum::none;  ///< of the record and of each data frame, if any
};

struct VerifyHooks {
    /// Whether to cut the last frame in the segment file, or to take it as it is.
    std::function<bool(const std::string& path)> confirm_cut;
    std::function<void()> before_change;  ///< throws when nothing may be changed any more
    OnBytes on_bytes;
};

enum class VerifyResult : std::uint8_t { ok, invalid, skipped };

struct VerifyReport {
    VerifyResult result = VerifyResult::ok;
    std::string line;                ///< upstream's: "(recordingId=0) OK"
    std::vector<std::string> notes;  ///< what was found and decided, for the operator
    bool is_data_lost = false;       ///< of what the catalog said that there was
};

class RecordingVerifier {
  public:
    RecordingVerifier(platform::Platform platform, const ArchiveDirectory& directory,
                      CatalogFile& catalog, VerifyOptions options, VerifyHooks hooks);

    [[nodiscard]] VerifyReport verify(CatalogEntry& entry);
    /// Bytes that verify will tell on_bytes of, about.
    [[nodiscard]] std::int64_t work(const CatalogEntry& entry) const;

  private:
    /// What is wrong, complete but for the recording: "ERR: ..." or ", file=...) ERR: ...".
    using Fault = std::optional<std::string>;

    [[nodiscard]] const RecordingFiles& files_of(const CatalogEntry& entry) const;
    [[nodiscard]] std::string path_of(const CatalogEntry& entry, std::int64_t base) const;
    [[nodiscard]] Fault check(CatalogEntry& entry, VerifyReport& report);
    void refresh_checksum_ranges(const CatalogEntry& entry, VerifyReport& report);
    void leave_out_truncated(const CatalogEntry& entry, VerifyReport& report);
    [[nodiscard]] Fault check_files(const CatalogEntry& entry) const;
    [[nodiscard]] std::int64_t repair_tail(const CatalogEntry& entry, RecordingTail& tail,
                                           VerifyReport& report);
    [[nodiscard]] bool must_cut(const RecordingTail& tail) const;
    [[nodiscard]] Fault check_segments(const CatalogEntry& entry, const RecordingTail& tail);
    void restore_segment(const CatalogEntry& entry, std::int64_t base, VerifyReport& report);
    void change_stop(CatalogEntry& entry, std::int64_t stop, VerifyReport& report);

    platform::Platform platform_;
    const ArchiveDirectory& directory_;
    CatalogFile& catalog_;
    VerifyOptions options_;
    VerifyHooks hooks_;
    std::map<std::int64_t, RecordingFiles> files_;
    ChecksumFile checksums_;  // never saved: the archive does that when it starts
    std::vector<std::byte> buffer_;
};

}  // namespace tern::archive
