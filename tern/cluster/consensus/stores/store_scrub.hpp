#pragma once
// Reads the pages of this member's stores back, and fetches damaged ones from the others (STO-7).
// It reads what each new snapshot has changed, and at the scrub's interval the whole latest one.
// Another thread reads, because the module's thread must not wait for the disk.
//
// Damage that no member can repair is thrown as DamagedData. Thread safety: the module's thread.

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/peers/log_extent.hpp"
#include "tern/cluster/consensus/stores/page_exchange.hpp"
#include "tern/cluster/store/checkpoint/store_job.hpp"

namespace tern::cluster {

/// The stores in the latest snapshot that has been read back.
struct StoreLengths {
    std::int64_t total = 0;
    std::int64_t changed = 0;  ///< It is an estimate of the next checkpoint's length.
};

class StoreScrub {
  public:
    StoreScrub(const ReplicaState& replica, const LogExtent& extent, PageExchange& pages);

    /// While it is urgent, a new snapshot is read at full speed, because deletions wait for it.
    int poll(bool is_urgent);
    /// Call it when the checkpoints may be replaced. The next poll() looks at them again.
    void reset();

    /// Snapshots before this position may be deleted.
    [[nodiscard]] std::int64_t verified_position() const { return verified_position_; }
    [[nodiscard]] StoreLengths lengths() const { return lengths_; }

  private:
    struct Walk {
        StoreDirectory directory;
        Checkpoint target;
        PageHash trusted_root = kZeroPageHash;
        PageAddress from = 0;
    };

    void plan_changes();
    void plan_pass();
    int walk();
    void begin_reading();
    void end_walk();
    void pause();

    const ReplicaState& replica_;
    const LogExtent& extent_;
    PageExchange& pages_;
    std::vector<Walk> latest_;
    std::deque<Walk> changes_;
    std::deque<Walk> pass_;
    // It performs the first walk in `changes_`, or else the first in `pass_`.
    std::optional<CheckpointCopy> copy_;
    std::optional<PageFetch> fetch_;
    int pages_read_ = 0;
    StoreJob reading_;  // While it runs, it owns `copy_` and `pages_read_`.
    std::optional<std::int64_t> planned_snapshot_count_;
    std::int64_t verified_position_ = INT64_MAX;
    StoreLengths lengths_;
    StoreLengths next_lengths_;
    std::int64_t next_read_ns_ = INT64_MIN;
    std::int64_t next_file_check_ns_ = INT64_MIN;
    std::int64_t next_pass_ns_;
};

}  // namespace tern::cluster
