#pragma once
// The part of a member that applies the log: its sessions, timers and services, and how far they
// have got. How a member comes to lead or to follow is not known here; ModuleCore adds that.
//
// The member's own state is private. It changes only through operations that name an event, and
// assert what must hold at it. The public components guard their own state in the same way.
//
// Most parts of the module hold a const reference, and are given the components that they change.
// scripts/lint.py lists the few that may change the rest.
//
// Thread safety: the module's thread.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/log_publisher.hpp"
#include "tern/cluster/consensus/module_io.hpp"
#include "tern/cluster/consensus/outcomes/change_log.hpp"
#include "tern/cluster/consensus/outcomes/outcome_reports.hpp"
#include "tern/cluster/consensus/peers/term_history.hpp"
#include "tern/cluster/consensus/pending_service_message_tracker.hpp"
#include "tern/cluster/consensus/roles/version_state.hpp"
#include "tern/cluster/consensus/rules/types.hpp"
#include "tern/cluster/consensus/service_acks.hpp"
#include "tern/cluster/consensus/service_join.hpp"
#include "tern/cluster/consensus/session_manager.hpp"
#include "tern/cluster/consensus/snapshot_record.hpp"
#include "tern/cluster/consensus/timer_service.hpp"
#include "tern/cluster/consensus/uncommitted_queue.hpp"

namespace tern::cluster {

/// Says how far the log is committed: a leader counts its members, a follower has its leader's
/// word, and of a replay it is known before it begins.
class CommitSource {
  public:
    virtual ~CommitSource() = default;
    [[nodiscard]] virtual rules::Position committed_position() const = 0;
};

/// The reason for an end.
[[nodiscard]] std::string service_has_gone(std::int64_t service_id);

struct FiredTimer {
    std::int64_t correlation_id;
    std::int64_t deadline;
};

/// The log entry that has asked for the snapshot in progress.
struct SnapshotAction {
    rules::Term term;
    rules::Position position;  ///< where the entry ends
    std::int64_t begin_ns = 0;
    bool is_delegated = false;  ///< The leader does not take this snapshot.
};

class ReplicaState {
  public:
    explicit ReplicaState(ModuleIo& io);

    // These refer to the ModuleIo.
    const ConsensusModuleContext& ctx;
    const platform::Platform platform;
    ModuleErrors& errors;
    const ModuleEvents& events;
    ModuleFiles& files;
    const std::shared_ptr<client::Aeron>& aeron;
    const ModuleCounters& counters;
    ToggleCounter& toggle;
    const std::unique_ptr<archive::AsyncArchiveClient>& archive;
    ServiceProxy& services;
    const std::unique_ptr<MemberLinks>& links;

    TermHistory history{platform.storage, files.directory()};
    ServiceAcks acks{ctx.service_count};
    ServiceJoin join{services, acks};
    std::vector<PendingServiceMessageTracker> trackers;
    const std::unique_ptr<TimerService> timers;
    LogPublisher log_publisher;  ///< connected while this node leads
    SessionManager sessions;
    VersionState versions{ctx.app_version, ctx.service_count};
    OutcomeReports reports{ctx.service_count};
    ChangeLog changes;
    SnapshotRecord snapshots{ctx.is_snapshot_on_follower};

    [[nodiscard]] std::int64_t now_ns() const { return platform.clock.nano_time(); }
    /// Cluster time, in ctx.time_unit.
    [[nodiscard]] std::int64_t cluster_time() const;
    [[nodiscard]] ClusterNow now() const;
    void notify(std::string_view notice) const {
        if (ctx.on_notice) ctx.on_notice(notice);
    }

    // --- members

    /// The voters come first.
    [[nodiscard]] const ClusterMembers& members() const { return members_; }
    /// The same members, for recording what they report. Their progress guards itself.
    [[nodiscard]] std::span<ClusterMember> reporting_members() { return members_; }
    [[nodiscard]] std::size_t own_index() const { return own_index_; }
    [[nodiscard]] const ClusterMember& own_member() const { return members_[own_index_]; }
    [[nodiscard]] bool is_learner() const { return own_member().is_learner; }
    [[nodiscard]] std::span<const ClusterMember> voters() const {
        return {members_.begin(), std::ranges::find(members_, true, &ClusterMember::is_learner)};
    }
    /// It is alone, and holds no ballots. At level 1, even a lone member works like one of many.
    [[nodiscard]] bool is_single_member() const noexcept { return !files.has_peers(); }
    /// The list includes this member. What the others have reported is kept.
    void replace_members(ClusterMembers next);

    // --- life cycle

    [[nodiscard]] ModuleState state() const noexcept { return state_; }
    /// Whether the log may be applied in this state.
    [[nodiscard]] bool may_apply() const noexcept {
        return state_ == ModuleState::active || state_ == ModuleState::suspended;
    }
    /// The counters exist from now on.
    void on_connected();
    /// Recovery has loaded the snapshot that ends at this position.
    void on_snapshot_loaded(rules::Term term, rules::Position position);
    /// Recovery is over, and the first election has begun.
    void activate();
    void suspend();
    void resume();
    void begin_snapshot(rules::Term term, rules::Position position, bool is_delegated = false);
    [[nodiscard]] const SnapshotAction& snapshot_action() const noexcept {
        return snapshot_action_;
    }
    /// The other members get until `end_ns` to finish the snapshot that this member has finished.
    void grant_snapshot_grace(std::int64_t end_ns);
    /// A node on one thread sends nothing while that thread waits for its service or its disk.
    [[nodiscard]] bool is_in_snapshot_grace() const;
    void end_snapshot();
    /// The position of the latest snapshot in recording.log, or kNullPosition.
    [[nodiscard]] std::int64_t latest_snapshot_position() const;
    /// It applies nothing any more, and waits for its services and its peers.
    void begin_termination();
    void close();
    /// Asks the services to stop, and throws an AgentTermination with this reason.
    [[noreturn]] void terminate_unexpectedly(const std::string& reason, bool is_curable = false);

    // --- role, which changes only during an election

    [[nodiscard]] Role role() const noexcept { return role_; }
    /// The current leader, or the last one; -1 before the first.
    [[nodiscard]] std::int32_t leader_id() const noexcept { return leader_id_; }
    [[nodiscard]] bool is_electing() const noexcept { return is_electing_; }
    void begin_election();
    /// It becomes a follower that has no leader yet.
    void step_down();
    void become_candidate();
    void become_leader();
    void follow(std::int32_t leader_id);
    void end_election();

    // --- log

    /// The term of the log entries that this member is applying or appending.
    [[nodiscard]] rules::Term term() const noexcept { return term_; }
    /// The first entry of a term has been read from the log, or appended to it.
    void on_term_event(const wire::cluster::NewLeadershipTermEvent& event);
    /// Where a term begins in the log; empty if recording.log does not have it.
    [[nodiscard]] std::optional<rules::Position> base_of(rules::Term term) const;
    /// The same for a term that this member has joined, as the log's entries carry it.
    [[nodiscard]] std::int64_t term_base_position() const;
    /// It is -1 while this member has no log.
    [[nodiscard]] std::int64_t log_recording_id() const noexcept { return log_recording_id_; }
    void use_log_recording(std::int64_t id);
    /// A copy of another member's snapshot has replaced this member's data.
    void forget_log_recording();

    /// How far the services may read. On a follower, this is also how far the module has read.
    [[nodiscard]] rules::Position commit_position() const noexcept { return commit_position_; }
    /// Raises the commit position, and lets go of what it commits.
    void advance_commit_position(rules::Position position);
    /// Leader: a follower may take the log for committed up to here, if it has recorded that much.
    [[nodiscard]] rules::Position early_commit_position() const noexcept {
        return early_commit_position_;
    }
    /// Leader: no member has applied the log beyond this position.
    [[nodiscard]] rules::Position applied_limit() const noexcept {
        return std::max(commit_position_, early_commit_position_);
    }

    /// Whether entries may be appended now. In an election, the term's own entry is still to come.
    [[nodiscard]] bool may_append() const noexcept;
    /// A leader has appended an entry whose effect it must undo if the entry is lost (CON-7.10).
    void on_timer_appended(rules::Position end, FiredTimer timer);
    void on_action_appended(rules::Position end);
    /// Undoes the effects of what this member has appended beyond the commit position.
    void restore_uncommitted();

    /// Whether the last poll of the control stream found nothing from services or tools.
    [[nodiscard]] bool is_control_drained() const noexcept { return is_control_drained_; }
    void on_control_polled(bool is_drained) noexcept { is_control_drained_ = is_drained; }

  protected:
    void enter_term(rules::Term term);
    void allow_early_commit(rules::Position position);

  private:
    void enter_state(ModuleState next);
    void take_role(Role next);

    ClusterMembers members_ = parse_cluster_members(ctx.cluster_members);
    std::size_t own_index_ = find_own_member(members_, ctx.member_id, ctx.member_endpoints);
    ModuleState state_ = ModuleState::init;
    Role role_ = Role::follower;
    std::int32_t leader_id_ = -1;
    bool is_electing_ = false;
    bool is_control_drained_ = false;
    rules::Term term_{-1};
    rules::Position commit_position_;
    rules::Position early_commit_position_;
    std::int64_t log_recording_id_ = -1;
    SnapshotAction snapshot_action_;
    std::int64_t snapshot_grace_end_ns_ = INT64_MIN;
    // These outlive the leadership, because the next election undoes them.
    UncommittedQueue<FiredTimer> uncommitted_timers_;
    UncommittedQueue<ModuleState> uncommitted_states_;  // the state before each action
};

}  // namespace tern::cluster
