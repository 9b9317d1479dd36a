#pragma once
// Accidents to the files of one member, at any time and however far it is with repairing the last:
// flipped bits, a lost disk or archive, and the directories of another cluster.
//
// Thread safety: none.

#include <cstdint>
#include <string>

#include "lab/sim/scenarios/members_stage.hpp"

namespace tern::sim {

class MemberAccidents {
  public:
    /// Chooses the member.
    MemberAccidents(Run& run, MembersStage& stage);

    [[nodiscard]] std::int32_t victim_id() const noexcept { return victim_.id; }
    void step();
    /// Waits until the member has repaired itself. Only foreign directories need an operator.
    void await_repair();

  private:
    void flip_bit(platform::Storage& storage);
    [[nodiscard]] std::string choose_file(platform::Storage& storage);
    void make_foreign(platform::Platform platform);

    Run& run_;
    MembersStage& stage_;
    MembersStage::Member& victim_;
    std::int64_t next_ns_ = 0;
};

}  // namespace tern::sim
