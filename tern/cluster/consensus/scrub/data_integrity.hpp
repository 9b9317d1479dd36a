#pragma once
// What a running member does about its stored data (CON-21): it scrubs it, compares its snapshots
// with the other members', and repairs it if it is damaged.
//
// A damaged log is repaired in place. If that fails, or if another file is damaged, the member
// replaces all its data. Its services are still intact, so it waits until the others can do without
// it.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/cluster/consensus/condition/member_conditions.hpp"
#include "tern/cluster/consensus/peers/log_extent.hpp"
#include "tern/cluster/consensus/scrub/log_repair.hpp"
#include "tern/cluster/consensus/scrub/scrubber.hpp"
#include "tern/cluster/consensus/scrub/snapshot_comparison.hpp"
#include "tern/cluster/consensus/stores/store_upkeep.hpp"

namespace tern::cluster {

class DataIntegrity {
  public:
    DataIntegrity(const ReplicaState& replica, MemberStanding& standing,
                  MemberConditions& conditions, const LogExtent& extent, LogRepair& log_repair,
                  StoreUpkeep& stores)
        : replica_(replica),
          standing_(standing),
          conditions_(conditions),
          extent_(extent),
          log_repair_(log_repair),
          stores_(stores),
          scrubber_(replica) {}

    /// Call it in every duty cycle of a running member. Throws DamagedData if the log that an
    /// election needs cannot be repaired.
    int poll(bool may_scrub);
    /// Throws DamagedData when it is time to replace the data, which it is not while the cluster
    /// stops.
    void slow_tick(bool is_stopping);
    /// Call it when the leader's log could not be copied from `end` on. After a crash, a damaged
    /// last frame can make the log end inside a frame, and then nothing else would read it.
    void check_log_end(std::int64_t end);
    /// An election has met damage in the log, which ends at `end`. Returns false if the member must
    /// replace its data at once.
    [[nodiscard]] bool repair_for_election(const std::string& description, std::int64_t end);
    /// The election must wait for the repair.
    [[nodiscard]] bool blocks_election() const { return damage_ && damage_->awaited_end; }

    [[nodiscard]] Scrubber& scrubber() { return scrubber_; }
    [[nodiscard]] const Scrubber& scrubber() const { return scrubber_; }
    /// The digest of the latest snapshot that shows this member's own state.
    [[nodiscard]] SnapshotDigest own_digest();

  private:
    struct Damage {
        std::string description;
        std::int64_t found_ns;
        /// Where to look for it in the log. It is empty if the log is not where it is.
        std::optional<std::int64_t> log_position;
        std::int64_t next_attempt_ns = INT64_MIN;
        /// Where the log ends, if an election is waiting for the repair.
        std::optional<std::int64_t> awaited_end{};
        bool were_all_peers_up = false;  ///< when the attempt began
        /// A replay has reported it, which may have begun before the last repair.
        bool may_be_repaired = false;
        bool is_final = false;  ///< DamagedData has been thrown.
    };

    void on_damage(const std::string& description, std::optional<std::int64_t> log_position = {});
    int poll_scrubber(bool may_scrub);
    [[nodiscard]] bool has_new_replay_error();
    [[nodiscard]] bool can_repair_log() const;
    [[nodiscard]] bool are_all_peers_up() const;
    void begin_log_repair();
    int poll_log_repair();
    [[noreturn]] void give_up_data();
    [[nodiscard]] std::string find_missing_file() const;
    void check_files();
    void check_old_segments();
    [[nodiscard]] bool can_be_spared() const;
    void compare();
    void judge(bool is_outvoted);

    const ReplicaState& replica_;
    MemberStanding& standing_;
    MemberConditions& conditions_;
    const LogExtent& extent_;
    LogRepair& log_repair_;
    StoreUpkeep& stores_;
    Scrubber scrubber_;
    std::optional<Damage> damage_;
    std::optional<std::int64_t>
        known_replay_id_;  // the last replay whose damage has been dealt with
    std::int64_t next_file_check_ns_ = INT64_MIN;
    std::string missing_file_;
    std::int64_t next_segment_ = 0;  // a position in the next old segment to look for
    std::int64_t checked_end_ = 0;
    SnapshotDigest own_digest_;
    SnapshotComparison comparison_;
};

}  // namespace tern::cluster
