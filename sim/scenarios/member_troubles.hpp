// What life adds to the members of a cluster that serves calls: clocks that differ by up to a year,
// bit rot, and exceptions that only one member's machine causes.
//
// Thread safety: none.
#pragma once

#include <optional>
#include <set>

#include "sim/scenarios/member_accidents.hpp"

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
    /// Whether every member is in office, and has the state that callers were told about.
    [[nodiscard]] bool are_all_sound() const;

    /// A service asks this before each command. If it returns true, the service must throw.
    [[nodiscard]] bool strikes(std::int32_t member_id);
    /// A service reports this at its start, and when it departs from what callers were told. It
    /// keeps the flag in its snapshots.
    void set_astray(std::int32_t member_id, bool is_astray);

  private:
    void set_clock(MembersStage::Member& member);

    Run& run_;
    MembersStage& stage_;
    std::optional<MemberAccidents> accidents_;
    std::set<std::int32_t> astray_;
    std::int32_t victim_id_ = -1;
    std::int64_t next_ns_ = 0;
};

}  // namespace tern::sim
