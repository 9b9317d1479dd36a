#pragma once
// Writes the pages in which a checkpoint differs from an earlier one, and its tree (STO-5).
//
// Errors: StorageError and DamagedPage. Thread safety: none.

#include <cstdint>
#include <vector>

#include "tern/cluster/store/checkpoint/page_pool.hpp"

namespace tern::cluster {

class CheckpointWriter {
  public:
    CheckpointWriter(const StoreDirectory& directory, std::int64_t position,
                     const PageHash& earlier_root);

    /// The numbers must increase.
    void write(std::uint32_t number, const StorePage& page);
    /// Makes the pages durable, and returns the root's hash.
    [[nodiscard]] PageHash finish(std::int64_t page_count);

  private:
    struct Node {
        TreePlace place;
        StorePage page;
    };

    void close_node();
    void put(PageAddress address, const StorePage& page);

    PagePool pool_;
    PackWriter pack_;
    PageHash root_;
    std::vector<Node> path_;  // from the root to the latest page
};

}  // namespace tern::cluster
