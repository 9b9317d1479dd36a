#pragma once
// What `tern stat`, `streams`, `backlog`, `loss` and `errors` print with --json, and `tern console`
// serves: one object each. Thread safety: none.

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <span>

#include "tern/observe/driver_files.hpp"
#include "tern/tools/error_logs.hpp"
#include "tern/tools/stat/counter_filter.hpp"

namespace tern::tools {

/// Each begins with title_json (driver_view.hpp).
[[nodiscard]] nlohmann::ordered_json counters_document(const DriverFiles& files,
                                                       std::int64_t now_ms,
                                                       const CounterFilter& filter = {});
[[nodiscard]] nlohmann::ordered_json streams_document(const DriverFiles& files,
                                                      std::int64_t now_ms);
[[nodiscard]] nlohmann::ordered_json backlog_document(const DriverFiles& files,
                                                      std::int64_t now_ms);
[[nodiscard]] nlohmann::ordered_json loss_document(const DriverFiles& files, std::int64_t now_ms);

/// {"logs":[{"log":"","component":"","errors":[...]}]}
[[nodiscard]] nlohmann::ordered_json errors_document(std::span<const ErrorLogFile> logs);

}  // namespace tern::tools
