#pragma once
// What the commands that read a driver show with --watch on a terminal: columns and rows. The rest
// of the table is said by who knows the driver (report.hpp).

#include <span>
#include <vector>

#include "tern/observe/stream_counters.hpp"
#include "tern/tools/error_logs.hpp"
#include "tern/tools/stat/counter_filter.hpp"
#include "tern/tools/stat/lonely_ends.hpp"
#include "tern/tools/watch/watch_table.hpp"

namespace tern::tools {

/// `streams` and `silent` as connected_streams and silent_channels find them.
[[nodiscard]] WatchTable watched_counters(std::span<const CounterSample> counters,
                                          const CounterFilter& filter,
                                          std::span<const Stream> streams,
                                          std::span<const SilentChannel> silent);
[[nodiscard]] WatchTable watched_streams(std::span<const Stream> streams,
                                         std::span<const SilentChannel> silent);
[[nodiscard]] WatchTable watched_backlogs(std::span<const Stream> streams);
[[nodiscard]] WatchTable watched_losses(ConstBytes report);
[[nodiscard]] WatchTable watched_errors(std::span<const ErrorLogFile> logs);

}  // namespace tern::tools
