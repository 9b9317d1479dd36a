// A bank keeps its accounts in a store that is larger than its cache, while members fail, lose
// their disks, purge their logs and find their working files damaged. Leaders also fail between
// running an entry and committing its changes. Before each entry, the rows must equal those of a
// model that does not use SQL. Every fifth seed holds the log at format 4, where all members run
// it.
#pragma once

#include "tern/testing/sim/run.hpp"

namespace tern::sim {

void play_store(Run& run);

}  // namespace tern::sim
