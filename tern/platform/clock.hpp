#pragma once
// Time, as an agent may know it. In the simulator it is virtual and moves only between duty cycles.

#include <cstdint>

namespace tern::platform {

class Clock {
  public:
    virtual ~Clock() = default;

    /// Monotonic, from an arbitrary origin. All deadlines are computed on this one.
    [[nodiscard]] virtual std::int64_t nano_time() const noexcept = 0;

    /// Wall clock, ns since 1970-01-01 UTC. May jump; for timestamps, never for deadlines.
    [[nodiscard]] virtual std::int64_t epoch_ns() const noexcept = 0;

    /// Asks for another duty cycle when nano_time() reaches this deadline, even if no event wakes
    /// the calling agent. Repeat it in each duty cycle while it is needed.
    virtual void wake_by(std::int64_t /*deadline_ns*/) const noexcept {}

    [[nodiscard]] std::int64_t epoch_ms() const noexcept { return epoch_ns() / 1'000'000; }
};

}  // namespace tern::platform
