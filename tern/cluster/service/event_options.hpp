// How a service keeps its events. The options decide which commands are applied, so the log
// records them. A change takes effect once every voter's program has it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace tern::cluster {

struct EventOptions {
    /// Beyond this, the oldest events that every consumer has acknowledged are dropped. If that
    /// frees too little, calls are refused and timers wait. Each event counts with a header of 40
    /// bytes.
    std::size_t max_bytes = std::size_t{64} << 20;
    /// These consumers exist from the start, so they miss nothing.
    std::vector<std::string> consumers{};
    /// Drop unacknowledged events at the limit, instead of refusing calls.
    bool drops_when_full = false;
    /// The options apply from this service version on. To enable events in a cluster that has
    /// already run, use a new version, so that they begin at a point that you choose.
    std::int32_t since_version = 0;
};

}  // namespace tern::cluster
