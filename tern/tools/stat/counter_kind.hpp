#pragma once
// What the value of a counter is, by its type: whether a rate makes sense, and whether it should
// better stand still.

#include <cstdint>

#include "tern/observe/counter_samples.hpp"

namespace tern::tools {

enum class CounterKind : std::uint8_t {
    count,   ///< only grows: bytes, positions, events
    faults,  ///< a count of errors, losses, or what was too slow
    gauge,   ///< a size, a state, a maximum
    time,    ///< of day, which says nothing when it goes on
};

/// Counters of applications are taken for counts.
[[nodiscard]] CounterKind kind_of(const CounterSample& counter) noexcept;

}  // namespace tern::tools
