#pragma once
// Converts between the rules' Announcement and the NewLeadershipTerm message (CON-6.16).

#include <cstdint>

#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/rules/announcement.hpp"

namespace tern::cluster {

struct LeaderPositions {
    rules::Position term_base;
    rules::Position log_position;
    rules::Position commit_position;
};

/// What this leader announces to a member whose log ends in `log_term`. The leader's log
/// publication must exist.
[[nodiscard]] wire::cluster::NewLeadershipTerm make_announcement(const ModuleCore& core,
                                                                 rules::Term log_term,
                                                                 const LeaderPositions& positions);

[[nodiscard]] rules::Announcement read_announcement(
    const wire::cluster::NewLeadershipTerm& message);

}  // namespace tern::cluster
