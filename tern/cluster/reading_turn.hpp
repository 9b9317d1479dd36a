#pragma once
// How much of a stream a part of a node reads before the others get their turn. What was read in
// one turn is sent, recorded, committed and answered in one go: of many small messages the system
// calls and wake-ups between the parts cost more than the messages. A message that comes alone is
// not held up: who has read everything ends his turn at once.
//
// The fragment limits of upstream's settings hold for each poll; a turn has several while there is
// more to read.

#include <cstdint>

#include "tern/base/duration.hpp"
#include "tern/platform/clock.hpp"

namespace tern::cluster {

/// A turn begins no further poll after this.
inline constexpr std::int64_t kReadingTurnNs = 200 * kNanosPerMicro;
/// Where time stands still meanwhile, as in the simulator.
inline constexpr int kMaxPollsInTurn = 64;

/// Calls poll(), which reads up to `fragment_limit` fragments and returns how many, until it finds
/// fewer or the turn is over. Returns how many there were in all.
/// It is one loop without calls, but for what its caller has marked `noinline`: all that is rare.
template <typename Poll>
[[gnu::flatten]] int read_for_a_turn(platform::Clock& clock, int fragment_limit, Poll&& poll) {
    int fragments = 0;
    std::int64_t end_ns = 0;
    for (int polls = 0; polls < kMaxPollsInTurn; ++polls) {
        const int more = poll();
        fragments += more;
        if (more < fragment_limit) break;
        const std::int64_t now_ns = clock.nano_time();
        if (polls == 0) end_ns = now_ns + kReadingTurnNs;
        if (now_ns >= end_ns) break;
    }
    return fragments;
}

}  // namespace tern::cluster
