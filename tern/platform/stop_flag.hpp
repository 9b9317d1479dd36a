#pragma once
// Stops a loop from another thread. It is ShutdownSignal for a process whose signals belong to
// somebody else, such as the runtime of another language.
//
// Thread safety: any thread, but not a signal handler.

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace tern::platform {

class StopFlag {
  public:
    /// Raises the flag for good: lower() has no effect afterwards.
    void request_stop() { set(is_requested_, true); }
    /// The member uses these two when it ends or restarts by itself.
    void raise() { set(is_raised_, true); }
    void lower() { set(is_raised_, false); }

    [[nodiscard]] bool is_requested() const {
        const std::scoped_lock lock(mutex_);
        return is_requested_;
    }
    [[nodiscard]] bool is_raised() const {
        const std::scoped_lock lock(mutex_);
        return is_raised_ || is_requested_;
    }
    /// Waits until the flag is raised, and returns is_raised(). A negative timeout has no limit.
    bool wait(std::int64_t timeout_ns = -1) const {
        const std::chrono::nanoseconds timeout(
            timeout_ns < 0 ? kLongestWaitNs : std::min(timeout_ns, kLongestWaitNs));
        std::unique_lock lock(mutex_);
        return changed_.wait_for(lock, timeout, [this] { return is_raised_ || is_requested_; });
    }

  private:
    /// More than a century, and still far from overflowing the clock.
    static constexpr std::int64_t kLongestWaitNs = INT64_MAX / 2;

    void set(bool& flag, bool value) {
        const std::scoped_lock lock(mutex_);
        flag = value;
        changed_.notify_all();
    }

    mutable std::mutex mutex_;
    mutable std::condition_variable changed_;
    bool is_raised_ = false;
    bool is_requested_ = false;
};

}  // namespace tern::platform
