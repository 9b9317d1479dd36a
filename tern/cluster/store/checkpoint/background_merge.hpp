#pragma once
// Merges the packs of a member's or a backup's stores on another thread, whenever their oldest
// snapshot has changed (STO-6).
//
// Thread safety: the owner's thread.

#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/store/checkpoint/pack_merge.hpp"
#include "tern/cluster/store/checkpoint/store_job.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

/// Returns kNullPosition if there is none.
[[nodiscard]] std::int64_t oldest_snapshot_position(const RecordingLog& log);

class BackgroundMerge {
  public:
    /// A merge leaves `reserve` bytes of the disk free.
    BackgroundMerge(platform::Platform platform, std::string cluster_directory,
                    std::int64_t reserve)
        : platform_(platform),
          cluster_directory_(std::move(cluster_directory)),
          reserve_(reserve) {}

    /// Starts a merge if one is due and none is running.
    void request(const RecordingLog& log) { request(oldest_snapshot_position(log)); }
    void request(std::int64_t keep_from);
    /// While this is set, merges leave nothing of the checkpoints that they remove.
    void set_thorough(bool is_thorough) noexcept { wants_thorough_ = is_thorough; }
    /// Whether such a merge has removed the checkpoints before this position.
    [[nodiscard]] bool has_cleared(std::int64_t position) const noexcept {
        return !is_running_ && is_thorough_ && keep_from_ >= position;
    }
    /// Returns true while a merge runs. If one has failed, it throws Error and tries again later.
    [[nodiscard]] bool poll();
    /// A paced merge writes one batch of pages for each poll(), unless the next one is already due.
    void set_paced(bool is_paced) noexcept { is_paced_ = is_paced && !is_behind_; }
    /// Makes the merge wait for the next poll(). It does not block.
    void hold() noexcept { job_.interrupt(); }
    /// The next request() begins it again.
    void stop() noexcept;

  private:
    void start_job();

    platform::Platform platform_;
    std::string cluster_directory_;
    std::int64_t reserve_;
    std::optional<std::int64_t> keep_from_;  // The latest merge keeps this position.
    std::int64_t retry_ns_ = INT64_MIN;
    bool is_running_ = false;
    bool wants_thorough_ = false;
    bool is_thorough_ = false;  // It applies to the latest merge.
    bool is_behind_ = false;    // A merge has become due while another ran, and has not ended yet.
    std::atomic<bool> is_paced_ = false;
    std::deque<PackMerge> merges_;  // The job owns these while it runs.
    StoreJob job_{platform_.storage, StoreJob::Priority::low};
};

}  // namespace tern::cluster
