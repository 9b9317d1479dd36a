#pragma once
// What a running member does about its stored data (CON-21): it scrubs it, compares its snapshots
// with the other members', and replaces it if it is damaged.
//
// The services of a running member are intact even if its files are not. It therefore gives up
// damaged data only when the others can do without it.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/cluster/consensus/lifecycle/termination_duty.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/scrub/scrubber.hpp"
#include "tern/cluster/consensus/scrub/snapshot_comparison.hpp"

namespace tern::cluster {

class DataIntegrity {
  public:
    DataIntegrity(ModuleCore& core, const TerminationDuty& termination)
        : core_(core), termination_(termination), scrubber_(core) {}

    /// In every duty cycle of a running member.
    int poll();
    /// Throws DamagedData when it is time to replace the data.
    void slow_tick();
    /// Call it when the leader's log could not be copied from `end` on. After a crash, a damaged
    /// last frame can make the log end inside a frame, and then nothing else would read it.
    void check_log_end(std::int64_t end);

    [[nodiscard]] Scrubber& scrubber() { return scrubber_; }
    [[nodiscard]] const Scrubber& scrubber() const { return scrubber_; }
    /// The digest of the latest snapshot that shows this member's own state.
    [[nodiscard]] SnapshotDigest own_digest();
    [[nodiscard]] bool has_damage() const { return damage_.has_value(); }

  private:
    struct Damage {
        std::string description;
        std::int64_t found_ns;
        bool has_stepped_down = false;
        std::int64_t next_transfer_ns = INT64_MIN;
    };
    void on_damage(const std::string& description);
    [[nodiscard]] std::string find_missing_file() const;
    void check_files();
    void repair();
    [[nodiscard]] bool can_take_over(const Peer& peer) const;
    void compare();
    void judge(bool is_outvoted);

    ModuleCore& core_;
    const TerminationDuty& termination_;
    Scrubber scrubber_;
    std::optional<Damage> damage_;
    std::int64_t next_file_check_ns_ = INT64_MIN;
    std::string missing_file_;
    std::int64_t checked_end_ = 0;
    SnapshotDigest own_digest_;
    SnapshotComparison comparison_;
};

}  // namespace tern::cluster
