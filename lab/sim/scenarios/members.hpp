#pragma once
// Three or five members with the kv service, clients on other hosts, and everything that can happen
// to either: leaders die, links are cut, disks fill. What was acknowledged is in the log for ever,
// all services go through one history, and in the end everybody is served again.

#include "tern/testing/sim/run.hpp"

namespace tern::sim {

void play_members(Run& run);
void play_seven_members(Run& run);
/// In addition, the files of one member are damaged, lost or replaced by another cluster's.
void play_accidents(Run& run);
/// In addition, an operator adds, promotes and removes members.
void play_membership(Run& run);
/// One of the three above, with a client for each member that queries it.
void play_queries(Run& run);

/// The same with a backup on another host, which has its faults, too. In the end a node that is
/// started on the copy has the whole history.
void play_backup(Run& run);

}  // namespace tern::sim
