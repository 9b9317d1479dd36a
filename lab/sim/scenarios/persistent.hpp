#pragma once
// A stream is published on one host, recorded on another, and read on both and a third from its
// recording and live, while links, processes and the archive fail.
//
// Every persistent subscription and every replay merge delivers each message exactly once, in
// order and byte for byte, from where it began. What a dead publisher has sent and the archive has
// not recorded is not of the stream any more: a subscription that has delivered of it fails, and
// no other does. In the end all of them have everything, and nothing of them is left.

#include "tern/testing/sim/run.hpp"

namespace tern::sim {

void play_persistent(Run& run);

}  // namespace tern::sim
