#pragma once
// What a member has in common with everybody else who reads the cluster's log: sessions, timers,
// messages and acks of its services, snapshots, and how far the log was applied. How a member comes
// to lead or to follow is not known here: that is ModuleCore, and what works on it.
//
// Who applies the log asks a CommitSource how far he may go.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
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
#include "tern/cluster/consensus/pending_service_message_tracker.hpp"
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
    [[nodiscard]] virtual std::int64_t committed_position() const = 0;
};

/// A shutdown or abort under way (CON-14).
struct Termination {
    std::int64_t position = kNullPosition;
    std::int64_t deadline_ns = 0;  ///< for the other members
    bool are_services_told = false;
    bool are_services_done = false;
    std::vector<std::int64_t> services_gone = {};  ///< ids; they should have acknowledged
    std::int64_t leadership_term_id = -1;          ///< in which it was begun
};

/// The reason for an end.
[[nodiscard]] std::string service_has_gone(std::int64_t service_id);

struct FiredTimer {
    std::int64_t correlation_id;
    std::int64_t deadline;
};

struct ReplicaState {
    ReplicaState(ConsensusModuleContext context, platform::Platform host);

    ConsensusModuleContext ctx;
    platform::Platform platform;
    ModuleErrors errors;
    ModuleEvents events;
    ClusterMembers members;
    std::size_t own_index = 0;
    ModuleFiles files;

    std::shared_ptr<client::Aeron> aeron;  ///< null until connected
    bool owns_aeron = true;
    ModuleCounters counters;
    std::unique_ptr<archive::AsyncArchiveClient> archive;

    ServiceProxy services;
    ServiceAcks acks;
    ServiceJoin join;
    std::vector<PendingServiceMessageTracker> trackers;
    std::unique_ptr<TimerService> timers;
    /// Nothing that services or tools have sent was left when it was last looked.
    bool is_control_drained = false;
    LogPublisher log_publisher;  ///< connected while this node leads
    SessionManager sessions;

    // State. Set through the functions below where there is one.
    ModuleState state = ModuleState::init;
    Role role = Role::follower;
    std::int64_t leadership_term_id = -1;
    std::int32_t leader_member_id = -1;
    std::int64_t commit_position = 0;
    std::int64_t log_recording_id = -1;
    std::int64_t snapshot_count = 0;
    std::vector<std::int64_t> service_client_ids;
    std::optional<Termination> termination;
    /// Position of the cluster action that put the module into SNAPSHOT, and its term.
    std::int64_t snapshot_log_position = kNullPosition;
    std::int64_t snapshot_term_id = -1;
    std::int64_t snapshot_begin_ns = 0;
    /// Until then, a silent member may just be writing its snapshot.
    std::int64_t snapshot_grace_end_ns = INT64_MIN;
    bool is_electing = false;

    // Effects of this leader's appends that are not committed yet (CON-7.10).
    UncommittedQueue<FiredTimer> uncommitted_timers;
    UncommittedQueue<ModuleState> uncommitted_states;  ///< the state before

    [[nodiscard]] ClusterMember& own_member() { return members[own_index]; }
    [[nodiscard]] bool is_single_member() const noexcept { return members.size() == 1; }
    [[nodiscard]] std::int64_t now_ns() const { return platform.clock.nano_time(); }
    /// Cluster time, in ctx.time_unit.
    [[nodiscard]] std::int64_t cluster_time() const;
    [[nodiscard]] ClusterNow now() const;
    /// Where a leadership term begins in the log; -1 when recording.log has no such term.
    [[nodiscard]] std::int64_t base_of_term(std::int64_t term_id) const;
    /// Whether the log may be applied in this state.
    [[nodiscard]] bool may_apply() const noexcept {
        return state == ModuleState::active || state == ModuleState::suspended;
    }

    /// Whether entries may be appended now. In an election, the term's own entry is still to come.
    [[nodiscard]] bool may_append() const noexcept;
    /// Whether the other members may still be writing a snapshot that this member has finished. A
    /// node on one thread sends nothing while that thread waits for its service or its disk.
    [[nodiscard]] bool is_in_snapshot_grace() const;

    void set_state(ModuleState next);
    void set_role(Role next);
    void set_leadership_term_id(std::int64_t term_id);
    void set_control_toggle(ControlToggle toggle);
    /// Raises the commit position, and lets go of what it commits.
    void advance_commit_position(std::int64_t position);
    /// The log was cut back to what is committed: undoes what this leader did beyond (CON-7.10).
    void restore_uncommitted();
    /// Enters SNAPSHOT because of that term's action that ends at `log_position`.
    void begin_snapshot(std::int64_t log_position, std::int64_t term_id);
    void notify(std::string_view notice) const {
        if (ctx.on_notice) ctx.on_notice(notice);
    }
    /// Ends the node at once: services are told, the reason is logged; throws AgentTermination.
    [[noreturn]] void terminate_unexpectedly(const std::string& reason);
};

}  // namespace tern::cluster
