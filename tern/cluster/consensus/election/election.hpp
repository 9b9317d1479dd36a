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
// This class sequences the archive, the log and the services. What a member may promise, count and
// truncate is decided by the classes in rules/.
//
// do_work() is one step; nothing waits. It throws what the module decides upon: see on_error().
// election.cpp has the states that every member goes through; ballots.cpp, leading.cpp and
// following.cpp have the others. Thread safety: the module's thread.

#include <cstdint>
#include <memory>
#include <optional>

#include "tern/cluster/consensus/election/candidacy.hpp"
#include "tern/cluster/consensus/ingress.hpp"
#include "tern/cluster/consensus/lifecycle/termination_duty.hpp"
#include "tern/cluster/consensus/log_replay.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/recovery_plan_query.hpp"
#include "tern/cluster/consensus/replication/catchup_replays.hpp"
#include "tern/cluster/consensus/replication/log_replication.hpp"
#include "tern/cluster/consensus/roles/follower.hpp"
#include "tern/cluster/consensus/roles/stall_detector.hpp"
#include "tern/cluster/consensus/rules/announcement.hpp"
#include "tern/cluster/consensus/rules/ballot.hpp"

namespace tern::cluster {

class Election {
  public:
    /// What outlives elections, and is used by them.
    struct Parts {
        Ingress& ingress;
        LogReader& reader;
        std::optional<Follower>& follower;  ///< The election creates and destroys it.
        CatchupReplays& catchups;
        TerminationDuty& termination;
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
    /// This member has adopted another member's configuration.
    void on_configuration();
    void on_recording_signal(const archive::RecordingSignal& signal);
    /// Where this member's log ends; empty while that is being determined or changed.
    [[nodiscard]] std::optional<rules::LogEnd> known_log_end() const {
        const bool is_known = (state_ != ElectionState::init || has_withdrawn()) && !truncation_;
        return is_known ? std::optional(log_) : std::nullopt;
    }
    /// It uses the log no longer and not yet, so its owner may make it wait here.
    [[nodiscard]] bool has_withdrawn() const {
        return state_ == ElectionState::init && init_step_ == InitStep::stand;
    }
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
    [[nodiscard]] Candidacy candidacy() const;
    void begin_nomination(std::int64_t delay_ns);
    int nominate();
    int candidate_ballot();
    int request_votes();
    int follower_ballot();
    void vote(const ClusterMember& candidate, const wire::cluster::RequestVote& request, bool yes);
    void persist(rules::Term term);
    [[nodiscard]] auto persister() {
        return [this](rules::Term term) { persist(term); };
    }

    // Leader.
    void begin_leading();
    void claim_configuration();
    void count_votes();
    [[nodiscard]] rules::Position match_limit(rules::Term log_term) const;
    [[nodiscard]] bool is_leading() const noexcept;
    void begin_leader_log();
    int leader_log_replication();
    int leader_replay();
    int leader_init();
    int leader_ready();
    int announce();
    void answer(const ClusterMember& member, rules::Term log_term);
    [[nodiscard]] wire::cluster::NewLeadershipTerm announcement(rules::Term log_term) const;
    [[nodiscard]] rules::Position counted_quorum() const;
    [[nodiscard]] bool must_store_term_first() const;
    [[nodiscard]] bool is_term_on_quorum() const;
    [[nodiscard]] rules::Position commit_position_to_announce() const;
    [[nodiscard]] bool is_replication_stalled();
    bool restart_if_outvoted();
    void store_term(rules::Position base);
    void complete_as_leader();

    // Follower.
    void begin_following(ClusterMember& leader, const wire::cluster::NewLeadershipTerm& message);
    [[nodiscard]] bool is_leader_silent() const;
    void check_leader_gone();
    [[nodiscard]] bool does_leader_replay_first() const;
    /// How far this member has to get, as far as it knows.
    [[nodiscard]] rules::Position leader_position() const;
    void check_log_can_continue();
    void check_truncation(rules::Position position) const;
    void begin_truncation(rules::Position position);
    int truncate();
    int follower_log_replication();
    void end_replication();
    int follower_replay();
    int follower_catchup_init();
    int follower_catchup_await();
    int follower_catchup();
    int follower_log_init();
    int follower_log_await();
    int follower_ready();
    bool restart_if_log_has_ended();
    bool join_follower_log();
    [[nodiscard]] rules::Position recorded_position() const;
    int report_append_position();

    /// The term that this member leads or follows, or the last one that it did.
    [[nodiscard]] rules::Term term() const { return core_.terms.term(); }
    [[nodiscard]] std::size_t index_of(const ClusterMember& member) const {
        return static_cast<std::size_t>(&member - core_.members().data());
    }

    /// Adds the term to recording.log, together with any that are missing before it.
    void record_term(const rules::TermSpan& span, std::int64_t timestamp);
    /// Makes the archive record the log that this member leads or follows.
    void begin_recording(const std::string& channel, std::int32_t session_id,
                         archive::SourceLocation source);
    /// Makes the services read it, in this member's role.
    void begin_join(const std::string& channel, std::int32_t session_id, bool is_startup);
    void update_own_position(rules::Term term);
    void complete();
    void restart(const std::string& reason);
    void begin_anew(std::string_view reason);
    void set_state(ElectionState next, std::string_view reason = {});
    void adopt(const RecoveryPlan& plan);
    void on_new_term(const wire::cluster::NewLeadershipTermEvent& event);
    void check_deadline(const char* awaited) const;
    void check_join();
    [[nodiscard]] bool has_log_to_join_ended() const;
    void check_log_channel() const;
    /// Whether `interval_ns` have passed since it was last due in this state.
    bool is_due(std::int64_t interval_ns);

    ModuleCore& core_;
    Parts parts_;
    bool is_node_startup_;
    bool is_canvass_extended_;
    std::int32_t closed_leader_id_;
    ElectionState state_ = ElectionState::init;
    InitStep init_step_;
    std::int64_t begin_ns_ = core_.now_ns();
    std::int64_t state_entry_ns_ = 0;
    std::int64_t retry_ns_ = 0;  // INIT only withdraws before
    std::int64_t next_due_ns_ = 0;
    std::int64_t nomination_ns_ = 0;
    bool has_lost_ballot_ = false;
    std::optional<rules::Position> outvoted_at_;  // the quorum's position when it last stepped down

    RecoveryPlan plan_;
    rules::Position applied_;  // committed or replayed so far
    rules::LogEnd log_;
    rules::Term initial_term_;  // the term of the log's end when the election began
    rules::Position initial_term_base_;
    rules::Term stored_term_{-1};  // the last term that store_term() has made durable

    std::int64_t request_id_ = -1;
    std::optional<RecoveryPlanQuery> query_;
    std::unique_ptr<LogReplay> replay_;
    bool is_joining_ = false;
    std::optional<std::int64_t> join_deadline_ns_;  // set once the log to join has ended
    /// When the append position was last reported. INT64_MIN means that a report is due now.
    std::int64_t reported_ns_ = INT64_MIN;
    std::optional<rules::Position> truncation_;  // while the archive truncates the log there

    // Each of these exists only while this member has that role.
    struct Leading {
        StallDetector stall;  // while a quorum fetches this leader's log
        std::optional<rules::Position> announced_commit_position{};
        bool has_seen_later_term = false;  // in a request for votes
    };
    struct Following {
        ClusterMember leader;
        std::int64_t recording_id;
        std::int32_t session_id;
        bool is_startup;
        std::int64_t heard_ns;
        std::int64_t canvassed_ns;       // when another voter last looked for a leader
        std::int64_t unreachable_count;  // earlier reports that the leader's port was closed
        std::optional<rules::Position>
            catchup_join_position;  // empty if the log reaches the leader's position
        rules::FollowStep step;
        std::unique_ptr<LogReplication> replication{};
        std::optional<rules::Position> last_catchup_target{};
    };
    std::optional<Ballot> ballot_;
    std::optional<Leading> leading_;
    std::optional<Following> following_;
};

}  // namespace tern::cluster
