#pragma once
// The process's limit on open files.

#include <sys/resource.h>

#include <algorithm>
#include <cstdint>

namespace tern::platform::posix {

[[nodiscard]] inline std::int64_t descriptor_limit() noexcept {
    rlimit limit{};
    ::getrlimit(RLIMIT_NOFILE, &limit);
    return static_cast<std::int64_t>(std::min<rlim_t>(limit.rlim_cur, INT32_MAX));
}

/// The usual soft limit of 1,024 is too low for a server with many clients.
inline void raise_descriptor_limit() noexcept {
    constexpr rlim_t kWanted = 65536;
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= kWanted) return;
    limit.rlim_cur = std::min(limit.rlim_max, kWanted);
    ::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace tern::platform::posix
