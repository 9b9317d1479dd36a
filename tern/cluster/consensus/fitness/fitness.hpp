#pragma once
// A member's check that it can store, open streams, authenticate and be reached (CON-28). Nothing
// here is durable, and safety depends on none of it.
//
// Thread safety: the module's thread.

#include <optional>

#include "tern/cluster/consensus/fitness/disk_space.hpp"
#include "tern/cluster/consensus/fitness/ingress_probes.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/impairments.hpp"

namespace tern::cluster {

class Fitness {
  public:
    Fitness(const ReplicaState& replica, const MemberStanding& standing)
        : replica_(replica), standing_(standing) {}

    struct Facts {
        std::int64_t snapshot_length = 0;
        std::int64_t failed_snapshots = 0;
        bool lacks_ingress = false;
    };
    /// Repeats the check if that is due. Throws RestartNeeded if a follower must stop recording, or
    /// if the driver has lost its directory.
    void poll(const Facts& facts);
    void close() noexcept { probes_.close(); }

    [[nodiscard]] Impairments impairments() const { return found_; }
    [[nodiscard]] const DiskSpace& space() const { return space_; }
    const DiskSpace& measure_space() noexcept;

    void on_disk_stall();
    void on_connect_request() { connect_ns_ = replica_.now_ns(); }

    /// Whether a client has recently asked this member for a session.
    [[nodiscard]] bool has_callers() const;
    /// Whether the other members should probe this member's ingress port.
    [[nodiscard]] bool wants_probe() const { return wants_probe_; }
    [[nodiscard]] ProbeResult probe(const ClusterMember& member) {
        return probes_.probe(*replica_.aeron, member, replica_.now_ns());
    }

  private:
    [[nodiscard]] bool has_certificate_expired();
    [[nodiscard]] bool has_wrong_clock() const;
    void check_driver_directory();
    void check_reachability();
    void publish(Impairments found);

    const ReplicaState& replica_;
    const MemberStanding& standing_;
    IngressProbes probes_{replica_.ctx};
    DiskSpace space_{.threshold = replica_.ctx.low_storage_threshold};
    Impairments found_ = 0;
    std::int64_t next_check_ns_ = INT64_MIN;
    std::int64_t next_directory_check_ns_ = INT64_MIN;
    std::int64_t checked_position_ = 0;
    std::int64_t roomy_position_ = 0;  // the commit position when the disk was last not exhausted
    std::int64_t slow_disk_until_ns_ = INT64_MIN;
    std::optional<std::int32_t> expiry_counter_id_;
    std::int64_t connect_ns_ = INT64_MIN;
    std::int64_t subscribed_ns_ = 0;  // when it last did not lack its ingress subscription
    std::int64_t undoubted_ns_ = 0;   // when nothing last suggested that clients miss this leader
    bool wants_probe_ = false;
    bool is_unreachable_ = false;
};

}  // namespace tern::cluster
