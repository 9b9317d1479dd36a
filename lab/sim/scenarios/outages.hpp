#pragma once
// Members of different speeds go through outages, and several are damaged at once. The cluster's
// verdict must follow its clients, and every member must come back unaided with its data.

#include "tern/testing/sim/run.hpp"

namespace tern::sim {

void play_outages(Run& run);

}  // namespace tern::sim
