#pragma once
// Copies the committed log and the snapshots of a member's or a backup's directories to a bucket
// (BKT-3). It only reads those files, so a slow bucket delays nothing else. Every member may run
// one: the latest manifest's writer goes on, and another takes over when the bucket falls behind.
//
// Errors: tern::Error. The next poll() tries again. Thread safety: none. It blocks.

#include <deque>
#include <optional>

#include "tern/cluster/backup/backup_record.hpp"
#include "tern/node/bucket/head.hpp"
#include "tern/node/bucket/snapshot_upload.hpp"

namespace tern::node::bucket {

class Uploader {
  public:
    /// A `max_age_ns` of 0 keeps everything.
    Uploader(SealedBucket bucket, const platform::Platform& platform,
             cluster::MemberDirectories directories, std::int64_t max_age_ns)
        : bucket_(std::move(bucket)),
          platform_(platform),
          directories_(std::move(directories)),
          max_age_ns_(max_age_ns) {}

    /// It does no I/O.
    void take(const cluster::BucketOrders& orders);
    /// Returns true if more is to be done at once. With `is_last`, it uploads the rest of the log
    /// without waiting for its turn.
    bool poll(bool is_last = false);

    /// It is empty until the bucket has been read.
    [[nodiscard]] const Manifest& manifest() const noexcept { return head_.manifest; }
    /// How long the oldest committed entry has been missing from the bucket, if one is.
    [[nodiscard]] std::optional<std::int64_t> missing_since_ns() const;
    /// The source must keep its data from this position on.
    [[nodiscard]] std::int64_t needed_position() const;
    [[nodiscard]] std::int64_t erased_before() const noexcept { return erased_before_; }
    /// Why old objects stay in the bucket although they should go. Uploads are not affected.
    [[nodiscard]] const std::string& sweep_problem() const noexcept { return sweep_problem_; }

  private:
    struct Commit {
        std::int64_t position;
        std::int64_t seen_ns;
    };

    void refresh();
    void adopt(Head head);
    void check_history(const Head& head) const;
    [[nodiscard]] std::string own_identity() const;
    [[nodiscard]] bool is_own_turn();
    [[nodiscard]] bool write(bool is_last);
    [[nodiscard]] bool upload_log(Head& next);
    [[nodiscard]] bool begin_range(Head& next) const;
    [[nodiscard]] std::optional<SnapshotSummary> newest_local_snapshot() const;
    [[nodiscard]] std::optional<SnapshotSummary> due_snapshot(const Index& index) const;
    [[nodiscard]] bool needs_full_snapshot(const Index& index, std::int64_t base_before_ms) const;
    void upload_snapshot(Head& next);
    [[nodiscard]] std::optional<SnapshotSummary> due_start(const Index& index) const;
    [[nodiscard]] bool sweep();
    [[nodiscard]] std::int64_t now_ns() const { return platform_.clock.nano_time(); }

    SealedBucket bucket_;
    platform::Platform platform_;
    cluster::MemberDirectories directories_;
    std::int64_t max_age_ns_;
    std::uint64_t writer_ = platform_.random.next_u64();

    cluster::BucketOrders orders_;
    std::deque<Commit> missing_;  // the oldest first
    std::optional<cluster::StoredLog> log_;
    mutable std::optional<std::int64_t> units_per_ms_;  // of the cluster's time
    std::int64_t next_reopen_ns_ = INT64_MIN;

    Head head_;
    bool is_provider_checked_ = false;
    bool is_head_current_ = false;
    std::int64_t looked_ns_ = 0;
    std::int64_t changed_ns_ = 0;  // when the head was last seen to change, or work first waited
    std::int64_t next_log_ns_ = INT64_MIN;
    std::optional<std::uint64_t> run_;  // It continues only while every attempt succeeds.
    std::optional<SnapshotUpload> snapshot_;
    std::uint64_t snapshot_parent_ = 0;
    std::int64_t next_snapshot_ns_ = INT64_MIN;

    bool is_sweep_due_ = false;
    std::int64_t next_sweep_ns_ = INT64_MIN;
    std::int64_t erased_before_ = 0;
    std::string sweep_problem_;
};

}  // namespace tern::node::bucket
