#pragma once
// A leader's part in membership changes (CON-24.3). It takes one step for each request. Before it
// changes the voters, it stops appending until a quorum of the future voters has the committed log,
// which takes about one round trip. An object lives for one leadership term.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/membership/change_plan.hpp"
#include "tern/cluster/consensus/module_core.hpp"

namespace tern::cluster {

class MembershipChanges {
  public:
    explicit MembershipChanges(ModuleCore& core) : core_(core) {}

    [[nodiscard]] ChangeAnswer on_request(const ChangeRequest& request);
    /// The leader appends nothing while this holds, and calls poll() in every duty cycle.
    [[nodiscard]] bool is_pausing() const { return pending_.has_value(); }
    void poll();

  private:
    [[nodiscard]] LeaderView view() const;
    [[nodiscard]] MemberCondition condition_of(const ClusterMember& member) const;
    [[nodiscard]] bool may_issue(const Configuration& next) const;
    void issue(const Configuration& next);

    ModuleCore& core_;
    std::optional<Configuration> pending_;
    std::int64_t pause_end_ns_ = 0;
    std::optional<std::int64_t> asked_ns_;  // Only later replies show that a member is still alive.
};

}  // namespace tern::cluster
