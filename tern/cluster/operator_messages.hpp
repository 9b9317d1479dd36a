#pragma once
// The request of `tern admin` (SEC-10). The reply is a ChangeReply. Aeron ignores both.

#include <cstdint>
#include <string_view>

#include "tern/cluster/consensus/membership/membership_messages.hpp"

namespace tern::cluster {

/// The values are sent. The first four are those of Change.
enum class OperatorAction : std::uint8_t { raise_level, add, promote, remove, snapshot, transfer };

/// It names the desired result, so the tool repeats it to every member until the leader has reached
/// that result.
struct OperatorRequest {
    static constexpr wire::Template kId{wire::cluster::kSchema, 30007};

    std::int64_t correlation_id = -1;
    std::int64_t position = 0;  ///< The snapshot must cover the log up to here.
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
