#pragma once
// Lets several threads wait in one client. One of them polls and idles, and the others sleep until
// their own result has come or it is their turn.

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>

namespace tern::cluster {

class PollingTurns {
  public:
    /// It is recursive because callbacks may use their client.
    using Lock = std::unique_lock<std::recursive_mutex>;

    /// A thread that waits for no particular result is woken by each.
    static constexpr std::uint64_t kAnyResult = 0;

    [[nodiscard]] Lock lock() const { return Lock(mutex_); }

    // The rest needs the lock.

    /// Call it between two polls. It releases the lock, and runs `idle` unless another thread does.
    void wait(Lock& lock, std::int64_t limit_ns, std::uint64_t result, const auto& idle) {
        if (!is_idling_) {
            const Idling idling(*this, lock);
            return idle();
        }
        std::condition_variable_any bell;
        const auto entry = sleepers_.emplace(result, &bell);
        bell.wait_for(lock, std::chrono::nanoseconds(std::min(limit_ns, kLongestWaitNs)));
        sleepers_.erase(entry);
        if (heir_ == &bell) heir_ = nullptr;
    }
    void on_result(std::uint64_t result) {
        if (sleepers_.empty()) return;
        for (const std::uint64_t key : {result, kAnyResult}) {
            for (auto [each, end] = sleepers_.equal_range(key); each != end; ++each)
                each->second->notify_one();
        }
    }
    /// Call it when a thread stops waiting. If no other polls, one is woken to do so.
    void hand_over() {
        if (is_idling_ || heir_ != nullptr || sleepers_.empty()) return;
        heir_ = sleepers_.rbegin()->second;
        heir_->notify_one();
    }
    [[nodiscard]] bool has_waiters() const noexcept { return is_idling_ || !sleepers_.empty(); }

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
    bool is_idling_ = false;
    std::multimap<std::uint64_t, std::condition_variable_any*> sleepers_;
    std::condition_variable_any* heir_ = nullptr;  // It has been woken to poll.
};

}  // namespace tern::cluster
