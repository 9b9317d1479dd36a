#pragma once

#include "tern/testing/sim/run.hpp"

namespace tern::sim {

/// A sealed cluster serves its clients while intruders try everything in the threat model of
/// docs/security.md. One has a client's key, one a backup's, and one has none.
void play_intruder(Run& run);

}  // namespace tern::sim
