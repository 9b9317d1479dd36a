#pragma once
// Lets several threads wait in one client. One of them polls and idles, and the others sleep until
// there is a result or it is their turn.

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace tern::cluster {

class PollingTurns {
  public:
    /// It is recursive because callbacks may use their client.
    using Lock = std::unique_lock<std::recursive_mutex>;

    [[nodiscard]] Lock lock() const { return Lock(mutex_); }

    // The rest needs the lock.

    /// Call it between two polls. It releases the lock, and runs `idle` unless another thread does.
    void wait(Lock& lock, std::int64_t limit_ns, const auto& idle) {
        if (is_idling_) {
            ++sleepers_;
            changed_.wait_for(lock, std::chrono::nanoseconds(std::min(limit_ns, kLongestWaitNs)));
            --sleepers_;
            return;
        }
        const Idling idling(*this, lock);
        idle();
    }
    /// Call it when a result arrives, and when a thread stops polling without one.
    void wake_others() {
        if (sleepers_ > 0) changed_.notify_all();
    }
    [[nodiscard]] bool has_waiters() const noexcept { return is_idling_ || sleepers_ > 0; }

  private:
    /// The polling thread may have left with an exception.
    static constexpr std::int64_t kLongestWaitNs = 100'000'000;

    class Idling {
      public:
        Idling(PollingTurns& turns, Lock& lock) : turns_(turns), lock_(lock) {
            turns_.is_idling_ = true;
            lock_.unlock();
        }
        ~Idling() {
            lock_.lock();
            turns_.is_idling_ = false;
        }
        Idling(const Idling&) = delete;
        Idling& operator=(const Idling&) = delete;

      private:
        PollingTurns& turns_;
        Lock& lock_;
    };

    mutable std::recursive_mutex mutex_;
    std::condition_variable_any changed_;
    bool is_idling_ = false;
    int sleepers_ = 0;
};

}  // namespace tern::cluster
