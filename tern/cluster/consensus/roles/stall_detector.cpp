#include "tern/cluster/consensus/roles/stall_detector.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

bool StallDetector::is_stalled(const Sample& sample, std::span<const ClusterMember> members) {
    // The position falls while a member is silent. Its return to where it was is no progress.
    const bool has_advanced = sample.quorum_position > quorum_position_;
    quorum_position_ = std::max(quorum_position_, sample.quorum_position);
    if (has_advanced || sample.quorum_position >= sample.log_position ||
        !can_others_serve(sample.now_ns, members)) {
        stalled_since_ns_.reset();
        return false;
    }
    if (!stalled_since_ns_) stalled_since_ns_ = sample.now_ns;
    return sample.now_ns - *stalled_since_ns_ >= stall_timeout_ns_ &&
           !planted(Fault::stalled_leader_stays);
}

/// Half the heartbeat timeout separates a stall from a partition, which has its own rule.
bool StallDetector::can_others_serve(std::int64_t now_ns,
                                     std::span<const ClusterMember> members) const {
    const auto ready = std::ranges::count_if(members, [&](const ClusterMember& member) {
        return member.id != leader_id_ && !member.is_busy && !member.abstains &&
               member.is_active(now_ns, heartbeat_timeout_ns_ / 2);
    });
    return std::cmp_greater_equal(ready, quorum_threshold(members.size()));
}

}  // namespace tern::cluster
