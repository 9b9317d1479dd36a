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
#include <optional>
#include <string_view>
#include <vector>

#include "tern/cluster/consensus/module_core.hpp"

namespace tern::cluster {

inline constexpr std::string_view kNotAcknowledged = " has not acknowledged the end of the cluster";

inline constexpr std::string_view kStrandedText =
    "the cluster has stopped while this member was voting in a later term. It stops too, and will "
    "catch up at its next start";

class TerminationDuty {
  public:
    explicit TerminationDuty(ModuleCore& core) : core_(core) {}

    [[nodiscard]] bool is_pending() const { return pending_.has_value(); }
    [[nodiscard]] bool are_services_told() const { return pending_ && pending_->are_services_told; }
    void cancel() { pending_.reset(); }
    /// A request that arrived during an election may be from a leader that has been replaced.
    void cancel_unless_of(rules::Term term) {
        if (pending_ && pending_->term != term) cancel();
    }

    /// Leader: at the present end of the log.
    void begin();
    /// Leader: the other members' time to acknowledge counts from this moment.
    void start_timeout(std::int64_t now_ns) {
        pending_->deadline_ns = now_ns + core_.ctx.termination_timeout_ns;
    }
    /// Enters the state TERMINATING.
    void stop_work();
    void on_ack(const wire::cluster::TerminationAck& ack);
    /// Leader: the member asks for votes in a later term.
    void on_vote_request(std::int32_t member_id) { vote_request_ns_[member_id] = core_.now_ns(); }
    /// Follower: returns whether the message is from its leader.
    bool on_position(const wire::cluster::TerminationPosition& message);
    /// Ends a member that the terminating leader keeps asking to stop, but that cannot follow it.
    void leave_if_stranded();
    /// Follower: the log was applied up to there.
    [[nodiscard]] bool is_reached() const;
    /// Whether the final position is within the committed log that this member can apply alone.
    [[nodiscard]] bool is_irrevocable(rules::Position reachable) const {
        return pending_ && reachable >= pending_->position;
    }
    /// In state TERMINATING, like the next.
    void on_service_gone(std::int64_t id) { pending_->services_gone.push_back(id); }
    int work();

  private:
    struct Pending {
        rules::Term term;  // in which it was requested
        rules::Position position;
        std::int64_t deadline_ns = 0;  // for the other members
        bool are_services_told = false;
        bool are_services_done = false;
        std::vector<std::int64_t> services_gone{};  // by id; each should have acknowledged
    };

    int tell_others();
    [[nodiscard]] bool have_others_ended();
    [[nodiscard]] bool is_awaited(const ClusterMember& member) const;
    void check_services_gone();
    void tell_of_missing_members();
    [[noreturn]] void leave();

    ModuleCore& core_;
    std::optional<Pending> pending_;
    std::int64_t told_ns_ = 0;
    // The first and the latest of a run of requests that this member could not follow.
    std::int64_t stranded_since_ns_ = 0;
    std::int64_t stranded_until_ns_ = 0;
    std::uint64_t members_position_sum_ = 0;  // changes whenever a lagging member makes progress
    std::int64_t progress_ns_ = 0;
    std::map<std::int32_t, std::int64_t> vote_request_ns_;  // the latest, by member id
};

}  // namespace tern::cluster
