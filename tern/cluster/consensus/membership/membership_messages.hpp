#pragma once
// The messages of membership changes (CLF-23.1). Aeron ignores them.

#include <cstdint>
#include <string>
#include <string_view>

#include "tern/cluster/configuration.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_consensus_messages.hpp"

namespace tern::cluster {

/// Sent to a member that may have an older configuration. The stamp has the configuration's id.
struct ConfigurationMessage {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kConfigurationMessage};

    std::int32_t member_id = -1;
    std::int32_t next_member_id = 0;
    std::int32_t voter_count = 0;
    std::string_view member_list{};

    static constexpr void fields(auto& m, auto& visit) {
        visit("memberId", m.member_id);
        visit("nextMemberId", m.next_member_id);
        visit("voterCount", m.voter_count);
        visit.data("memberList", m.member_list);
    }
};

/// The values are sent.
enum class Change : std::uint8_t { raise_level, add, promote, remove, move = 11 };
enum class ChangeState : std::uint8_t { waiting, done, refused };

/// From a tool to its member, and from there to the leader. It names the desired result, so the
/// tool repeats it until that is reached, whoever leads by then.
struct ChangeRequest {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kChangeRequest};

    std::int64_t correlation_id = -1;
    std::int32_t relay_id = -1;  ///< the member that passes the reply on to the tool
    std::int32_t member_id = -1;
    std::uint8_t change = 0;       ///< an Operation
    std::string_view endpoints{};  ///< for `add`: the member's entry without its id

    static constexpr void fields(auto& m, auto& visit) {
        visit("correlationId", m.correlation_id);
        visit("relayId", m.relay_id);
        visit("memberId", m.member_id);
        visit("change", m.change);
        visit.data("endpoints", m.endpoints);
    }
};

struct ChangeReply {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kChangeReply};

    std::int64_t correlation_id = -1;
    std::uint8_t state = 0;
    std::string_view text{};

    static constexpr void fields(auto& m, auto& visit) {
        visit("correlationId", m.correlation_id);
        visit("state", m.state);
        visit.data("text", m.text);
    }
};

struct ChangeAnswer {
    ChangeState state = ChangeState::waiting;
    /// A clause that gives the reason. Once the change is done, it is the member list.
    std::string text{};
};

}  // namespace tern::cluster
