#pragma once
// Two archives on two hosts, of which one replicates the other's recordings, while these are made,
// extended and followed live, and while either archive, its driver, its host and the network
// between them fail.
//
// Promised (ARC-7 of chapter 41): a replica is a prefix of what was published; SYNC means that it
// is recorded up to where the source stops; what was acknowledged of it is kept as of any
// recording; once everything works, every recording can be replicated to its end; nothing is left
// behind at either archive.

#include "tern/testing/sim/run.hpp"

namespace tern::sim {

void play_replication(Run& run);

}  // namespace tern::sim
