#pragma once
// `archive.catalog.checksums`: the checksum ranges of an archive's recordings (ARF-9.8 of chapter
// 40). The file exists only if something was recorded with checksums, and is replaced by renaming.
//
// Aeron and earlier releases of Tern change recordings without knowing this file. Each entry is
// therefore stamped with the state of its catalog record, and an entry with another stamp is
// rebuilt from the frames (checksum_survey.hpp). The same happens after a crash between the two
// updates, so the order of those updates does not matter.
//
// Errors: platform::StorageError. Thread safety: none.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tern/archive/checksum_ranges.hpp"
#include "tern/platform/storage.hpp"

namespace tern::archive {

struct RecordingSummary;

inline constexpr std::string_view kChecksumFileName = "archive.catalog.checksums";

class ChecksumFile {
  public:
    /// Reads the file. If it is missing or unusable, no recording has an entry.
    ChecksumFile(platform::Storage& storage, std::string archive_directory);

    /// A sentence that says why the file could not be used, or an empty string.
    [[nodiscard]] const std::string& damage() const noexcept { return damage_; }
    [[nodiscard]] bool is_empty() const noexcept { return table_.empty(); }
    [[nodiscard]] bool contains(std::int64_t recording_id) const noexcept {
        return table_.contains(recording_id);
    }
    [[nodiscard]] const ChecksumRanges& ranges(std::int64_t recording_id) const noexcept;

    // Changes stay in memory until save().

    /// Whether the recording has an entry that was stored for another state of its catalog record.
    [[nodiscard]] bool is_outdated(std::int64_t recording_id, std::int32_t stamp) const noexcept;
    /// Rebuilds the entry from the frames, and returns a line for the operator.
    std::string rebuild(const RecordingSummary& recording, std::int32_t stamp,
                        bool record_matches_checksum);
    /// A recording gets an entry only once it has a range.
    void update(std::int64_t recording_id, ChecksumEntry entry);
    /// Notes that every data frame in this segment of a stopped recording now has a checksum.
    void add_missing(const RecordingSummary& recording, std::int64_t base, Checksum algorithm);
    void erase(std::int64_t recording_id);
    /// Erases the entries of all other recordings. The ids are ascending.
    void retain(const std::vector<std::int64_t>& recording_ids);

    /// Writes the file if anything has changed since it was last written.
    void save(bool is_synced);

  private:
    [[nodiscard]] std::string path() const;

    platform::Storage& storage_;
    std::string archive_directory_;
    ChecksumTable table_;
    std::string damage_;
    bool is_changed_ = false;
};

}  // namespace tern::archive
