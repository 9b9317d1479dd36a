#pragma once
// Runs one job at a time on another thread, so that an agent does not wait for the disk.
//
// Thread safety: all calls from the agent's thread. The job sees what the agent did before start(),
// and the agent sees what the job did once is_busy() has returned false or the worker is destroyed.

#include <functional>

namespace tern::platform {

class BackgroundWorker {
  public:
    /// Waits until a job that was started has finished.
    virtual ~BackgroundWorker() = default;

    /// Runs the job once. The worker must not be busy.
    virtual void start() = 0;
    /// Call this in every duty cycle. The end of a job wakes the agent's thread if it is parked.
    [[nodiscard]] virtual bool is_busy() noexcept = 0;
    /// Call it before the first job. The end of a job then wakes no thread, which suits an owner
    /// that polls only at ticks.
    virtual void wake_nobody() noexcept {}
    /// Call it before the first job. Jobs then get about a tenth of a CPU that another thread
    /// wants.
    virtual void lower_priority() noexcept {}
};

/// A job must not throw.
using BackgroundJob = std::function<void()>;

}  // namespace tern::platform
