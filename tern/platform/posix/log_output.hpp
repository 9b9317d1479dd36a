#pragma once
// Writes the lines of a log without ever waiting for whoever reads them.
//
// Thread safety: any thread.

#include <cstddef>
#include <cstdio>
#include <string_view>

namespace tern::platform::posix {

/// While the reader stalls, this many bytes wait. Further lines are dropped, and counted in the
/// log.
inline constexpr std::size_t kMaxWaitingLogBytes = std::size_t{1} << 20;

/// Writes the line at once if the stream has room, and otherwise from a thread of its own. Returns
/// false if the line is lost.
bool write_log_line(std::FILE* stream, std::string_view line) noexcept;

}  // namespace tern::platform::posix
