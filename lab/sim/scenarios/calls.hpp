#pragma once
// The scenario `calls`: ExactlyOnceClients call a service whose commands are not idempotent, while
// members are killed, partitioned, snapshotted and restarted.
//
// No command may be applied twice or out of order, each reply must be the original one, and each
// status must be true. With generous limits and timeouts, every call must succeed.

#include "tern/testing/sim/run.hpp"

namespace tern::sim {

void play_calls(Run& run);

}  // namespace tern::sim
