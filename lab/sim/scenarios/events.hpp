// Rival callers share idempotency keys, and a consumer and a relay follow the service's events,
// while members fail, lose their disks and purge their logs.
#pragma once

#include "tern/testing/sim/run.hpp"

namespace tern::sim {

void play_events(Run& run);

}  // namespace tern::sim
