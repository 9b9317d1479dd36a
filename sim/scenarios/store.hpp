// A bank keeps its accounts in a store that is larger than its cache, while members fail, lose
// their disks, purge their logs and find their working files damaged. Before each entry, every
// member's rows must equal those of a model that does not use SQL.
#pragma once

#include "sim/harness/run.hpp"

namespace tern::sim {

void play_store(Run& run);

}  // namespace tern::sim
