#pragma once
// An operator who adds, promotes and removes members, whatever else is happening to the cluster.

#include <cstdint>
#include <memory>
#include <optional>
#include <set>

#include "lab/sim/actors/change_actor.hpp"
#include "lab/sim/scenarios/members_stage.hpp"

namespace tern::sim {

class MembershipOperator {
  public:
    MembershipOperator(Run& run, MembersStage& stage) : run_(run), stage_(stage) {}

    /// Runs the tool for a change, on the host of `via`.
    void begin(cluster::Change change, std::int32_t member_id, MembersStage::Member& via);
    /// Runs the tool, again and again on any member, until the change is done or refused.
    cluster::ChangeAnswer make(cluster::Change change, std::int32_t member_id = -1);
    /// The answer to the latest run of the tool.
    [[nodiscard]] const cluster::ChangeAnswer& answer() const { return tool_->answer(); }
    /// Stops the tool.
    void interrupt() { tool_.reset(); }

    /// Goes on with a change, or begins a random one.
    void step();
    /// Whether the cluster must survive the loss of this member's disk now.
    [[nodiscard]] bool can_spare(const MembersStage::Member& member) const;
    /// Makes changes until there are at least three voters and no learners.
    void settle();

  private:
    [[nodiscard]] MembersStage::Member& member(std::int32_t id) const;
    [[nodiscard]] MembersStage::Member& any_member();
    void want(cluster::Change change, std::int32_t member_id);
    /// Returns true when no change is in progress.
    bool follow_up();
    void on_done();
    void want_any();
    [[nodiscard]] cluster::ClusterMembers entries_inside() const;
    void update_start_commands();

    Run& run_;
    MembersStage& stage_;
    std::optional<WantedChange> wanted_;
    std::unique_ptr<ChangeActor> tool_;
    std::int64_t retry_ns_ = 0;
    std::int64_t give_up_ns_ = 0;  // on one run of the tool
    bool is_raised_ = false;
    std::set<std::int32_t> learners_;
    std::int32_t next_id_ = static_cast<std::int32_t>(
        std::ranges::count(stage_.members(), false, &MembersStage::Member::is_outside));
};

}  // namespace tern::sim
