#pragma once
// Keeps this member's RetentionLedger, and shares it with the other members (ERA-1). Each message
// also says how far its sender has got with an erasure.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tern/cluster/consensus/membership/membership_messages.hpp"
#include "tern/cluster/consensus/peers/log_extent.hpp"
#include "tern/cluster/consensus/peers/member_links.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/retention/retention_file.hpp"

namespace tern::cluster {

struct RetentionNotice {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kRetentionNotice};

    RetentionPoints points{};
    std::int64_t erased_before = 0;
    std::int64_t snapshot_position = -1;
    std::int32_t segment_length = 0;
    std::int32_t member_id = -1;
    ConstBytes records{};  ///< BackupRecords

    static constexpr void fields(auto& m, auto& visit) {
        visit("eraseBefore", m.points.erase_before);
        visit("cutPosition", m.points.cut_position);
        visit("cutMs", m.points.cut_ms);
        visit("erasedBefore", m.erased_before);
        visit("snapshotPosition", m.snapshot_position);
        visit("segmentLength", m.segment_length);
        visit("memberId", m.member_id);
        visit.data("records", m.records);
    }
};

/// A member, a backup or a bucket.
struct DataHolder {
    std::string name;
    bool is_heard = false;  ///< within the last few seconds
    std::int64_t erased_before = 0;
    std::int64_t snapshot_position = -1;  ///< the latest that it has, or can fetch
    std::int32_t segment_length = 0;
};

class RetentionExchange {
  public:
    static constexpr std::int64_t kSilenceNs = 5 * kNanosPerSecond;

    RetentionExchange(const ReplicaState& replica, MemberStanding& standing,
                      const LogExtent& extent, const std::unique_ptr<MemberLinks>& links)
        : replica_(replica), standing_(standing), extent_(extent), links_(links) {}

    [[nodiscard]] const RetentionLedger& ledger() const noexcept { return file_.ledger(); }
    [[nodiscard]] std::vector<DataHolder> holders() const;
    /// The time by which data expires. Both this member's clock and those of a quorum have reached
    /// it, so a minority's clocks delete nothing early. It is 0 until a quorum has replied.
    [[nodiscard]] std::int64_t agreed_epoch_ms() const;
    /// Whether the ledger has changed since the last announce().
    [[nodiscard]] bool has_news() const noexcept {
        return ledger().version() != announced_version_;
    }

    // These throw StorageError if the ledger cannot be saved.
    /// Call it once a second, and when there is news.
    void announce();
    void set_points(const RetentionPoints& points);
    void on_erased();
    [[nodiscard]] ChangeAnswer forget(const std::string& name);

    /// Returns false for any other message.
    bool on_message(ConstBytes message);
    [[nodiscard]] BackupOrders on_report(ConstBytes record);
    /// Call it at every tick.
    void drive_bucket(std::int64_t committed, std::int64_t last_snapshot);

  private:
    void report(const BackupRecord& record);

    struct Heard {
        std::int64_t at_ns = 0;
        DataHolder holder;
    };

    const ReplicaState& replica_;
    MemberStanding& standing_;
    const LogExtent& extent_;
    const std::unique_ptr<MemberLinks>& links_;
    RetentionFile file_{replica_.platform.storage, replica_.files.directory()};
    std::int64_t announced_version_ = ledger().version();
    std::map<std::int32_t, Heard> members_;
    std::map<std::uint64_t, std::int64_t> backups_heard_ns_;
    std::int64_t next_bucket_report_ns_ = INT64_MIN;
};

}  // namespace tern::cluster
