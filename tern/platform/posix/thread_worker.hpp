#pragma once
// A BackgroundWorker with a thread of its own, which sleeps between jobs.

#include <memory>
#include <string>

#include "tern/platform/background_worker.hpp"

namespace tern::platform::posix {

/// Returns null if the system refuses another thread or file descriptor. The caller's thread must
/// be the one that uses the worker.
[[nodiscard]] std::unique_ptr<BackgroundWorker> make_thread_worker(std::string name,
                                                                   BackgroundJob job);

}  // namespace tern::platform::posix
