#pragma once
// The part of a member that applies the log: its sessions, timers and services, and how far they
// have got. How a member comes to lead or to follow is not known here; ModuleCore adds that.
//
// The public members are components, which guard their own state. The member's own state is
// private, and the functions that change it assert what must hold.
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

#include "tern/archive/client/async_archive_client.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/cluster/consensus/control_toggle.hpp"
#include "tern/cluster/consensus/log_publisher.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/consensus/module_errors.hpp"
#include "tern/cluster/consensus/module_events.hpp"
#include "tern/cluster/consensus/module_files.hpp"
#include "tern/cluster/consensus/outcomes/change_log.hpp"
#include "tern/cluster/consensus/outcomes/outcome_reports.hpp"
#include "tern/cluster/consensus/peers/term_history.hpp"
#include "tern/cluster/consensus/pending_service_message_tracker.hpp"
#include "tern/cluster/consensus/roles/version_state.hpp"
#include "tern/cluster/consensus/rules/types.hpp"
#include "tern/cluster/consensus/service_acks.hpp"
#include "tern/cluster/consensus/service_join.hpp"
#include "tern/cluster/consensus/service_proxy.hpp"
#include "tern/cluster/consensus/session_manager.hpp"
#include "tern/cluster/consensus/timer_service.hpp"
#include "tern/cluster/consensus/uncommitted_queue.hpp"
#include "tern/platform/platform.hpp"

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
    ReplicaState(ConsensusModuleContext context, platform::Platform host);

    const ConsensusModuleContext ctx;
    platform::Platform platform;
    ModuleErrors errors;
    ModuleEvents events;
    ClusterMembers members;  ///< The voters come first. Only set_members() changes the list.
    ModuleFiles files;
    TermHistory history{platform.storage, files.directory()};

    std::shared_ptr<client::Aeron> aeron;  ///< null until connected
    ModuleCounters counters;
    std::unique_ptr<archive::AsyncArchiveClient> archive;

    ServiceProxy services;
    ServiceAcks acks;
    ServiceJoin join;
    std::vector<PendingServiceMessageTracker> trackers;
    const std::unique_ptr<TimerService> timers;
    LogPublisher log_publisher;  ///< connected while this node leads
    SessionManager sessions;
    VersionState versions{ctx.app_version, ctx.service_count};
    OutcomeReports reports{ctx.service_count};
    ChangeLog changes;

    [[nodiscard]] std::size_t own_index() const { return own_index_; }
    [[nodiscard]] ClusterMember& own_member() { return members[own_index_]; }
    [[nodiscard]] bool is_learner() const { return members[own_index_].is_learner; }
    [[nodiscard]] std::span<const ClusterMember> voters() const {
        return {members.begin(), std::ranges::find(members, true, &ClusterMember::is_learner)};
    }
    /// It is alone, and holds no ballots. At level 1, even a lone member works like one of many.
    [[nodiscard]] bool is_single_member() const noexcept { return !files.has_peers(); }
    /// The first entry of a term has been read from the log, or appended to it.
    void on_term_event(const wire::cluster::NewLeadershipTermEvent& event);
    /// The list includes this member. What the others have reported is kept.
    void set_members(ClusterMembers next);
    [[nodiscard]] std::int64_t now_ns() const { return platform.clock.nano_time(); }
    /// Cluster time, in ctx.time_unit.
    [[nodiscard]] std::int64_t cluster_time() const;
    [[nodiscard]] ClusterNow now() const;

    [[nodiscard]] ModuleState state() const noexcept { return state_; }
    void set_state(ModuleState next);
    /// Whether the log may be applied in this state.
    [[nodiscard]] bool may_apply() const noexcept {
        return state_ == ModuleState::active || state_ == ModuleState::suspended;
    }

    [[nodiscard]] Role role() const noexcept { return role_; }
    /// The current leader, or the last one; -1 before the first.
    [[nodiscard]] std::int32_t leader_id() const noexcept { return leader_id_; }
    [[nodiscard]] bool is_electing() const noexcept { return is_electing_; }
    void set_role(Role next);
    /// This member leads if the id is its own, and follows otherwise.
    void set_leader(std::int32_t id);
    void set_electing(bool is_electing) noexcept { is_electing_ = is_electing; }
    void set_control_toggle(ControlToggle toggle);
    /// Makes a request through the toggle, so that it takes turns with those of tools. Returns
    /// false while another request occupies it.
    bool request_toggle(ControlToggle toggle);
    /// Whether another process has set this value of the toggle. It returns true once for each
    /// change.
    [[nodiscard]] bool is_toggled_by_tool(ControlToggle toggle) {
        return std::exchange(known_toggle_, toggle) != toggle;
    }

    /// The term of the log entries that this member is applying or appending.
    [[nodiscard]] rules::Term term() const noexcept { return term_; }
    void set_term(rules::Term term);
    /// Where a term begins in the log; empty if recording.log does not have it.
    [[nodiscard]] std::optional<rules::Position> base_of(rules::Term term) const;
    /// The same for a term that this member has joined, as the log's entries carry it.
    [[nodiscard]] std::int64_t term_base_position() const;
    [[nodiscard]] std::int64_t log_recording_id() const noexcept { return log_recording_id_; }
    void set_log_recording_id(std::int64_t id) noexcept { log_recording_id_ = id; }

    /// How far the services may read. On a follower, this is also how far the module has read.
    [[nodiscard]] rules::Position commit_position() const noexcept { return commit_position_; }
    /// Raises the commit position, and lets go of what it commits.
    void advance_commit_position(rules::Position position);

    /// Leader: a follower may take the log for committed up to here, if it has recorded that much.
    [[nodiscard]] rules::Position early_commit_position() const noexcept {
        return early_commit_position_;
    }
    void set_early_commit_position(rules::Position position) noexcept {
        early_commit_position_ = position;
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

    /// Enters the state SNAPSHOT.
    void begin_snapshot(rules::Term term, rules::Position position, bool is_delegated = false);
    [[nodiscard]] const SnapshotAction& snapshot_action() const noexcept {
        return snapshot_action_;
    }
    /// Whether a snapshot has been taken, but a store is still writing its checkpoint (STO-5).
    [[nodiscard]] bool awaits_checkpoint() const noexcept { return awaits_checkpoint_; }
    void set_awaits_checkpoint(bool awaits) noexcept { awaits_checkpoint_ = awaits; }
    /// The number of snapshots that this process has added to recording.log.
    [[nodiscard]] std::int64_t snapshot_count() const noexcept { return snapshot_count_; }
    /// The position is empty if the snapshot is a copy of another member's.
    void on_snapshot_listed(std::optional<std::int64_t> taken_position);
    /// The position of the latest snapshot in recording.log, or kNullPosition.
    [[nodiscard]] std::int64_t latest_snapshot_position() const;
    /// Whether the snapshot at this position may be a copy, which says nothing about this member.
    [[nodiscard]] bool may_be_copy(std::int64_t snapshot_position) const;
    /// The end of the latest action that delegates a snapshot, or kNullPosition.
    [[nodiscard]] std::int64_t delegated_position() const noexcept { return delegated_position_; }
    /// Whether that snapshot may be copied only when a quorum agrees on it.
    [[nodiscard]] bool is_delegation_compared() const noexcept { return is_delegation_compared_; }
    void on_delegation(std::int64_t position, bool is_compared) noexcept {
        delegated_position_ = position;
        is_delegation_compared_ = is_compared;
    }
    /// Whether the other members may still be writing a snapshot that this member has finished. A
    /// node on one thread sends nothing while that thread waits for its service or its disk.
    [[nodiscard]] bool is_in_snapshot_grace() const;
    void set_snapshot_grace_end(std::int64_t end_ns) noexcept { snapshot_grace_end_ns_ = end_ns; }

    /// Whether the last poll of the control stream found nothing from services or tools.
    [[nodiscard]] bool is_control_drained() const noexcept { return is_control_drained_; }
    void set_control_drained(bool is_drained) noexcept { is_control_drained_ = is_drained; }

    void notify(std::string_view notice) const {
        if (ctx.on_notice) ctx.on_notice(notice);
    }
    /// Ends the node at once: services are told, the reason is logged; throws AgentTermination.
    [[noreturn]] void terminate_unexpectedly(const std::string& reason, bool is_curable = false);

  private:
    std::size_t own_index_ = find_own_member(members, ctx.member_id, ctx.member_endpoints);
    ModuleState state_ = ModuleState::init;
    Role role_ = Role::follower;
    std::int32_t leader_id_ = -1;
    ControlToggle known_toggle_ = ControlToggle::inactive;
    bool is_electing_ = false;
    bool is_control_drained_ = false;
    bool awaits_checkpoint_ = false;
    rules::Term term_{-1};
    rules::Position commit_position_;
    rules::Position early_commit_position_;
    std::int64_t log_recording_id_ = -1;
    SnapshotAction snapshot_action_;
    std::int64_t snapshot_count_ = 0;
    std::int64_t taken_position_ = kNullPosition;
    std::int64_t delegated_position_ = kNullPosition;
    bool is_delegation_compared_ = false;
    std::int64_t snapshot_grace_end_ns_ = INT64_MIN;
    // These outlive the leadership, because the next election undoes them.
    UncommittedQueue<FiredTimer> uncommitted_timers_;
    UncommittedQueue<ModuleState> uncommitted_states_;  // the state before each action
};

}  // namespace tern::cluster
