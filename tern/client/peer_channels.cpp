#include "tern/client/peer_channels.hpp"

#include <fmt/format.h>

#include "tern/memory/counter_types.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::client {
namespace {

/// The driver allocates the counter before any client can allocate one.
std::optional<std::int64_t> security_mode_of(const memory::CountersReader& counters) {
    constexpr std::int32_t kMaxStartupCounters = 256;
    for (std::int32_t id = 0; id < kMaxStartupCounters && counters.contains(id); ++id) {
        if (counters.type_id(id) == memory::counter_type::kSecurityMode) return counters.value(id);
    }
    return std::nullopt;
}

}  // namespace

bool has_certificates(const memory::CountersReader& counters) {
    return security_mode_of(counters).has_value();
}

bool withholds_certificate(const memory::CountersReader& counters) {
    constexpr std::int64_t kAcceptMode = 1;
    return security_mode_of(counters) == kAcceptMode;
}

std::string with_default_peers(std::string_view channel, std::string_view peers,
                               const memory::CountersReader& counters) {
    if (!has_certificates(counters)) return std::string(channel);
    try {
        auto uri = wire::ChannelUri::parse(channel);
        if (uri.is_udp() && !uri.contains(wire::uri_key::kPeers))
            return uri.put(wire::uri_key::kPeers, peers).to_string();
    } catch (const wire::ChannelUriError&) {
        return std::string(channel);  // The driver refuses it, and gives the reason.
    }
    return std::string(channel);
}

std::string bound_to_sender(std::string_view channel, const Image* request,
                            const memory::CountersReader& counters) {
    namespace key = wire::uri_key;
    if (request == nullptr || request->source_identity() == wire::kIpcChannel ||
        !has_certificates(counters)) {
        return std::string(channel);
    }
    const PeerIdentity peer = request->peer();
    const bool is_stranger = peer.is_checked() && !peer.is_self;
    auto uri = wire::ChannelUri::parse(channel);
    if (!uri.is_udp() && !is_stranger) return std::string(channel);
    if (!uri.is_udp()) {
        throw Error(fmt::format("{} is on another driver, so its replies need a UDP channel",
                                peer.describe()));
    }
    // With these, the replies could reach the server's own streams or its spies.
    if (is_stranger) uri.remove(key::kTags).remove(key::kSpiesSimulateConnection);
    uri.remove(key::kTransportSecurity);
    return uri
        .put(key::kPeers, peer.is_named()     ? "name:" + peer.name
                          : peer.is_checked() ? "clear"
                                              : "any")
        .to_string();
}

}  // namespace tern::client
