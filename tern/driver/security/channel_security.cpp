#include "tern/driver/security/channel_security.hpp"

#include <fmt/format.h>

#include "tern/wire/channel_uri.hpp"
#include "tern/wire/envelope.hpp"
#include "tern/wire/udp_frames.hpp"

namespace tern::driver {

Admission channel_admission(const UdpChannel& channel, const Security* security,
                            std::int32_t mtu_length) {
    if (security == nullptr) return {};
    const auto refuse = [&](std::string_view reason) {
        throw wire::ChannelUriError(fmt::format("{}: channel={}", reason, channel.uri()));
    };
    const auto uri = wire::ChannelUri::parse(channel.uri());
    const auto ats = uri.get_or(wire::uri_key::kTransportSecurity, "");
    const bool requires_seal = ats.starts_with("true");
    const auto policy = security->policy();
    const bool is_required = policy->peers.mode() == SecurityMode::require;
    if (channel.is_multicast() && (is_required || requires_seal))
        refuse("multicast cannot be sealed; use a multi-destination channel (control-mode)");
    constexpr std::int32_t kLongestMtu = wire::kMaxUdpPayloadLength - wire::kEnvelopeOverhead;
    if (mtu_length > kLongestMtu)
        refuse(fmt::format("a driver with certificates takes an MTU of up to {}", kLongestMtu));
    if (ats.starts_with("false")) {
        if (is_required && !policy->peers.has_clear_networks())
            refuse("ats=false needs a `clear` network in the peers file");
        return Admission::parse("clear");
    }
    return Admission::parse(uri.get_or(wire::uri_key::kPeers, ""), requires_seal);
}

void report_path_mtu(std::int32_t mtu_length, const platform::SocketAddress& peer,
                     const ErrorHandler& on_error) {
    const std::int32_t ip_and_udp =
        peer.family() == platform::SocketAddress::Family::ipv6 ? 48 : 28;
    on_error(SecurityWarning(
        fmt::format("long datagrams do not reach {}. A sealed stream needs a path MTU of {} bytes, "
                    "or a path that passes fragments. For a path MTU of 1450, set "
                    "aeron.mtu.length=1344 and aeron.ipc.mtu.length=1344",
                    peer.host(),
                    mtu_length + static_cast<std::int32_t>(wire::kEnvelopeOverhead) + ip_and_udp)));
}

void report_if_envelope(ConstBytes datagram, const UdpChannel& channel,
                        const ErrorHandler& on_error) {
    if (!wire::read_envelope(datagram)) return;
    on_error(SecurityWarning(
        fmt::format("the other driver requires a certificate, and this one has none; "
                    "start it with --certs DIR (tern.driver.certs): channel={}",
                    channel.uri())));
}

}  // namespace tern::driver
