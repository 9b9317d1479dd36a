#pragma once
// Gathers the condition of this member and of each peer, for rules/condition.hpp.
//
// Thread safety: the module's thread.

#include <cstdint>

#include "tern/cluster/consensus/fitness/fitness.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/consensus/rules/condition.hpp"

namespace tern::cluster {

class MemberConditions {
  public:
    MemberConditions(const ReplicaState& replica, const MemberStanding& standing,
                     const Fitness& fitness)
        : replica_(replica), standing_(standing), fitness_(fitness) {}

    [[nodiscard]] rules::Condition own() const;
    /// A peer that has not replied, such as one that runs Aeron, counts as sound.
    [[nodiscard]] rules::Condition of(std::int32_t member_id) const;
    [[nodiscard]] bool may(rules::Permission permission) const { return own().may(permission); }
    /// For a leader: this other member is an intact voter, and follows the log closely.
    [[nodiscard]] bool keeps_up(const ClusterMember& member) const;

    /// A quorum has outvoted this member's snapshot, which is one of the two ways to diverge.
    [[nodiscard]] bool is_outvoted() const { return standing_.state().is_diverged; }

    /// Whether this member's damaged data may be replaced now, because a quorum of the others has
    /// reported since `fresh_ns` that it serves.
    [[nodiscard]] bool can_be_spared(std::int64_t fresh_ns) const;
    [[nodiscard]] bool is_damaged() const { return is_damaged_; }

    void set_damaged(bool is_damaged) { is_damaged_ = is_damaged; }
    void set_behind(bool is_behind) { is_behind_ = is_behind; }

  private:
    const ReplicaState& replica_;
    const MemberStanding& standing_;
    const Fitness& fitness_;
    bool is_damaged_ = false;
    bool is_behind_ = false;
};

}  // namespace tern::cluster
