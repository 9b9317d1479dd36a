#pragma once
// What a channel's `peers` and `ats` parameters mean for a driver (SEC-6).

#include <cstdint>
#include <string_view>

#include "tern/base/bytes.hpp"
#include "tern/base/error.hpp"
#include "tern/base/peer.hpp"
#include "tern/driver/security/security.hpp"
#include "tern/driver/udp_channel.hpp"

namespace tern::driver {

/// Throws Error if the channel cannot be protected as the driver's mode demands. `security` is null
/// in a driver without certificates, which ignores `peers`.
[[nodiscard]] Admission channel_admission(const UdpChannel& channel, const Security* security,
                                          std::int32_t mtu_length = 0);

/// For a datagram that is no valid frame: reports it if it comes from a driver with certificates.
void report_if_envelope(ConstBytes datagram, const UdpChannel& channel,
                        const ErrorHandler& on_error);

/// Warns that sealed datagrams of a stream with this MTU do not reach `peer`.
void report_path_mtu(std::int32_t mtu_length, const platform::SocketAddress& peer,
                     const ErrorHandler& on_error);

}  // namespace tern::driver
