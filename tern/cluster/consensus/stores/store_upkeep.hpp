#pragma once
// The background work on a member's stores: it scrubs them, and merges their old packs. Both rest
// while the member copies another's snapshot.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <functional>

#include "tern/cluster/consensus/fitness/disk_space.hpp"
#include "tern/cluster/consensus/stores/store_scrub.hpp"
#include "tern/cluster/store/checkpoint/background_merge.hpp"

namespace tern::cluster {

class StoreUpkeep {
  public:
    StoreUpkeep(const ReplicaState& replica, std::function<bool()> is_copying,
                const DiskSpace& space, const LogExtent& extent, PageExchange& pages)
        : replica_(replica),
          is_copying_(std::move(is_copying)),
          space_(space),
          scrub_(replica, extent, pages),
          merge_(replica.platform, replica.files.directory(),
                 replica.ctx.low_storage_threshold / 2) {}

    /// Returns the work done. Throws DamagedData.
    int poll();
    /// Clients wait for the syncs of a snapshot's recordings, which a merge would slow down. Call
    /// this in every duty cycle while the member takes the snapshot that began at this time.
    void yield_to_snapshot(std::int64_t begin_ns);
    /// The next poll() resumes.
    void pause();

    void set_thorough(bool is_thorough) noexcept { merge_.set_thorough(is_thorough); }
    [[nodiscard]] bool has_cleared(std::int64_t position) const {
        return merge_.has_cleared(position);
    }
    /// Snapshots before this position may be deleted.
    [[nodiscard]] std::int64_t verified_position() const { return scrub_.verified_position(); }
    [[nodiscard]] StoreLengths lengths() const { return scrub_.lengths(); }

  private:
    void poll_merge();

    const ReplicaState& replica_;
    std::function<bool()> is_copying_;
    const DiskSpace& space_;
    StoreScrub scrub_;
    BackgroundMerge merge_;
    std::int64_t next_merge_check_ns_ = INT64_MIN;
    rules::Position seen_position_;  // This was the commit position at the last check.
};

}  // namespace tern::cluster
