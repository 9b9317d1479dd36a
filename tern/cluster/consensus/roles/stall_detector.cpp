#include "tern/cluster/consensus/roles/stall_detector.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

bool StallDetector::is_stalled(const Sample& sample, std::span<const ClusterMember> members) {
    // The position falls while a member is silent. Its return to where it was is no progress.
    const bool has_advanced = sample.quorum_position > quorum_position_;
    quorum_position_ = std::max(quorum_position_, sample.quorum_position);
    const bool is_waiting = !has_advanced && sample.quorum_position < sample.log_position;
    std::size_t ready = 0;
    std::size_t doubtful = 0;
    for (const ClusterMember& member : members) {
        if (member.id == leader_id_) continue;
        // Half the heartbeat timeout separates a stall from a partition, which has its own rule.
        if (!member.is_active(sample.now_ns, heartbeat_timeout_ns_ / 2)) {
            ++doubtful;
        } else if (!member.is_busy) {
            ++(member.abstains ? doubtful : ready);
        }
    }
    const auto has_lasted = [&](std::optional<std::int64_t>& since_ns, bool holds,
                                std::int64_t extra_ns) {
        since_ns =
            is_waiting && holds ? std::optional(since_ns.value_or(sample.now_ns)) : std::nullopt;
        return since_ns && sample.now_ns - *since_ns - extra_ns >= stall_timeout_ns_;
    };
    const std::size_t quorum = quorum_threshold(members.size());
    const bool can_others_serve = has_lasted(stalled_since_ns_, ready >= quorum, 0);
    const bool may_others_serve =
        has_lasted(doubtful_since_ns_, ready + 1 >= quorum && ready + doubtful >= quorum,
                   kExtraTimeoutsInDoubt * heartbeat_timeout_ns_);
    return (can_others_serve || may_others_serve) && !planted(Fault::stalled_leader_stays);
}

}  // namespace tern::cluster
