#pragma once
// The next step of a leader towards the membership that an operator has asked for (CON-24.3). Pure.

#include <cstdint>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/membership/membership_messages.hpp"

namespace tern::cluster {

/// What a leader knows about one member, which may be itself.
struct MemberCondition {
    ClusterMember member;
    bool is_in_contact = false;
    bool is_up_to_date = false;     ///< It is intact, and follows the log closely.
    bool has_just_replied = false;  ///< It has replied since the operator asked.
    bool has_same_list = false;
    bool is_raised = false;
    bool has_configuration = false;  ///< as in rules::ChangeReport
};

struct LeaderView {
    std::int32_t leader_id = -1;
    Configuration configuration{};  ///< At level 0, it has the leader's term and version 0.
    std::vector<MemberCondition> members{};
    /// Every member ran Tern, and knew the cluster's identity, when it was last heard.
    bool is_sealed = false;
};

struct ChangePlan {
    ChangeAnswer answer;
    std::optional<Configuration> next{};  ///< to be issued
    std::int32_t successor_id = -1;       ///< The leader has to hand over to this member first.
};

[[nodiscard]] ChangePlan plan_change(const ChangeRequest& request, const LeaderView& view);

}  // namespace tern::cluster
