#pragma once
// Lets a service's callback take any time. Another thread sends the container's heartbeats
// meanwhile, and names a callback that has not returned (CST-16.1).

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "tern/client/aeron.hpp"
#include "tern/cluster/service/service_container.hpp"
#include "tern/memory/cluster_mark_file.hpp"

namespace tern::cluster {

/// This counter exists only while a callback is slow. Its label is the description.
inline constexpr std::int32_t kSlowCallbackTypeId = 287;

/// Returns the description, or an empty text. Without `service_id`, every service counts.
[[nodiscard]] std::string find_slow_callback(const memory::CountersReader& counters,
                                             std::int32_t cluster_id,
                                             std::optional<std::int32_t> service_id = {});

class CallbackWatch {
  public:
    /// Marks the time in which the container's thread runs the service. A nested one does nothing.
    class Scope {
      public:
        /// `callback` is a string literal. The watch may be null.
        Scope(CallbackWatch* watch, const char* callback, std::int64_t log_position) noexcept
            : watch_(watch != nullptr && watch->callback_.load(std::memory_order_relaxed) == nullptr
                         ? watch
                         : nullptr) {
            if (watch_ == nullptr) return;
            watch_->note_progress();
            watch_->log_position_.store(log_position, std::memory_order_relaxed);
            watch_->callback_.store(callback, std::memory_order_release);
        }
        ~Scope() {
            if (watch_ != nullptr) watch_->callback_.store(nullptr, std::memory_order_relaxed);
        }
        Scope(const Scope&) = delete;
        Scope& operator=(const Scope&) = delete;

      private:
        CallbackWatch* watch_;
    };

    /// While it exists, the other thread calls `remind` at each check that finds the same callback
    /// running.
    class Reminder {
      public:
        Reminder(CallbackWatch& watch, const std::function<void()>& remind) : watch_(watch) {
            set(&remind);
        }
        ~Reminder() { set(nullptr); }
        Reminder(const Reminder&) = delete;
        Reminder& operator=(const Reminder&) = delete;

      private:
        void set(const std::function<void()>* remind) {
            const std::scoped_lock lock(watch_.mutex_);
            watch_.remind_ = remind;
        }

        CallbackWatch& watch_;
    };

    CallbackWatch(const platform::Clock& clock, std::int32_t cluster_id, std::int32_t service_id)
        : clock_(clock), cluster_id_(cluster_id), service_id_(service_id) {}

    // For the container's thread.
    void attach(std::shared_ptr<client::Aeron> aeron, memory::ClusterMarkFile& mark_file);
    void detach() noexcept;
    void note_progress() noexcept {
        progress_.store(progress_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    }
    /// The current callback has loaded or saved this much of a snapshot. `verb` is a string
    /// literal, or null when that has ended.
    void note_snapshot(const char* verb, std::int64_t bytes = 0) noexcept {
        snapshot_bytes_.store(bytes, std::memory_order_relaxed);
        snapshot_verb_.store(verb, std::memory_order_relaxed);
    }
    /// A service's callback for an entry that takes three times as long counts as hung. 0 is none.
    void limit_callbacks(std::int64_t limit_ns) noexcept {
        limit_ns_.store(limit_ns, std::memory_order_relaxed);
    }
    /// The container is about to process the driver's events.
    void note_tick() noexcept { checks_since_tick_.store(0, std::memory_order_relaxed); }
    /// Events may be waiting, so the container should tick before it reads on.
    [[nodiscard]] bool is_tick_overdue() const noexcept {
        return checks_since_tick_.load(std::memory_order_relaxed) > 1;
    }

    /// For the other thread. `interrupt_ns` is when the service had to stop, or INT64_MAX.
    [[nodiscard]] SlowCallback check(std::int64_t interrupt_ns);

  private:
    void withdraw_report() noexcept;
    [[nodiscard]] std::string describe_snapshot(std::int64_t now_ns);

    const platform::Clock& clock_;
    std::int32_t cluster_id_;
    std::int32_t service_id_;

    std::atomic<const char*> callback_{nullptr};
    std::atomic<std::int64_t> log_position_{0};
    std::atomic<std::uint64_t> progress_{0};
    std::atomic<std::int64_t> checks_since_tick_{0};
    std::atomic<std::int64_t> limit_ns_{0};
    std::atomic<const char*> snapshot_verb_{nullptr};
    std::atomic<std::int64_t> snapshot_bytes_{0};

    // This guards the rest. It is recursive because simulated threads share a real one.
    std::recursive_mutex mutex_;
    std::shared_ptr<client::Aeron> aeron_;
    memory::ClusterMarkFile* mark_file_ = nullptr;
    const std::function<void()>* remind_ = nullptr;
    std::uint64_t seen_progress_ = 0;
    std::int64_t seen_ns_ = 0;
    std::int64_t checks_without_progress_ = 0;
    std::optional<std::int64_t> snapshot_since_ns_;
    std::int64_t next_progress_ns_ = 0;
    std::optional<std::int64_t> report_id_;  // the counter's registration
};

}  // namespace tern::cluster
