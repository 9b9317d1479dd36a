#pragma once
// A component that starts moves the errors of its previous run from its error log to a text file
// (ARF-10.4, DRV-2.4). This reads those files back, so that a restart does not hide its own cause.

#include <cstddef>
#include <span>
#include <vector>

#include "tern/tools/error_logs.hpp"

namespace tern::tools {

/// Only the newest files of each component are read, and only the end of a long one.
inline constexpr std::size_t kMaxSavedErrorFiles = 10;
inline constexpr std::size_t kMaxSavedErrorLength = std::size_t{256} * 1024;

/// The earlier logs of these components, newest first. Files that cannot be read are left out.
[[nodiscard]] std::vector<ErrorLogFile> saved_error_logs(platform::Storage& storage,
                                                         std::span<const ErrorLogFile> logs);

}  // namespace tern::tools
