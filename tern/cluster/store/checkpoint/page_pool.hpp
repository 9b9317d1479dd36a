#pragma once
// Reads pages from a store's directory. A page is identified by its address and its hash, and may
// be in any pack or in the base file. Others may add and merge packs meanwhile (STO-6).
//
// Errors: StorageError, but a page that the disk cannot read only counts as missing.
// Thread safety: none.

#include <cstdint>
#include <memory>
#include <vector>

#include "tern/cluster/store/checkpoint/pack.hpp"

namespace tern::cluster {

/// The directory has no intact copy of a page.
class DamagedPage : public Error {
  public:
    DamagedPage(const StoreDirectory& directory, PageAddress address);
};

class PagePool {
  public:
    explicit PagePool(StoreDirectory directory) : directory_(std::move(directory)) {}

    [[nodiscard]] const StoreDirectory& directory() const { return directory_; }
    /// Looks for the packs that were added or removed since the first find().
    void refresh();
    /// It tries the packs after `position` last, because they probably have later versions.
    [[nodiscard]] bool find(const PageReference& wanted, StorePage& into,
                            std::int64_t position = INT64_MAX);
    /// Like find(), but it refreshes before it gives up. Throws DamagedPage.
    void read(const PageReference& wanted, StorePage& into, std::int64_t position = INT64_MAX);
    /// The packs whose index is damaged.
    [[nodiscard]] std::vector<Checkpoint> unreadable_packs() const;

  private:
    static constexpr int kMaxOpenPacks = 32;

    struct Pack {
        Checkpoint name;
        std::optional<PackIndex> index{};
        std::unique_ptr<platform::File> file{};
        bool was_closed = false;  ///< Another pack may have taken its name since.
    };

    [[nodiscard]] bool search(const PageReference& wanted, StorePage& into, std::int64_t position);
    [[nodiscard]] platform::File* open(Pack& pack);

    StoreDirectory directory_;
    std::vector<Pack> packs_;  // the newest first
    std::unique_ptr<platform::File> base_;
    bool is_stale_ = true;
};

/// Reads the pages of one checkpoint. Its functions throw DamagedPage.
class CheckpointReader {
  public:
    /// It keeps up to a third more than `cached_leaves` nodes of the tree in memory.
    CheckpointReader(PagePool& pool, const PageHash& root, std::size_t cached_leaves = 1);
    /// This is faster for a checkpoint that is not the latest.
    CheckpointReader(PagePool& pool, const Checkpoint& checkpoint)
        : CheckpointReader(pool, checkpoint.root) {
        position_ = checkpoint.position;
    }

    [[nodiscard]] const PageHash& root() const { return root_; }
    /// Continues with another checkpoint, and keeps the nodes that the two have in common.
    void change_root(const PageHash& root) noexcept { root_ = root; }
    [[nodiscard]] std::int64_t page_count();
    [[nodiscard]] std::int64_t length() { return page_count() * std::int64_t{kStorePageLength}; }
    [[nodiscard]] PageHash hash_at(PageAddress address);
    /// The database's first page has the number 0. Pages beyond its end are zero.
    void read(std::uint32_t number, StorePage& into);

  private:
    struct Node {
        PageHash hash{};
        StorePage page{};
    };

    const StorePage& node(TreePlace place, const PageHash& hash);

    PagePool* pool_;
    PageHash root_;
    std::int64_t position_ = INT64_MAX;
    std::array<std::vector<std::unique_ptr<Node>>, TreePlace::kRootLevel> cache_;  // by level
};

}  // namespace tern::cluster
