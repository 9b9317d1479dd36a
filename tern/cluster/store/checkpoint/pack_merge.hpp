#pragma once
// Frees the space of a store's old checkpoints (STO-6).
//
// A merge removes the checkpoints before a position. It then moves the pages that the others need
// from the packs up to that position into the base file, and deletes those packs. It never destroys
// a page that a checkpoint needs, so it may be abandoned at any point. Nobody may copy a checkpoint
// into the directory until it is complete or abandoned.
//
// Thread safety: one thread at a time.

#include <atomic>
#include <cstdint>
#include <deque>
#include <exception>
#include <memory>
#include <optional>
#include <vector>

#include "tern/base/function_ref.hpp"
#include "tern/cluster/store/checkpoint/page_pool.hpp"

namespace tern::cluster {

class PackMerge {
  public:
    /// It keeps a pack whose pages would leave less than `reserve` bytes of the disk free. With
    /// `clears_base`, it also zeroes the old versions of pages that have become zero since.
    PackMerge(const StoreDirectory& directory, std::int64_t keep_from, std::int64_t reserve,
              bool clears_base = false)
        : pool_(directory), keep_from_(keep_from), reserve_(reserve), clears_base_(clears_base) {}
    PackMerge(const PackMerge&) = delete;
    PackMerge& operator=(const PackMerge&) = delete;

    /// Blocks until the merge is complete, and returns true. If `must_pause` is set earlier, it
    /// returns false, and the next call continues. With `is_paced`, it also does so after each
    /// batch of pages. It throws the first Error that has kept a pack, after it has tried the
    /// others.
    [[nodiscard]] bool run(const std::atomic<bool>& must_pause,
                           const std::atomic<bool>& is_paced = false);

  private:
    struct Source {
        std::unique_ptr<platform::File> file;
        PackIndex index;
        std::size_t run = 0;
        std::uint32_t page = 0;  // within the run
        bool is_needed = false;
        bool is_deleted = false;
    };

    void begin();
    [[nodiscard]] bool step(const Checkpoint& pack);
    [[nodiscard]] bool open(const Checkpoint& pack);
    void check_space(const PackIndex& index) const;
    [[nodiscard]] std::vector<PageHash> needed_hashes(PageAddress address);
    [[nodiscard]] bool move_to_base(PageAddress address, const StorePage& page);
    [[nodiscard]] bool clear_base(FunctionRef<bool()> must_return);

    PagePool pool_;
    std::int64_t keep_from_;
    std::int64_t reserve_;
    bool clears_base_;
    PageAddress next_to_clear_ = 0;
    bool has_begun_ = false;
    std::vector<CheckpointReader> checkpoints_;
    std::deque<Checkpoint> packs_;
    std::optional<Source> source_;  // the first of those packs
    std::unique_ptr<platform::File> base_;
    std::uint32_t written_ = 0;
    std::exception_ptr failure_;
};

}  // namespace tern::cluster
