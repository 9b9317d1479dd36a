#pragma once
// The cluster-wide operations (SEC-10). A request travels as a ChangeRequest from a tool on a
// member's machine, and as an OperatorRequest from anywhere else. The reply is a ChangeReply. Aeron
// ignores all three.

#include <cstdint>
#include <string>
#include <string_view>

#include "tern/cluster/consensus/membership/membership_messages.hpp"
#include "tern/cluster/template_ids.hpp"

namespace tern::cluster {

/// The values are sent. They include those of Change.
enum class Operation : std::uint8_t {
    raise_level,
    add,
    promote,
    remove,
    snapshot,
    transfer,
    suspend,
    resume,
    shutdown,
    abort,
    raise_version,
    move,
    set_limit,
    try_version,  ///< a dry run of the schema scripts up to a service version
    revoke,
    erase,
    forget_backup
};

[[nodiscard]] constexpr bool stops_cluster(Operation operation) {
    return operation == Operation::shutdown || operation == Operation::abort;
}

/// It names the desired result, so a tool repeats it until the leader has reached that result.
struct ControlRequest {
    Operation operation = Operation::snapshot;
    std::int32_t number = -1;  ///< a member's id, a service version, or an index of kLimits
    std::string endpoints{};   ///< of a member to add, a limit's new value, or a name
    std::int64_t id = -1;      ///< random, and the same in each repetition
};

struct OperatorRequest {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kOperatorRequest};

    std::int64_t correlation_id = -1;
    std::int64_t position = 0;  ///< the commit position that the tool has seen
    std::int32_t response_stream_id = 0;
    std::int32_t member_id = -1;
    std::uint8_t action = 0;
    std::string_view endpoints{};  ///< of a member to add
    std::string_view response_channel{};
    ConstBytes encoded_credentials{};

    static constexpr void fields(auto& m, auto& visit) {
        visit("correlationId", m.correlation_id);
        visit("position", m.position);
        visit("responseStreamId", m.response_stream_id);
        visit("memberId", m.member_id);
        visit("action", m.action);
        visit.data("endpoints", m.endpoints);
        visit.data("responseChannel", m.response_channel);
        visit.data("encodedCredentials", m.encoded_credentials);
    }
};

}  // namespace tern::cluster
