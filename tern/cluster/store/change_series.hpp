#pragma once
// Collects the change entries of one series, which may be larger than memory, and applies their
// patches once the last has arrived (CHG-1). It needs neither SQLite nor the service.
//
// Errors: tern::Error for a malformed entry. Thread safety: none.

#include <cstdint>
#include <string>

#include "tern/cluster/store/change_entry.hpp"
#include "tern/cluster/store/working_file.hpp"

namespace tern::cluster {

class ChangeSeries {
  public:
    /// A long series waits in a working file at this place.
    explicit ChangeSeries(StorePlace place);

    /// An entry of a later term drops an unfinished series.
    void add(const ChangeEntry& entry);
    [[nodiscard]] ConstBytes outcomes() const noexcept { return as_bytes(outcomes_); }
    /// Call it after adding `last`, which ends the series. It returns false if a page is not the
    /// leader's afterwards, and then leaves the file half changed.
    [[nodiscard]] bool finish(const ChangeEntry& last, WorkingFile& file);

  private:
    void clear();

    std::int64_t leadership_term_id_ = -1;
    WorkingFile waiting_;  // the patches of each earlier entry, after their u32 length
    std::string outcomes_;
};

}  // namespace tern::cluster
