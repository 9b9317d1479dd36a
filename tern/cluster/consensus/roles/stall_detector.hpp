#pragma once
// Decides when a leader should step down because its log does not reach a quorum, although
// heartbeats do: a link drops large datagrams, or the leader's own archive has stalled (CON-3.6).
//
// Stepping down helps only if the other members can form a quorum by themselves. A stall therefore
// counts only while enough of them are in contact and ready to take more of the log.
// A member that is silent may still reach the others, so it counts too, but after a longer time.
// So does one that abstains: it says that it has recovered only when the leader's query reaches it.
//
// Pure: time is passed in. Thread safety: none.

#include <cstdint>
#include <optional>
#include <span>

#include "tern/cluster/cluster_member.hpp"

namespace tern::cluster {

class StallDetector {
  public:
    struct Sample {
        std::int64_t now_ns;
        std::int64_t quorum_position;  ///< recorded by a quorum and by the leader
        std::int64_t log_position;     ///< the end of the leader's log
    };

    StallDetector(std::int32_t leader_id, std::int64_t heartbeat_timeout_ns,
                  std::int64_t stall_timeout_ns)
        : leader_id_(leader_id),
          heartbeat_timeout_ns_(heartbeat_timeout_ns),
          stall_timeout_ns_(stall_timeout_ns) {}

    /// Returns true once the quorum position has been stalled for the stall timeout.
    [[nodiscard]] bool is_stalled(const Sample& sample, std::span<const ClusterMember> members);

  private:
    static constexpr std::int64_t kExtraTimeoutsInDoubt = 4;

    std::int32_t leader_id_;
    std::int64_t heartbeat_timeout_ns_;
    std::int64_t stall_timeout_ns_;
    std::int64_t quorum_position_ = 0;
    std::optional<std::int64_t> stalled_since_ns_;
    std::optional<std::int64_t> doubtful_since_ns_;  // also counting silent and abstaining members
};

}  // namespace tern::cluster
