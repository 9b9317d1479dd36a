#pragma once
// The lines that `tern log` prints. Thread safety: pure functions.

#include <cstddef>
#include <cstdint>
#include <string>

#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/log/log_entry.hpp"

namespace tern::tools {

struct LogLine {
    std::int64_t position = 0;
    bool is_committed = false;  ///< known to be
    cluster::TimeUnit time_unit = cluster::TimeUnit::milliseconds;
    cluster::LogEntry entry;
};

[[nodiscard]] std::string log_heading();
/// Shows at most `payload_limit` bytes of the payload, and nothing that a terminal would obey.
[[nodiscard]] std::string log_line_text(const LogLine& line, std::size_t payload_limit);
/// One object in ASCII, with the whole payload.
[[nodiscard]] std::string log_line_json(const LogLine& line);

}  // namespace tern::tools
