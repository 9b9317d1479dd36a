#pragma once
// Sets the `peers` parameter of the channels of a server, such as an archive or a consensus module
// (SEC-8). On a driver without certificates, every function returns the channel as it is.

#include <string>
#include <string_view>

#include "tern/client/image.hpp"
#include "tern/memory/counters.hpp"

namespace tern::client {

[[nodiscard]] bool has_certificates(const memory::CountersReader& counters);
/// Whether the driver has certificates, but sends in the clear because its mode is `accept`.
[[nodiscard]] bool withholds_certificate(const memory::CountersReader& counters);

/// Adds `peers` to a UDP channel that has none.
[[nodiscard]] std::string with_default_peers(std::string_view channel, std::string_view peers,
                                             const memory::CountersReader& counters);

/// For a channel that the sender of `request` has named: makes it reach that sender and nobody
/// else. Throws Error if another driver names a channel that is not UDP.
[[nodiscard]] std::string bound_to_sender(std::string_view channel, const Image* request,
                                          const memory::CountersReader& counters);

}  // namespace tern::client
