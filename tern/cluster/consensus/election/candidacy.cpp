#include "tern/cluster/consensus/election/candidacy.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/cluster_types.hpp"

namespace tern::cluster {

bool Candidacy::may_nominate() const {
    if (ctx.appointed_leader_id != -1 && ctx.appointed_leader_id != own.id) return false;
    if (memory.is_standing_aside(now_ns)) return false;
    const auto successor_id = memory.successor_id(now_ns);
    if (successor_id == -1 ? defers_to_sound_member() : successor_id != own.id) return false;
    // The leader has chosen this member, so there is nobody to wait for.
    if (successor_id != -1 && is_quorum_candidate(voters, own)) return true;
    if (is_unanimous_candidate(voters, own, closed_leader_id)) return true;
    return has_waited_enough() &&
           (is_quorum_candidate(voters, own) || planted(Fault::vote_for_shorter_log));
}

bool Candidacy::has_waited_enough() const {
    if (startup_ns) return now_ns >= *startup_ns + ctx.startup_canvass_timeout_ns;
    // A leader that is known to have gone is not waited for, even if another member is down too.
    const bool has_leader_gone =
        closed_leader_id != -1 && now_ns >= canvass_begin_ns + 2 * ctx.election_status_interval_ns;
    return has_leader_gone || memory.is_leader_overdue(now_ns);
}

/// A diverged member waits while another can win. If only it has the whole log, it leads until
/// another has caught up (CON-21.2).
bool Candidacy::defers_to_sound_member() const {
    const auto deadline_ns =
        canvass_begin_ns + ctx.startup_canvass_timeout_ns + ctx.leader_heartbeat_timeout_ns;
    if (!condition_of(own.id).has(rules::flaw::kDiverged) || ctx.appointed_leader_id != -1 ||
        now_ns >= deadline_ns)
        return false;
    return std::ranges::any_of(voters, [&](const ClusterMember& other) {
        const bool is_canvassing = other.log_position != kNullPosition && !other.abstains &&
                                   other.is_active(now_ns, ctx.leader_heartbeat_timeout_ns);
        return is_canvassing && !condition_of(other.id).has(rules::flaw::kDiverged) &&
               will_vote_for(own, other);
    });
}

bool Candidacy::is_first_choice() const {
    if (memory.successor_id(now_ns) == own.id) return true;
    return std::ranges::none_of(voters, [&](const ClusterMember& other) {
        if (other.id == own.id || other.log_position == kNullPosition || other.abstains)
            return false;
        const int compared = compare_log(other.leadership_term_id, other.log_position,
                                         own.leadership_term_id, own.log_position);
        return compared > 0 ||
               (compared == 0 && std::pair(condition_of(other.id).rank(), other.id) <
                                     std::pair(condition_of(own.id).rank(), own.id));
    });
}

}  // namespace tern::cluster
