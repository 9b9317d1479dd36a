#pragma once
// A leader's answers to the requests of remote operators, whose role has been checked (SEC-10). An
// object lives for one leadership term. Thread safety: the module's thread.

#include <cstdint>
#include <deque>
#include <string>

#include "tern/cluster/consensus/membership/membership_changes.hpp"
#include "tern/cluster/operator_messages.hpp"

namespace tern::cluster {

class OperatorRequests {
  public:
    OperatorRequests(ModuleCore& core, MembershipChanges& changes)
        : core_(core), changes_(changes) {}

    [[nodiscard]] ChangeAnswer on_request(const OperatorRequest& request,
                                          const PeerIdentity& caller);

  private:
    void log_once(const OperatorRequest& request, const PeerIdentity& caller);
    [[nodiscard]] ChangeAnswer snapshot(std::int64_t position);
    [[nodiscard]] ChangeAnswer transfer(std::int32_t member_id);

    ModuleCore& core_;
    MembershipChanges& changes_;
    std::deque<std::string> logged_;  // the latest requests
};

}  // namespace tern::cluster
