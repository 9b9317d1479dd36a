#pragma once
// When a member that canvasses may become a candidate, and whether it should be the first
// (CON-6.6). It is a view of one moment, and does no I/O.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/election/election_memory.hpp"
#include "tern/cluster/consensus/rules/condition.hpp"

namespace tern::cluster {

struct Candidacy {
    const ConsensusModuleContext& ctx;
    const ElectionMemory& memory;
    std::span<const ClusterMember> voters;
    const ClusterMember& own;
    std::function<rules::Condition(std::int32_t member_id)> condition_of;
    std::int64_t now_ns = 0;
    std::int64_t canvass_begin_ns = 0;
    /// Set in a process's first canvass: since when it has waited for the other members.
    std::optional<std::int64_t> startup_ns{};
    std::int32_t closed_leader_id = -1;  ///< a leader that is known to have gone

    /// All voters would vote for it, or a quorum would and the others have had their time.
    [[nodiscard]] bool may_nominate() const;
    /// No other member that was heard has a longer log, or the same log and fewer impairments or a
    /// lower id.
    [[nodiscard]] bool is_first_choice() const;

  private:
    [[nodiscard]] bool has_waited_enough() const;
    [[nodiscard]] bool defers_to_sound_member() const;
};

}  // namespace tern::cluster
