#pragma once
// Lets an idle unicast stream between two of Tern's drivers exchange one heartbeat and one status
// message a second (DSR-3.14). Each heartbeat offers this, and each reply accepts it for one
// second.

#include <cstdint>

#include "tern/base/duration.hpp"

namespace tern::driver {

/// The reserved value of a heartbeat that makes the offer. Its bytes spell "TERNIDLE".
inline constexpr std::int64_t kSlowHeartbeatOffer = 0x454C44494E524554;
inline constexpr std::int64_t kSlowHeartbeatIntervalNs = kNanosPerSecond;
/// A sender that has heard nothing for this long stops offering, so that its receiver speeds up.
inline constexpr std::int64_t kSlowReplyLifetimeNs = 5 * kSlowHeartbeatIntervalNs / 4;
/// A receiver returns to its usual status messages if the next offer has not come after this time.
inline constexpr std::int64_t kSlowStatusTimeoutNs = 3 * kSlowHeartbeatIntervalNs / 2;
/// A driver with a shorter timeout neither offers nor accepts.
inline constexpr std::int64_t kLeastTimeoutForSlowHeartbeatsNs = 5 * kSlowHeartbeatIntervalNs;

}  // namespace tern::driver
