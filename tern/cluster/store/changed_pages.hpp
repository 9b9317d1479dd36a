#pragma once
// Notes the pages of a store that are written, so that a leader can log their patches and a
// follower can undo them (CHG-4). Thread safety: the service's thread.

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "tern/cluster/store/working_file.hpp"

namespace tern::cluster {

class ChangedPages {
  public:
    explicit ChangedPages(WorkingFile& file) : file_(file) {}
    ~ChangedPages() { file_.before_write({}); }
    ChangedPages(const ChangedPages&) = delete;
    ChangedPages& operator=(const ChangedPages&) = delete;

    /// Forgets the earlier pages. Unless it must be able to undo, it copies only the first 8 MiB,
    /// and the patches of further pages contain all their bytes.
    void begin(bool can_undo);
    /// Counts every page as changed.
    void add_all();
    [[nodiscard]] std::size_t copy_count() const noexcept { return numbers_.size(); }

    /// These two end the watching. This one appends the next patches that fit within `max_length`
    /// in all, and returns whether any are left. The file must not change until it returns false.
    [[nodiscard]] bool take_patches(std::string& patches, std::size_t max_length);
    /// Returns false if nothing was written.
    bool undo();

  private:
    void note(std::uint32_t number);
    void append_patch(std::string& patches, std::uint32_t number, StorePage* before) const;

    WorkingFile& file_;
    bool can_undo_ = false;
    std::int64_t length_before_ = 0;
    std::vector<bool> is_changed_;        // by the number of the page
    std::vector<std::uint32_t> numbers_;  // These pages have a copy at the same index.
    std::deque<StorePage> copies_;
    std::size_t uncopied_begin_ = 0;  // The pages without a copy are in this range.
    std::size_t uncopied_end_ = 0;
};

}  // namespace tern::cluster
