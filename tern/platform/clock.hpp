#pragma once
// Time, as an agent may know it. In the simulator it is virtual and moves only between duty cycles.

#include <cstdint>

#include "tern/platform/ticks.hpp"

namespace tern::platform {

class Clock {
  public:
    virtual ~Clock() = default;

    /// Monotonic, from an arbitrary origin. All deadlines are computed on this one.
    [[nodiscard]] virtual std::int64_t nano_time() const noexcept = 0;

    /// Wall clock, ns since 1970-01-01 UTC. May jump; for timestamps, never for deadlines.
    [[nodiscard]] virtual std::int64_t epoch_ns() const noexcept = 0;

    /// The ticks of the calling thread. Without any, agents must be polled all the time.
    [[nodiscard]] virtual Ticks* ticks() const noexcept { return nullptr; }

    /// Asks for another duty cycle when nano_time() reaches this deadline, even if no event wakes
    /// the calling agent. Repeat it in each duty cycle while it is needed.
    void wake_by(std::int64_t deadline_ns) const noexcept {
        if (Ticks* const own = ticks()) own->wake_by(deadline_ns);
    }
    /// Says that more than heartbeats is going on, so that short timeouts may be running.
    void note_activity() const noexcept {
        if (Ticks* const own = ticks()) own->note_activity();
    }
    /// Whether this duty cycle may leave out the duties that no message waits for. A cycle with all
    /// duties then follows within Ticks::kActiveIntervalNs.
    [[nodiscard]] bool is_between_ticks() const noexcept {
        const Ticks* const own = ticks();
        return own != nullptr && own->is_between();
    }

    [[nodiscard]] std::int64_t epoch_ms() const noexcept { return epoch_ns() / 1'000'000; }
};

}  // namespace tern::platform
