// Runs an archive with its media driver, as `tern archive` does, beside another job.
#pragma once

#include <functional>

#include "tern/archive/archive_context.hpp"
#include "tern/base/properties.hpp"

namespace tern::tools {

/// It runs on the main thread, and must return when `goes_on` returns false. It is run
/// again, with a new archive, if the process has been paused for too long.
using ArchiveJob = std::function<void(const archive::ArchiveContext& archive,
                                      const std::function<bool()>& goes_on)>;

void run_archive(Properties properties, bool is_driver_elsewhere, const ArchiveJob& job = {});

}  // namespace tern::tools
