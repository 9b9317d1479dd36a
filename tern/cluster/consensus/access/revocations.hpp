#pragma once
// The names that operators have revoked on the whole cluster (SEC-14). The set only grows, so each
// member stores whatever another one tells it, and its driver reads that file.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "tern/cluster/consensus/peers/member_links.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/revoked_names_file.hpp"

namespace tern::cluster {

struct RevokedNames {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kRevokedNames};

    std::int32_t member_id = -1;
    std::string_view names{};  ///< The sender refuses them. A line break follows each.

    static constexpr void fields(auto& m, auto& visit) {
        visit("memberId", m.member_id);
        visit.data("names", m.names);
    }
};

class Revocations {
  public:
    Revocations(const ReplicaState& replica, MemberStanding& standing,
                const std::unique_ptr<MemberLinks>& links);

    /// Leader: the answer names the members that have not confirmed the revocation.
    [[nodiscard]] ChangeAnswer revoke(const std::string& name);
    /// Returns false for any other message.
    bool on_message(ConstBytes message);
    /// Tells the other members of the next few names. Call it once a second.
    void announce();

  private:
    struct Request {
        std::int64_t begin_ns = 0;
        std::set<std::int32_t> confirmed_by{};
    };

    [[nodiscard]] std::optional<PeerRole> role_of(std::string_view name) const;
    void store(NameSet more);

    const ReplicaState& replica_;
    MemberStanding& standing_;
    const std::unique_ptr<MemberLinks>& links_;
    NameSet names_;
    std::string last_announced_;
    std::map<std::string, Request, std::less<>> requests_;
};

}  // namespace tern::cluster
