// What life adds to the members of a cluster that serves calls: clocks that differ by up to a year,
// bit rot, and errors that only one member's machine causes.
//
// Thread safety: none.
#pragma once

#include <map>
#include <optional>

#include "lab/sim/scenarios/member_accidents.hpp"

namespace tern::sim {

class MemberTroubles {
  public:
    /// The faults that a scenario with these troubles lets its world choose from.
    static constexpr FaultSet kFaults = FaultSet::all().without({FaultKind::older_files});
    /// Whether the run's faults may end a member.
    [[nodiscard]] static bool may_end_members(const Run& run);

    MemberTroubles(Run& run, MembersStage& stage);

    /// Call it about every millisecond.
    void step();
    /// Call it when the other faults have stopped. It waits until every member is sound again.
    void finish();
    /// With accidents, no other member may lose its disk.
    [[nodiscard]] bool has_accidents() const noexcept { return accidents_.has_value(); }
    [[nodiscard]] bool has_accidents(std::int32_t member_id) const noexcept {
        return accidents_ && accidents_->victim_id() == member_id;
    }
    /// Whether every member is in office, and none has a state that went wrong.
    [[nodiscard]] bool are_all_sound() const;

    /// A service asks this before each command. If it returns true, the service must go wrong.
    [[nodiscard]] bool strikes(std::int32_t member_id);
    /// A service reports whether its state differs from the others'.
    void set_astray(std::int32_t member_id, bool is_astray) { is_astray_[member_id] = is_astray; }

  private:
    void set_clock(MembersStage::Member& member);

    Run& run_;
    MembersStage& stage_;
    std::optional<MemberAccidents> accidents_;
    std::map<std::int32_t, bool> is_astray_;
    std::int32_t victim_id_ = -1;
    std::int64_t next_ns_ = 0;
};

}  // namespace tern::sim
