#pragma once
// Whether a component still lives, by what it writes into its own file about once a second: the
// driver into its CnC file, archive and cluster into their mark files.

#include <cstdint>

#include "tern/memory/cnc_file.hpp"
#include "tern/memory/mark_file.hpp"
#include "tern/platform/platform.hpp"

namespace tern::observe {

enum class Life : std::uint8_t {
    alive,
    starting,  ///< not ready yet; or killed before it was
    ended,     ///< closed in order, or failed to start
    lost,      ///< died without a word, or hangs
};

/// After so long without a sign of life clients give up; a process that is not there any more is
/// given less (tern/memory/owner.hpp).
inline constexpr std::int64_t kLostAfterMs = 10'000;

[[nodiscard]] Life life_of(const memory::CncFile& driver, const platform::Platform& platform);
[[nodiscard]] Life life_of(const memory::MarkFile& mark, const platform::Platform& platform);

/// Whether the component is running or starting, for decisions that must not rest on the last
/// heartbeat of a process that has just died. If the process is not visible from here, this waits
/// for its next heartbeat, for at most memory::kUnseenOwnerTimeoutMs.
[[nodiscard]] bool is_running(const memory::MarkFile& mark, const platform::Platform& platform);

}  // namespace tern::observe
