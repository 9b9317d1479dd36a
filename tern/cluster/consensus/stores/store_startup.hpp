#pragma once
// Prepares the directories of a member's stores for its services (STO-6). A start reads no pages,
// unless damage has been found before it.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/stores/page_exchange.hpp"

namespace tern::cluster {

class StoreStartup {
  public:
    StoreStartup(const ReplicaState& replica, PageExchange& pages)
        : replica_(replica), pages_(pages) {}

    [[nodiscard]] bool has_marked_store() const { return find_marked().has_value(); }
    /// Reads the latest snapshot of each store that is marked as damaged, and fetches damaged
    /// pages. Returns true when none is left. Throws DamagedData if no member supplies a page.
    [[nodiscard]] bool verify();
    /// Deletes the checkpoints that no snapshot has, and what was being written.
    void remove_leftovers() const;
    /// Deletes all pages, which no snapshot may need.
    void remove_stores() const;

  private:
    [[nodiscard]] std::optional<StoreDirectory> find_marked() const;
    [[nodiscard]] bool read_latest(const StoreDirectory& directory);

    const ReplicaState& replica_;
    PageExchange& pages_;
    std::optional<CheckpointCopy> copy_;
    std::optional<PageFetch> fetch_;
    std::int64_t next_report_ns_ = INT64_MIN;
};

}  // namespace tern::cluster
