#pragma once
// In `single` mode one thread runs both the service and the other agents. While the service keeps
// that thread, a second thread stands in for the other agents.

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <utility>

namespace tern::node {

class SharedDuty {
  public:
    /// The owner offers the duty, or takes it back, for the life of this object.
    class Scope {
      public:
        Scope(SharedDuty& duty, bool is_offered)
            : duty_(duty), was_offered_(duty.set_offered(is_offered)) {}
        ~Scope() { duty_.set_offered(was_offered_); }
        Scope(const Scope&) = delete;
        Scope& operator=(const Scope&) = delete;

      private:
        SharedDuty& duty_;
        bool was_offered_;
    };

    /// Does `work` if the duty has been on offer ever since the previous call.
    std::optional<int> stand_in(const auto& work) {
        const std::uint64_t changes = changes_.load(std::memory_order_acquire);
        if (std::exchange(seen_changes_, changes) != changes || changes % 2 == 0)
            return std::nullopt;
        const std::scoped_lock lock(mutex_);
        if (changes_.load(std::memory_order_acquire) != changes) return std::nullopt;
        is_standing_in_ = true;
        const int result = work();
        is_standing_in_ = false;
        return result;
    }
    /// For whichever thread has the duty.
    [[nodiscard]] bool is_standing_in() const noexcept { return is_standing_in_; }

  private:
    /// Returns the previous state.
    bool set_offered(bool is_offered) {
        const std::uint64_t changes = changes_.load(std::memory_order_relaxed);
        if ((changes % 2 == 1) == is_offered) return is_offered;
        changes_.store(changes + 1, std::memory_order_release);
        if (!is_offered) {
            const std::scoped_lock until_stand_in_ends(mutex_);
        }
        return !is_offered;
    }

    std::atomic<std::uint64_t> changes_{0};  // odd while the duty is on offer
    std::uint64_t seen_changes_ = 0;
    bool is_standing_in_ = false;
    std::mutex mutex_;
};

}  // namespace tern::node
