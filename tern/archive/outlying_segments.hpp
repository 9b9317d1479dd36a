#pragma once
// The files of a recording, also those that it does not hold (any more): detached segments, and
// what a crash or a failed deletion has left.
//
// A directory may have a hundred thousand files of others. So it is read once, when the archive
// starts, and from then on it is noted what comes to lie outside of its recording; the rest is
// found by its name. That includes detached files that an operator has moved away and brought back,
// if they join the recording without a gap. Only a very long range makes it read the list again.
//
// Errors: platform::StorageError. Thread safety: none; the conductor's.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tern/archive/catalog.hpp"
#include "tern/platform/storage.hpp"

namespace tern::archive {

class OutlyingSegments {
  public:
    /// Reads the directory.
    OutlyingSegments(platform::Storage& storage, std::string archive_directory,
                     const Catalog& catalog);

    /// What the recording has before `new_start`, the base of a segment, is outside from now on.
    void detach(const RecordingSummary& recording, std::int64_t new_start);
    void add(std::int64_t recording_id, const std::string& name);
    void remove(std::int64_t recording_id, const std::string& name);
    void forget(std::int64_t recording_id) { names_.erase(recording_id); }

    /// The names of the segments whose bases are from `first` to `last`. Some may not exist.
    [[nodiscard]] std::vector<std::string> names_between(const RecordingSummary& recording,
                                                         std::int64_t first,
                                                         std::int64_t last) const;
    /// Names of the files that are there of a recording, in no order.
    [[nodiscard]] std::vector<std::string> all_files(const RecordingSummary& recording) const;
    /// Of these the ones before its start.
    [[nodiscard]] std::vector<std::string> detached_files(const RecordingSummary& recording) const;
    /// Those behind the segment that its stop position lies in.
    [[nodiscard]] std::vector<std::string> files_behind(const RecordingSummary& recording) const;

  private:
    using Names = std::set<std::string>;

    [[nodiscard]] Names noted(std::int64_t recording_id) const;
    [[nodiscard]] bool is_there(const std::string& name) const;
    /// Adds the files from `base` on, one segment after the other, up or down, until one is
    /// missing.
    void add_run(Names& names, const RecordingSummary& recording, std::int64_t base,
                 std::int64_t step) const;
    [[nodiscard]] Names outlying(const RecordingSummary& recording) const;

    platform::Storage& storage_;
    std::string directory_;
    std::map<std::int64_t, Names> names_;  // by recording; some may be gone
};

}  // namespace tern::archive
