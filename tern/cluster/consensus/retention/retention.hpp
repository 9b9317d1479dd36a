#pragma once
// Decides when this member deletes old snapshots and the log before them (CON-22.2).
//
// A state machine, advanced on the slow tick of a voter outside elections.
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/consensus/condition/member_conditions.hpp"
#include "tern/cluster/consensus/peers/log_extent.hpp"
#include "tern/cluster/consensus/retention/deletion_round.hpp"
#include "tern/cluster/consensus/retention/retention_exchange.hpp"
#include "tern/cluster/consensus/scrub/scrubber.hpp"
#include "tern/cluster/consensus/stores/store_upkeep.hpp"

namespace tern::cluster {

class Retention {
  public:
    Retention(const ReplicaState& replica, MemberStanding& standing,
              const MemberConditions& conditions, const DiskSpace& space, LogExtent& extent,
              Scrubber& scrubber, StoreUpkeep& stores, RetentionExchange& exchange)
        : replica_(replica),
          standing_(standing),
          conditions_(conditions),
          space_(space),
          extent_(extent),
          scrubber_(scrubber),
          stores_(stores),
          exchange_(exchange) {}
    Retention(const Retention&) = delete;
    Retention& operator=(const Retention&) = delete;

    int poll();
    void cancel() { round_.reset(); }
    [[nodiscard]] bool is_deleting() const { return round_.has_value(); }
    /// Keeps the data from this position on for a while, because a backup is about to read it.
    void hold(std::int64_t position);

  private:
    void begin_round();
    [[nodiscard]] std::optional<std::int64_t> oldest_allowed(std::int64_t verified_position) const;
    void finish_erasure(std::int64_t oldest_snapshot);
    [[nodiscard]] std::int64_t slowest_peer_position() const;
    [[nodiscard]] std::optional<BackupRecord> slowest_backup() const;
    [[nodiscard]] std::int64_t shared_snapshot_position() const;
    [[nodiscard]] bool may_purge() const;
    void report_state(const std::vector<std::int64_t>& positions);

    const ReplicaState& replica_;
    MemberStanding& standing_;
    const MemberConditions& conditions_;
    const DiskSpace& space_;
    LogExtent& extent_;
    Scrubber& scrubber_;
    StoreUpkeep& stores_;
    RetentionExchange& exchange_;
    std::optional<std::int64_t> erasing_since_ns_;
    std::int64_t held_position_ = 0;
    std::int64_t held_until_ns_ = INT64_MIN;
    std::optional<DeletionRound> round_;
    std::int64_t next_round_ns_ = INT64_MIN;
    std::int64_t deleted_up_to_ = kNullPosition;  // in the last round that was completed
    std::string refusal_;                         // why the last round failed, if it did
    bool is_growing_ = false;
};

}  // namespace tern::cluster
