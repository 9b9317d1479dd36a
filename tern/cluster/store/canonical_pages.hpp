#pragma once
// Reads an SQLite file without the bytes that depend on one member's past: two counters and the
// library's version in the header, and what an undone transaction has left in free pages (STO-4).
//
// Nothing else may change the file meanwhile. Thread safety: none.

#include <cstdint>
#include <vector>

#include "tern/cluster/store/working_file.hpp"

namespace tern::cluster {

/// Zeroes the counters and the version in the first page.
void clear_own_counters(Bytes first_page);

class CanonicalPages {
  public:
    explicit CanonicalPages(WorkingFile& file);

    /// Returns the next few pages, which are valid until the next call, or nothing at the end.
    [[nodiscard]] ConstBytes next();
    /// Zeroes the free pages of this range in the file itself, and the unallocated space of the
    /// others. Returns whether that has changed anything.
    bool clear_unused_bytes(std::int64_t first_page, std::int64_t end_page);

  private:
    WorkingFile& file_;
    std::vector<bool> is_free_;
    std::size_t next_page_ = 0;
    std::vector<std::byte> part_;
};

}  // namespace tern::cluster
