#pragma once
// Runs a fixed set of tasks when they are ready, and sleeps when none is.
//
// A task becomes ready when a task that feeds it has done work, when one of its descriptors is
// readable, or at a deadline that it has given to Clock::wake_by(). All tasks also run at a tick
// (ticks.hpp).
//
// The tasks share the owner's thread, so that work passes between them without a wake-up. They
// spread to a thread each while that thread is blocked or overloaded, and gather again afterwards.
//
// Thread safety: the owner's thread, unless a function says otherwise.

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/clock.hpp"
#include "tern/platform/posix/shared_bell.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/platform/task_graph.hpp"

namespace tern::platform {

class Scheduler {
  public:
    /// The tasks spread when their work has taken four fifths of a CPU for this long.
    static constexpr std::int64_t kSpreadPeriodNs = 100 * kNanosPerMilli;
    /// They gather when, together, it has taken less than two thirds of one for this long.
    static constexpr std::int64_t kGatherPeriodNs = 500 * kNanosPerMilli;

    enum class Spreading : std::uint8_t { when_blocked, under_load, always };

    /// For tasks that serve other processes. The owner's thread calls both functions.
    struct Clients {
        /// What the clients ring. While it returns null, the idle strategy waits instead.
        std::function<posix::SharedBell*()> bell{};
        /// Whether work can also arrive without a ring.
        std::function<bool()> need_polling{};
    };

    struct Options {
        std::vector<Task> tasks;
        std::vector<std::size_t> order;
        Spreading spreading = Spreading::when_blocked;
        /// If it is false, every task is always ready, and only the idle strategy waits.
        bool may_sleep = true;
        std::string idle_strategy = "backoff";  ///< for whenever a thread has to poll
        ErrorHandler error_handler{};           ///< for a thread that cannot be started or pinned
        std::int64_t (*cpu_time_ns)() noexcept = posix::thread_cpu_time_ns;
        /// If they are set, every pass runs all tasks with all their duties.
        Clients clients{};
    };

    Scheduler(Options options, const Clock& clock);
    /// stop_spreading() must have followed the last run().
    ~Scheduler();
    Scheduler(const Scheduler&) = delete;
    Scheduler& operator=(const Scheduler&) = delete;

    /// Runs the tasks that are ready, or waits until one is. Returns the work done.
    int run();
    /// Lets the other tasks work while one waits inside its duty cycle. It is for that task's
    /// thread, and returns false on any thread that is not running a task. `work_count` is that of
    /// the waiting task.
    bool run_others(int work_count);
    /// Runs `action` as if it were a task of the owner's thread.
    void run_as_task(const std::function<void()>& action);
    /// Returns when the other threads have ended. The next run() allows them again.
    void stop_spreading();

    // Any thread may call the rest.

    /// Makes all tasks ready.
    void wake() noexcept;
    /// While this is true, work can arrive without a signal, and so no thread sleeps for long.
    void set_polling(bool is_polling) noexcept;
    /// Spreads the tasks if the owner's thread has been in one duty cycle since the previous call.
    /// One thread at a time calls it.
    void check_progress();
    [[nodiscard]] bool is_polling() const noexcept { return is_polling_.load(); }
    [[nodiscard]] bool is_spread() const noexcept { return is_spread_.load(); }

  private:
    class Lane;

    void ring(TaskSet tasks, const Lane* from) noexcept;
    void spread();
    void gather() noexcept;
    void allow_spreading();
    void balance(std::int64_t now_ns);

    const Options options_;
    const Clock& clock_;
    TaskGraph graph_{options_.tasks, options_.order};
    TaskSet movable_ = 0;
    TaskSet with_descriptors_ = 0;
    std::vector<std::unique_ptr<Lane>> lanes_;  // The first is the owner's.
    std::atomic<bool> is_spread_{false};
    std::atomic<bool> is_polling_{false};
    std::atomic<bool> may_spread_{false};
    std::mutex threads_mutex_;
    bool has_reported_ = false;
    std::uint64_t checked_passes_ = 0;
    std::int64_t period_begin_ns_ = 0;
    bool was_spread_ = false;  // when the period began
};

}  // namespace tern::platform
