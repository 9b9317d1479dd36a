#pragma once
// One client session as the consensus module keeps it (CON-8.3).
//
//   init -> connecting -> connected -> [challenged ->] authenticated -> open -> closing
//   rejected, invalid: ends of sessions that never opened
//
// Plain state; SessionManager is the one place that changes it. Not movable: it owns what is being
// added at the driver.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/base/peer.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/consensus/access/authenticator_entry.hpp"

namespace tern::cluster {

struct ClusterSession {
    enum class State : std::uint8_t {
        init,
        connecting,
        connected,
        challenged,
        authenticated,
        open,
        closing,
        rejected,
        invalid,
    };

    std::int64_t id = -1;  ///< -1: not of this cluster's making (redirected)
    std::int64_t correlation_id = -1;
    State state = State::init;
    std::int32_t response_stream_id = 0;
    std::string response_channel;
    std::vector<std::byte> encoded_principal;
    PeerIdentity caller;       ///< Known only to the member that took the connect request.
    bool is_unsealed = false;  ///< for a reader; see callers.hpp
    std::optional<std::string> on_behalf_of;  ///< the caller for whom a gateway has opened it
    std::optional<AuthenticatorEntry> authenticator_entry;

    std::int64_t opened_log_position = INT64_MAX;
    std::optional<CloseReason> close_reason;  ///< while closing
    std::int64_t time_of_last_activity_ns = 0;
    std::int64_t ingress_image_correlation_id = -1;  ///< -1: not linked

    bool is_warned = false;  ///< that this leader has no quorum
    bool is_open_event_pending = false;
    bool is_new_leader_event_pending = false;

    // Why it was turned away.
    wire::cluster::EventCode reject_code = wire::cluster::EventCode::ok;
    std::string reject_detail;

    client::AsyncResource<client::Publication> response;
    client::AsyncResource<client::Counter> counter;

    [[nodiscard]] bool is_open() const noexcept { return state == State::open; }
    /// The response publication if it can be sent to now.
    [[nodiscard]] client::Publication* connected_response() const noexcept {
        auto* publication = response.get();
        return publication != nullptr && publication->is_connected() ? publication : nullptr;
    }
    /// An authenticator that gives no principal leaves the caller's name in its place.
    void set_principal(ConstBytes given) {
        ConstBytes principal = given.empty() ? as_bytes(caller.name) : given;
        if (on_behalf_of) principal = as_bytes(*on_behalf_of);
        encoded_principal.assign(principal.begin(), principal.end());
    }
    void disconnect() noexcept {
        response.close();
        counter.close();
        ingress_image_correlation_id = -1;
    }
};

[[nodiscard]] std::string_view to_string(ClusterSession::State state) noexcept;  ///< "OPEN"

}  // namespace tern::cluster
