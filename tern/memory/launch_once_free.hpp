#pragma once
// Starts something whose directory may still belong to a process that has died.

#include <cstdint>

#include "tern/base/duration.hpp"
#include "tern/memory/owner.hpp"
#include "tern/platform/platform.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::memory {

inline constexpr std::int64_t kMaxOwnerWaitMs = 12'000;     ///< more than any liveness timeout
inline constexpr std::int64_t kOwnerRetryNs = 100'000'000;  ///< between two attempts

/// Runs `launch` until it succeeds. When it is refused because of an owner that died without a word
/// (owner.hpp), waits for what that takes, a few seconds at most; every other error is passed on,
/// and so is that one when `stop` is raised.
template <typename Stop, typename Launch>
auto launch_once_free(const platform::Platform& platform, Stop& stop, Launch&& launch) {
    const std::int64_t deadline_ns = platform.clock.nano_time() + kMaxOwnerWaitMs * kNanosPerMilli;
    while (true) {
        try {
            return launch();
        } catch (const OwnerActiveError& error) {
            if (is_owner_seen(platform.system, error.pid()) ||
                platform.clock.nano_time() > deadline_ns || stop.wait(kOwnerRetryNs)) {
                throw;
            }
        }
    }
}

}  // namespace tern::memory
