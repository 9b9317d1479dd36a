#pragma once
// Makes a checkpoint complete in a directory (STO-7). It walks the tree, reads the pages that are
// there, and lists those that are missing until its owner supplies them. The same walk verifies a
// checkpoint, repairs it, and copies it from elsewhere.
//
// Errors: StorageError. Thread safety: none.

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "tern/cluster/store/checkpoint/page_pool.hpp"

namespace tern::cluster {

class CheckpointCopy {
  public:
    /// The walk pauses while this many pages are missing.
    static constexpr std::size_t kMaxMissing = 256;

    /// It skips the pages that the checkpoint shares with `trusted_root`, and those before `from`.
    CheckpointCopy(const StoreDirectory& directory, const Checkpoint& target,
                   const PageHash& trusted_root = kZeroPageHash, PageAddress from = 0);
    /// It keeps the pages that were supplied, so that the next attempt can resume.
    ~CheckpointCopy();
    CheckpointCopy(const CheckpointCopy&) = delete;
    CheckpointCopy& operator=(const CheckpointCopy&) = delete;

    [[nodiscard]] const StoreDirectory& directory() const { return pool_.directory(); }
    [[nodiscard]] const Checkpoint& target() const { return target_; }

    /// The observer gets each page that the walk reads.
    void on_read(std::function<void(PageAddress, const StorePage&)> observer) {
        on_read_ = std::move(observer);
    }
    /// Looks for up to this many pages, and returns how many it has looked for.
    int advance(int count);
    /// Like advance(), but throws DamagedPage if a page is missing.
    int verify(int count);
    [[nodiscard]] std::vector<PageReference> missing() const;
    /// Returns false unless this is one of the missing pages.
    bool supply(PageAddress address, const StorePage& page);

    [[nodiscard]] bool is_complete() const { return to_visit_.empty() && missing_.empty(); }
    /// Makes the pages durable, and then the checkpoint. It must be complete.
    void commit();

    /// All pages before this address are present.
    [[nodiscard]] PageAddress progress() const;
    [[nodiscard]] std::int64_t read_bytes() const { return read_bytes_; }
    [[nodiscard]] std::int64_t supplied_bytes() const { return supplied_bytes_; }

  private:
    struct Visit {
        TreePlace place;
        PageHash hash;
        PageHash trusted_hash;
    };

    void plan(const Visit& visit);
    void plan_children(const Visit& visit, const StorePage& node);

    PagePool pool_;
    PackWriter pack_;
    Checkpoint target_;
    PageAddress from_;
    std::map<PageAddress, Visit> to_visit_;
    std::map<PageAddress, Visit> missing_;
    std::function<void(PageAddress, const StorePage&)> on_read_;
    std::int64_t read_bytes_ = 0;
    std::int64_t supplied_bytes_ = 0;
};

}  // namespace tern::cluster
