#pragma once
// The end of the whole cluster by SHUTDOWN or ABORT, as one member takes part in it (CON-14).
//
// The leader sends the final position to the others, and stops its services at that position.
// It exits when every other member has acknowledged or has been silent for
// ctx.termination_timeout_ns; its error log then names the missing ones, each with
// kNotAcknowledged. A follower stops its services when it has applied the log up to the final
// position, acknowledges, and exits. Exiting is an expected AgentTermination out of work().
//
// An election cancels the termination until it is irrevocable. After that, no election starts.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <map>
#include <string_view>

#include "tern/cluster/consensus/module_core.hpp"

namespace tern::cluster {

inline constexpr std::string_view kNotAcknowledged = " has not acknowledged the end of the cluster";

class TerminationDuty {
  public:
    explicit TerminationDuty(ModuleCore& core) : core_(core) {}

    /// Leader: at the present end of the log.
    void begin();
    void on_ack(const wire::cluster::TerminationAck& ack);
    /// Leader: the member asks for votes in a later term.
    void on_vote_request(std::int32_t member_id) { vote_request_ns_[member_id] = core_.now_ns(); }
    /// Follower.
    void on_position(const wire::cluster::TerminationPosition& message);
    /// Follower: the log was applied up to there.
    [[nodiscard]] bool is_reached() const;
    /// The final position is committed, and this member needs nobody else to reach it.
    [[nodiscard]] bool is_irrevocable() const;
    /// In state TERMINATING.
    int work();

  private:
    int tell_others();
    [[nodiscard]] bool have_others_ended();
    [[nodiscard]] bool is_awaited(const ClusterMember& member) const;
    void check_services_gone();
    void tell_of_missing_members();
    [[noreturn]] void leave();

    ModuleCore& core_;
    std::int64_t told_ns_ = 0;
    std::uint64_t members_position_sum_ = 0;  // changes whenever a lagging member makes progress
    std::int64_t progress_ns_ = 0;
    std::map<std::int32_t, std::int64_t> vote_request_ns_;  // the latest, by member id
};

}  // namespace tern::cluster
