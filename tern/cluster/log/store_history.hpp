#pragma once
// Rebuilds a store as it was at a committed position, from a snapshot and the changes in the log.
// It needs neither SQLite nor the service (CHG-1).
//
// Errors: tern::Error. Thread safety: none.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "tern/base/function_ref.hpp"
#include "tern/cluster/log/stored_log.hpp"
#include "tern/cluster/store/checkpoint/page_pool.hpp"
#include "tern/cluster/store/working_file.hpp"

namespace tern::cluster {

class StoreHistory {
  public:
    /// It gets the name of a step, and how many of its bytes are done. It may throw.
    using Progress = FunctionRef<void(std::string_view step, std::int64_t done, std::int64_t all)>;

    /// The pages that differ from the snapshot wait in a file without a name at `working_path`.
    /// Reading a page of the snapshot throws DamagedPage if it has been deleted meanwhile.
    StoreHistory(const StoredLog& log, std::int32_t service_id, std::int64_t until,
                 const std::string& working_path, Progress progress);
    StoreHistory(const StoreHistory&) = delete;
    StoreHistory& operator=(const StoreHistory&) = delete;

    /// The store has the changes of the entries up to here, which is at most `until`. One series
    /// covers several entries, and a log before format 5 has only its snapshots.
    [[nodiscard]] std::int64_t position() const noexcept { return position_; }
    /// Only an explicit `until` reaches changes that are not known to be committed.
    [[nodiscard]] bool is_committed() const noexcept { return is_committed_; }
    /// A plain SQLite file.
    [[nodiscard]] const WorkingFile& file() const noexcept { return file_; }

  private:
    void load(const RecordingLogEntry& snapshot, Progress progress);
    void apply_changes(std::int64_t until, Progress progress);

    const StoredLog& log_;
    StorePlace place_;
    PagePool pool_;
    std::optional<CheckpointReader> checkpoint_;
    WorkingFile file_;
    std::int64_t position_ = 0;
    bool is_committed_ = true;
};

}  // namespace tern::cluster
