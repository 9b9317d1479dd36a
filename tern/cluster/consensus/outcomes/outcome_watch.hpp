// Every member's part in comparing outcomes (ONC-11). It sends the member's votes to the leader,
// and decides what follows from a difference: a repair or a stop.
//
// Thread safety: the module's thread.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/outcomes/confirmations.hpp"
#include "tern/cluster/consensus/peers/member_links.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/replica_state.hpp"

namespace tern::cluster {

class OutcomeWatch {
  public:
    OutcomeWatch(const ReplicaState& replica, MemberStanding& standing,
                 const Confirmations& confirmations, const std::unique_ptr<MemberLinks>& links)
        : replica_(replica), standing_(standing), confirmations_(confirmations), links_(links) {}

    /// Call it once, when the services have loaded their snapshot.
    void on_started(std::int64_t log_end) noexcept { log_end_at_start_ = log_end; }
    /// Makes the next poll() look at the time and at the peers.
    void tick() noexcept { seen_revision_ = -1; }
    /// Throws a fatal Error if the member has diverged and has nobody to copy from.
    int poll();

  private:
    void review();
    [[nodiscard]] bool is_fresh(const Peer& peer) const;
    void stop_if_alone(const OutcomeLedger::Findings& findings) const;
    [[nodiscard]] bool is_confirmation_overdue();
    void announce(OutcomeCondition condition);
    int send_vote();

    const ReplicaState& replica_;
    MemberStanding& standing_;
    const Confirmations& confirmations_;
    const std::unique_ptr<MemberLinks>& links_;
    std::int64_t log_end_at_start_ = 0;
    std::int64_t seen_revision_ = -1;
    std::int64_t confirmed_ = 0;
    std::int64_t confirmed_ns_ = 0;  // when it last held no responses, or released some
    unsigned announced_ = 0;         // a bit for each OutcomeCondition
    bool has_announced_limits_ = false;
    std::vector<std::byte> sent_;
    std::vector<std::byte> vote_;
    rules::Term sent_term_{-1};
    std::int64_t repeat_ns_ = 0;
};

}  // namespace tern::cluster
