#pragma once
// A backup's copy of the services' stores (STO-7). It fetches the pages of each new snapshot before
// that is listed, and merges the packs of those that were deleted.
//
// Failures are thrown as Error. Thread safety: none.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "tern/cluster/store/checkpoint/background_merge.hpp"
#include "tern/cluster/store/checkpoint/store_copy.hpp"

namespace tern::cluster {

class BackupStores {
  public:
    using Progress = std::function<void(std::string_view text)>;

    BackupStores(platform::Platform platform, const std::string& cluster_directory,
                 Progress progress)
        : platform_(platform),
          progress_(std::move(progress)),
          cluster_directory_(cluster_directory),
          merge_(platform, cluster_directory, 0) {}

    /// A member has named a snapshot with stores, and keeps its session open from now on.
    void offer(PageSource source, std::int64_t position);
    /// Call it in every duty cycle. It keeps that session open.
    void keep_alive();
    /// Returns true when the offered snapshot's pages are durable, or if there is none.
    [[nodiscard]] bool copy();
    void cancel() noexcept;

    /// Call it while nothing is being copied.
    void merge(const RecordingLog& log);
    void set_thorough(bool is_thorough) noexcept { merge_.set_thorough(is_thorough); }
    [[nodiscard]] bool has_cleared(std::int64_t position) const {
        return merge_.has_cleared(position);
    }
    /// Call it when snapshots or earlier copies have come or gone.
    void on_snapshots_changed() noexcept { keep_from_.reset(); }
    void close() noexcept;

  private:
    [[nodiscard]] std::int64_t oldest_needed(std::int64_t oldest_listed) const;

    platform::Platform platform_;
    Progress progress_;
    std::string cluster_directory_;
    BackgroundMerge merge_;
    std::optional<std::int64_t> keep_from_;
    std::optional<PageSource> source_;
    std::int64_t position_ = 0;
    std::optional<StoreCopy> copy_;
    std::int64_t next_keep_alive_ns_ = INT64_MIN;
    std::int64_t next_full_check_ns_ = INT64_MIN;
    std::int64_t next_report_ns_ = 0;
    bool is_full_check_ = false;
};

}  // namespace tern::cluster
