#pragma once
// What members know about a backup or a bucket, and what they tell it (ERA-1). Aeron and Tern 1.1
// ignore these messages.

#include <array>
#include <cstdint>
#include <functional>
#include <string_view>

#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_backup_messages.hpp"

namespace tern::cluster {

/// Messages and files contain it as it is.
struct BackupRecord {
    std::uint64_t id = 0;
    std::int64_t revision = 0;       ///< A member raises it with each report.
    std::int64_t position = 0;       ///< The backup needs the members' data from here on.
    std::int64_t erased_before = 0;  ///< It has nothing from before this position.
    std::int64_t max_age_ns = 0;     ///< 0 if it has no maximum age
    std::int32_t segment_length = 0;
    std::int32_t is_forgotten = 0;
    std::array<char, 208> padded_name{};

    [[nodiscard]] std::string_view name() const noexcept {
        const std::string_view all(padded_name.data(), padded_name.size());
        return all.substr(0, all.find('\0'));
    }
    void set_name(std::string_view name) noexcept {
        padded_name = {};
        name.copy(padded_name.data(), padded_name.size());
    }
};

/// From a backup to the member that it copies from, twice a second. An empty one follows each
/// BackupQuery, and asks the member to keep the session.
struct BackupReport {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kBackupReport};

    ConstBytes record{};  ///< a BackupRecord

    static constexpr void fields(auto& m, auto& visit) { visit.data("record", m.record); }
};

/// The member's reply to both.
struct BackupOrders {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kBackupOrders};

    std::int64_t erase_before = 0;
    std::int64_t epoch_ms = 0;

    static constexpr void fields(auto& m, auto& visit) {
        visit("eraseBefore", m.erase_before);
        visit("epochMs", m.epoch_ms);
    }
};

/// From a member or a backup to the thread that uploads its files to a bucket.
struct BucketOrders {
    std::int64_t committed = -1;      ///< The log is committed and recorded up to here.
    std::int64_t last_snapshot = -1;  ///< Later snapshots must not be uploaded yet.
    std::int64_t erase_before = 0;
    std::int64_t epoch_ms = 0;  ///< Ages count up to this time, which more than one clock confirms.
};

struct BucketReport {
    BackupRecord record;
    bool is_failing = false;
};

/// It never blocks for long, so an agent may call it in its duty cycle.
using BucketLink = std::function<BucketReport(const BucketOrders&)>;

}  // namespace tern::cluster
