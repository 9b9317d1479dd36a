#pragma once
// A network whose sockets are sealed. Its pollers also run the sockets' timers and handshakes,
// within a budget for each poll, so that reconnecting clients cannot delay other streams for long.

#include <memory>

#include "tern/driver/security/security.hpp"
#include "tern/platform/network.hpp"

namespace tern::driver {

/// Both arguments outlive the result.
[[nodiscard]] std::unique_ptr<platform::Network> make_sealed_network(platform::Network& real,
                                                                     Security& security);

}  // namespace tern::driver
