#pragma once
// Tells the members how far a backup has got, and learns from them what to erase (ERA-1). It also
// passes both on to the backup's bucket.
//
// Errors: tern::Error. Thread safety: the backup's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/backup/backup_context.hpp"
#include "tern/cluster/backup/member_query.hpp"
#include "tern/cluster/consensus/retention/retention_file.hpp"

namespace tern::cluster {

class BackupReporter {
  public:
    BackupReporter(const BackupContext& context, platform::Platform platform)
        : ctx_(context), platform_(platform) {}

    /// Call it in every duty cycle. `position` is -1 unless a member's log is being copied.
    void poll(MemberQuery& query, std::int64_t position);
    void on_erased();

    [[nodiscard]] const RetentionLedger& ledger() const noexcept { return file_.ledger(); }
    /// Whether the member has stopped replying, so that only a new query reaches it.
    [[nodiscard]] bool has_lost_session() const;
    void on_query() noexcept { heard_ns_.reset(); }
    /// The earlier of this machine's time and the member's, so that one wrong clock deletes
    /// nothing.
    [[nodiscard]] std::int64_t cautious_epoch_ms() const;
    /// The shorter of the backup's and the bucket's maximum age, or 0.
    [[nodiscard]] std::int64_t shortest_age_ns() const noexcept {
        const std::int64_t other = bucket_ ? bucket_->record.max_age_ns : 0;
        return other > 0 && (other < ctx_.max_age_ns || ctx_.max_age_ns == 0) ? other
                                                                              : ctx_.max_age_ns;
    }
    /// The bucket needs the backup's data from this position on.
    [[nodiscard]] std::int64_t bucket_position() const noexcept {
        return bucket_ ? bucket_->record.position : INT64_MAX;
    }

  private:
    const BackupContext& ctx_;
    platform::Platform platform_;
    RetentionFile file_{platform_.storage, ctx_.cluster_directory};
    std::optional<BucketReport> bucket_;
    bool has_reported_bucket_ = false;  // Members must know even one that cannot be reached.
    std::optional<std::int64_t> heard_ns_;
    std::optional<std::int64_t> member_epoch_ms_;
    std::int64_t committed_ = -1;
    std::int64_t next_report_ns_ = INT64_MIN;
    std::int64_t next_bucket_ns_ = INT64_MIN;
};

}  // namespace tern::cluster
