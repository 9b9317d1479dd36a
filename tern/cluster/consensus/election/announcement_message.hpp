#pragma once
// Converts between the rules' Announcement and the NewLeadershipTerm message (CON-6.16).

#include <cstdint>

#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/rules/announcement.hpp"

namespace tern::cluster {

struct LeaderPositions {
    std::int64_t term_base;
    std::int64_t log_position;
    std::int64_t commit_position;
};

/// What this leader announces to a member whose log ends in `log_term_id`. The leader's log
/// publication must exist.
[[nodiscard]] wire::cluster::NewLeadershipTerm make_announcement(const ModuleCore& core,
                                                                 std::int64_t log_term_id,
                                                                 const LeaderPositions& positions);

[[nodiscard]] rules::Announcement read_announcement(
    const wire::cluster::NewLeadershipTerm& message);

}  // namespace tern::cluster
