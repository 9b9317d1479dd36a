#pragma once
// The member that a message on the consensus stream claims to come from (SEC-8).

#include <cstdint>
#include <type_traits>

#include "tern/base/peer.hpp"
#include "tern/wire/cluster_consensus_messages.hpp"

namespace tern::cluster {

/// Returns `fallback` for a message that does not name its sender.
template <typename Message>
std::int32_t sender_of(const Message& message, std::int32_t fallback) {
    constexpr bool names_receiver = std::is_same_v<Message, wire::cluster::StopCatchup>;
    if constexpr (requires { message.relay_id; }) {
        return message.relay_id;
    } else if constexpr (!names_receiver && requires { message.follower_member_id; }) {
        return message.follower_member_id;
    } else if constexpr (requires { message.candidate_member_id; }) {
        return message.candidate_member_id;
    } else if constexpr (requires { message.leader_member_id; }) {
        return message.leader_member_id;
    } else if constexpr (requires { message.member_id; }) {
        return message.member_id;
    } else {
        return fallback;
    }
}

/// False if the peer has been checked, and is not the member that the message names.
[[nodiscard]] bool is_own_message(ConstBytes message, const PeerIdentity& peer);

}  // namespace tern::cluster
