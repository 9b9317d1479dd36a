#pragma once
// What a leader in office does (CON-3.5, CON-3.6): appends what clients, timers and services bring,
// commits what a quorum has recorded, looks after sessions, and does what operators ask for by the
// control toggle. An object lives for one leadership term.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/ingress.hpp"
#include "tern/cluster/consensus/lifecycle/termination_duty.hpp"
#include "tern/cluster/consensus/membership/membership_changes.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/retention/automatic_snapshots.hpp"
#include "tern/cluster/consensus/retention/eraser.hpp"
#include "tern/cluster/consensus/roles/leadership_transfer.hpp"
#include "tern/cluster/consensus/roles/own_entries.hpp"
#include "tern/cluster/consensus/roles/stall_detector.hpp"
#include "tern/cluster/consensus/roles/version_raise.hpp"
#include "tern/cluster/control/dispatcher.hpp"

namespace tern::cluster {

class Leader final : private LeaderControls {
  public:
    Leader(ModuleCore& core, Ingress& ingress, TerminationDuty& termination,
           const SnapshotFetch& fetch)
        : core_(core),
          ingress_(ingress),
          termination_(termination),
          stall_(core.ctx.member_id, core.ctx.leader_heartbeat_timeout_ns,
                 core.ctx.leader_heartbeat_timeout_ns),
          snapshots_(core, core.standing, core.conditions, core.fitness.space(), fetch,
                     core.log_publisher, core.snapshots) {
        core_.outcomes.begin_term();
    }

    int work();
    int slow_tick(const ClusterNow& now);
    /// The member is about to stop. It takes no more commands, and returns true when the log has a
    /// verdict on all outcomes, or when that has taken too long.
    [[nodiscard]] bool prepare_to_stop();
    /// The member that this leader is about to hand over to, or -1.
    [[nodiscard]] std::int32_t successor_id() const { return transfer_.announced_id(); }
    /// Commands wait or are refused, because too few disks have space.
    [[nodiscard]] bool lacks_space() const { return full_since_ns_.has_value(); }
    [[nodiscard]] ControlDispatcher& dispatcher() { return dispatcher_; }

  private:
    [[nodiscard]] LeaderFacts facts() const override;
    bool set_toggle(ControlToggle toggle) override { return core_.toggle.request(toggle); }
    ChangeAnswer change_membership(const ControlRequest& request) override;
    ChangeAnswer transfer(std::int32_t member_id) override {
        return transfer_.on_request(member_id);
    }
    ChangeAnswer raise_version(const ControlRequest& request) override {
        return raise_.on_request(request);
    }
    ChangeAnswer set_limit(const ControlRequest& request) override;
    ChangeAnswer revoke(const std::string& name) override { return core_.revocations.revoke(name); }
    ChangeAnswer erase(std::int64_t request_id) override { return eraser_.on_request(request_id); }
    ChangeAnswer forget_backup(const std::string& name) override {
        return core_.retention.forget(name);
    }
    void log(const std::string& line) override { core_.notify(line); }

    [[nodiscard]] bool may_log_outcomes() const;
    [[nodiscard]] bool settle_outcomes();
    [[nodiscard]] bool are_changes_committed() const;
    /// Whether commands wait until the service's changes have caught up.
    [[nodiscard]] bool awaits_service() const;
    int append();
    int append_own_entries();
    [[nodiscard]] bool awaits_own_write() const;
    void await_next_timer(std::int64_t timestamp) const;
    [[nodiscard]] bool is_log_lost() const;
    int on_log_lost();
    std::optional<std::int64_t> append_service_message(std::int64_t message_id, ConstBytes payload,
                                                       std::int64_t timestamp);
    void check_quorum(std::int64_t now_ns);
    [[nodiscard]] bool has_fitter_quorum(std::int64_t now_ns, const auto& is_ahead) const;
    [[nodiscard]] bool is_recording_stalled(std::int64_t now_ns);
    [[nodiscard]] bool is_snapshot_stalled(std::int64_t now_ns);
    void check_disk(std::int64_t now_ns);
    void check_space(std::int64_t now_ns);
    int check_control_toggle();
    bool append_action(wire::cluster::ClusterAction action, std::int32_t flags);

    ModuleCore& core_;
    Ingress& ingress_;
    TerminationDuty& termination_;
    StallDetector stall_;
    AutomaticSnapshots snapshots_;
    Eraser eraser_{core_, core_.standing, core_.outcomes, core_.retention, core_.log_publisher};
    ControlDispatcher dispatcher_{*this};
    LeadershipTransfer transfer_{core_, dispatcher_};
    VersionRaise raise_{core_, transfer_, dispatcher_, core_.versions, core_.outcomes};
    MembershipChanges changes_{core_};
    OwnEntries own_entries_;     // only if a service has events
    bool is_aborting_ = false;   // no commands are appended while the log is being committed
    bool is_draining_ = false;   // A snapshot waits until every entry has its changes.
    bool has_appended_ = false;  // or tried to, since the last slow tick
    std::int64_t appended_ns_ = core_.now_ns();
    bool is_ingress_drained_ = false;
    bool is_stopping_ = false;
    std::optional<std::int64_t> settling_since_ns_;
    std::int64_t session_check_deadline_ns_ = 0;
    rules::Position recorded_;
    std::int64_t snapshot_kept_up_ns_ = 0;
    std::int64_t disk_kept_up_ns_ = core_.now_ns();
    std::optional<std::int64_t> full_since_ns_;  // while the cluster lacks the space for commands
};

}  // namespace tern::cluster
