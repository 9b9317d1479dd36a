#pragma once
// Carries the pages of stores between this member and the others (STO-7), also while it starts.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "tern/cluster/consensus/peers/member_links.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/store/checkpoint/page_fetch.hpp"
#include "tern/cluster/store/checkpoint/page_supply.hpp"

namespace tern::cluster {

class PageExchange {
  public:
    /// `hold` keeps the snapshot at a position for a while.
    PageExchange(const ReplicaState& replica, const std::unique_ptr<MemberLinks>& links,
                 std::function<void(std::int64_t)> hold)
        : replica_(replica), links_(links), hold_(std::move(hold)) {}

    /// Returns false if the message is not about pages.
    bool on_message(ConstBytes message);
    /// Returns the number of pages that it has sent.
    int poll();
    /// It asks this member first, and then each of the others in turn.
    [[nodiscard]] PageSource source(std::int32_t first_id);

  private:
    void on_request(const PageRequest& request);
    [[nodiscard]] bool send(PageRequest request, std::int32_t first_id, std::size_t attempt);

    const ReplicaState& replica_;
    const std::unique_ptr<MemberLinks>& links_;
    std::function<void(std::int64_t)> hold_;
    PageInbox inbox_;
    std::map<std::int32_t, PageSupply> supplies_;  // by the id of the member that has asked
};

}  // namespace tern::cluster
