#pragma once
// How many threads `tern driver`, `tern archive` and `tern node` have where nobody has said: as
// many as there is room for. Threads that share CPUs wait for each other's turns
// (docs/performance.md).
//
// Each function completes the properties of a process; `cpus`: platform::posix::usable_cpus().
// Thread safety: none; used at start-up.

#include "tern/base/properties.hpp"

namespace tern::node {

/// With fewer CPUs the agents of a driver share a thread, as do those of an archive, and a node has
/// one for everything.
inline constexpr int kCpusForThreads = 4;

/// aeron.threading.mode: DEDICATED, as upstream's, or SHARED.
void choose_driver_threads(Properties& properties, int cpus);
/// That, and aeron.archive.threading.mode: SHARED, which sleeps and borrows threads as it needs
/// them, unless there are enough CPUs and a setting is meant for dedicated threads.
void choose_archive_threads(Properties& properties, int cpus);
/// tern.node.threading: `shared`, or `single`. Not where one of the modes above is set: somebody
/// wants threads. Where that makes one thread that is not pinned, and there is a second CPU:
/// tern.archive.replayer.borrows.thread.
void choose_node_threads(Properties& properties, int cpus);

}  // namespace tern::node
