#pragma once
// The election: from a log that stopped somewhere to a member that leads or follows a new term
// (CON-6). One object from its beginning until is_closed(); on any error it begins again at INIT.
//
//     init -> canvass -> nominate -> candidate_ballot -> leader_log_replication -> leader_replay
//                                                     -> leader_init -> leader_ready -> closed
//     canvass -> follower_ballot -> (as from canvass)
//     canvass -> follower_log_replication -> canvass      once for each term that is missing
//     canvass -> follower_replay -> follower_catchup_... -> follower_ready -> closed
//     canvass -> follower_replay -> follower_log_...     -> follower_ready -> closed
//
// A member that is alone goes from init to leader_log_replication. The candidate term is durable
// before anything is done or said in its name.
//
// Where upstream's rules can lose what was acknowledged these are others, which its members can
// live with: what counts for the commit (CON-4.3), when the row of a term is written
// (CON-6.10, 6.13), and whom a member does not follow any more (CON-6.15).
//
// do_work() is one step; nothing waits. It throws what the module decides upon: see on_error().
// Files: election.cpp has what all go through, election_ballots.cpp, election_leader.cpp and
// election_follower.cpp the states that they are named after. Thread safety: the module's thread.

#include <cstdint>
#include <memory>
#include <optional>

#include "tern/cluster/consensus/catchup_replays.hpp"
#include "tern/cluster/consensus/follower.hpp"
#include "tern/cluster/consensus/ingress.hpp"
#include "tern/cluster/consensus/log_replay.hpp"
#include "tern/cluster/consensus/log_replication.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/recovery_plan_query.hpp"
#include "tern/cluster/consensus/stall_detector.hpp"

namespace tern::cluster {

class Election {
  public:
    /// What outlives elections, and is used by them.
    struct Parts {
        Ingress& ingress;
        LogReader& reader;
        Follower& follower;
        CatchupReplays& catchups;
    };
    /// `plan`: of recovery for the first election of this life, where nothing has to be undone;
    /// empty for later ones, which find out.
    Election(ModuleCore& core, Parts parts, std::optional<RecoveryPlan> plan,
             std::int32_t closed_leader_id);
    ~Election();
    Election(const Election&) = delete;
    Election& operator=(const Election&) = delete;

    int do_work();
    void on_error(const std::exception& error);
    [[nodiscard]] bool is_closed() const noexcept { return state_ == ElectionState::closed; }
    [[nodiscard]] ElectionState state() const noexcept { return state_; }

    // From other members, which are known.
    void on_canvass_position(ClusterMember& member, const wire::cluster::CanvassPosition& message);
    void on_request_vote(const ClusterMember& candidate, const wire::cluster::RequestVote& request);
    void on_vote(const wire::cluster::Vote& vote);
    void on_new_leadership_term(ClusterMember& leader,
                                const wire::cluster::NewLeadershipTerm& message);
    void on_commit_position(const wire::cluster::CommitPosition& message);
    void on_recording_signal(const archive::RecordingSignal& signal);
    /// Nullopt unless it waits for a part of the log.
    [[nodiscard]] std::optional<LogProgress> progress() const;

  private:
    /// Within INIT of an election that has something to undo (CON-6.5).
    enum class InitStep : std::uint8_t {
        withdraw,
        await_recording_stopped,
        await_plan,
        await_counter_gone,
        stand,
    };
    int init();
    int withdraw();
    int await_recording_stopped();
    int await_plan();
    int await_counter_gone();
    void stand();

    // Ballots.
    void begin_canvass();
    int canvass();
    int publish_canvass();
    [[nodiscard]] wire::cluster::CanvassPosition canvass_position() const;
    [[nodiscard]] bool may_nominate() const;
    [[nodiscard]] bool is_first_choice() const;
    void begin_nomination(std::int64_t delay_ns);
    int nominate();
    int candidate_ballot();
    int request_votes();
    int follower_ballot();
    void vote(const ClusterMember& candidate, const wire::cluster::RequestVote& request, bool yes);
    std::int64_t propose(std::int64_t term_id);

    // Leader.
    void begin_leading();
    void count_votes();
    [[nodiscard]] std::int64_t end_of_term(std::int64_t term_id) const;
    [[nodiscard]] bool is_leading() const noexcept;
    void begin_leader_log();
    int leader_log_replication();
    int leader_replay();
    int leader_init();
    int leader_ready();
    int announce();
    void answer(const ClusterMember& member, std::int64_t log_term_id);
    [[nodiscard]] wire::cluster::NewLeadershipTerm announcement(std::int64_t log_term_id) const;
    [[nodiscard]] std::int64_t counted_quorum() const;
    [[nodiscard]] bool is_replication_stalled();
    void write_row();
    void complete_as_leader();

    // Follower.
    void begin_following(ClusterMember& leader, const wire::cluster::NewLeadershipTerm& message);
    [[nodiscard]] bool is_leader_silent() const;
    void check_truncation(std::int64_t position) const;
    void begin_truncation(std::int64_t position);
    int truncate();
    void begin_replication(std::int64_t term_id, std::int64_t base, std::int64_t stop_position);
    int follower_log_replication();
    void end_replication();
    int follower_replay();
    int follower_catchup_init();
    int follower_catchup_await();
    int follower_catchup();
    int follower_log_init();
    int follower_log_await();
    int follower_ready();
    void begin_follower_log();
    bool restart_if_log_has_ended();
    bool join_follower_log();
    [[nodiscard]] std::int64_t recorded_position() const;
    int report_append_position();
    void complete_as_follower();

    void complete();
    void restart(const std::string& reason);
    void begin_anew(std::string_view reason);
    void set_state(ElectionState next, std::string_view reason = {});
    void adopt(const RecoveryPlan& plan);
    void on_new_term(const wire::cluster::NewLeadershipTermEvent& event);
    void check_deadline(const char* awaited) const;
    void check_log_channel() const;
    /// Whether `interval_ns` have passed since it was last due in this state.
    bool is_due(std::int64_t interval_ns);

    ModuleCore& core_;
    Parts parts_;
    bool is_node_startup_;
    bool is_canvass_extended_;
    std::int32_t closed_leader_id_;
    bool is_leader_startup_ = false;
    ElectionState state_ = ElectionState::init;
    InitStep init_step_;
    std::int64_t state_entry_ns_ = 0;
    std::int64_t retry_ns_ = 0;  // INIT only withdraws before
    std::int64_t next_due_ns_ = 0;
    std::int64_t nomination_ns_ = 0;
    bool has_lost_ballot_ = false;
    std::int64_t announced_commit_position_ = kNullPosition;

    RecoveryPlan plan_;
    std::int64_t log_position_;  // committed or replayed so far
    std::int64_t append_position_;
    std::int64_t log_leadership_term_id_;  // of recording.log's last row
    std::int64_t leadership_term_id_;      // being led or followed, or the last one that was
    std::int64_t candidate_term_id_;
    std::int64_t initial_log_leadership_term_id_;
    std::int64_t initial_term_base_log_position_;

    std::int64_t request_id_ = -1;
    std::optional<RecoveryPlanQuery> query_;
    std::unique_ptr<LogReplay> replay_;
    bool is_joining_ = false;
    std::optional<StallDetector> stall_;  // while a quorum fetches this leader's log

    // Of a follower: what its leader has said.
    ClusterMember* leader_ = nullptr;
    std::int64_t leader_recording_id_ = -1;
    std::int32_t leader_session_id_ = 0;
    std::int64_t leader_heard_ns_ = 0;
    std::int64_t reported_ns_ = INT64_MIN;  // of the append position; INT64_MIN: it is news
    std::int64_t catchup_join_position_ = kNullPosition;
    std::int64_t truncation_position_ = kNullPosition;  // while the archive cuts the log
    std::int64_t replication_term_id_ = -1;
    std::int64_t replication_base_ = kNullPosition;
    std::int64_t replication_stop_ = kNullPosition;
    std::unique_ptr<LogReplication> replication_;
};

}  // namespace tern::cluster
