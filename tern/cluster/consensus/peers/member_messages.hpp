#pragma once
// What other members say, and what is made of it (CON-5): while an election runs most of it is the
// election's; otherwise a leader answers those who look for one and counts what followers report, a
// follower hears its leader, and anybody notices that a later term has begun.
//
// What is malformed or of another schema is told as an event and dropped.
//
// Thread safety: the module's thread.

#include <memory>
#include <optional>

#include "tern/cluster/consensus/election/election.hpp"
#include "tern/cluster/consensus/lifecycle/termination_duty.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/reads/read_rounds.hpp"
#include "tern/cluster/consensus/replication/catchup_replays.hpp"
#include "tern/cluster/consensus/scrub/log_repair.hpp"

namespace tern::cluster {

class MemberMessages {
  public:
    /// `election` and `follower` are empty while the member is not in that role.
    MemberMessages(ModuleCore& core, CatchupReplays& catchups, TerminationDuty& termination,
                   const std::unique_ptr<Election>& election, std::optional<Follower>& follower,
                   ReadRounds& rounds, LogRepair& log_repair)
        : core_(core),
          catchups_(catchups),
          termination_(termination),
          election_(election),
          follower_(follower),
          rounds_(rounds),
          log_repair_(log_repair) {}
    MemberMessages(const MemberMessages&) = delete;
    MemberMessages& operator=(const MemberMessages&) = delete;

    void on_message(ConstBytes message);

  private:
    template <typename Message>
    void decode_and_handle(ConstBytes bytes);
    void handle(const wire::cluster::CanvassPosition& message);
    void handle(const wire::cluster::RequestVote& message, rules::ConfigurationId configuration);
    void handle(const wire::cluster::Vote& message);
    void handle(const wire::cluster::NewLeadershipTerm& message);
    void handle(const wire::cluster::AppendPosition& message, rules::ConfigurationId configuration);
    void handle(const wire::cluster::CommitPosition& message);
    void handle(const wire::cluster::CatchupPosition& message);
    void handle(const wire::cluster::StopCatchup& message);
    void handle(const wire::cluster::TerminationPosition& message);
    void handle(const wire::cluster::TerminationAck& message);
    void handle(const ReadProbe& message, rules::ConfigurationId configuration) {
        core_.on_read_at_follower();
        rounds_.on_probe(message, configuration);
    }
    void handle(const ReadConfirmation& message) { rounds_.on_confirmation(message); }
    void handle(const LogRangeRequest& message) { log_repair_.on_request(message); }
    void handle(const LogRangeReply& message) { log_repair_.on_reply(message); }
    void handle(const OutcomeVote& message) {
        if (message.member_id != core_.ctx.member_id) core_.outcomes.on_vote(message);
    }
    void handle(const MemberMarks& message, rules::ConfigurationId configuration);
    void on_leader_heartbeat(std::int32_t leader_id, rules::Term term, rules::Position committed);
    void join_search(const ClusterMember& searching);

    ModuleCore& core_;
    CatchupReplays& catchups_;
    TerminationDuty& termination_;
    const std::unique_ptr<Election>& election_;
    std::optional<Follower>& follower_;
    ReadRounds& rounds_;
    LogRepair& log_repair_;
};

}  // namespace tern::cluster
