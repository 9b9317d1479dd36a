#pragma once
// Which of a fixed set of tasks are ready, and whom each makes ready by its work. It does no I/O,
// so the simulator runs it as the scheduler does.
//
// Thread safety: any thread. A task runs on one thread at a time.

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "tern/platform/thread_settings.hpp"

namespace tern::platform {

/// Bit i stands for task i.
using TaskSet = std::uint32_t;

struct Task {
    /// Does one duty cycle, and returns the amount of work. It must not throw.
    std::function<int()> work;
    TaskSet consumers = 0;  ///< the other tasks that read what this one writes
    bool has_descriptors = false;
    /// Its own thread. A task without one never leaves the thread of the scheduler's owner.
    std::optional<ThreadPlace> place{};
    /// It sends what the others have written, also when their housekeeping reports no work.
    bool sends = false;
    /// If it is set, it follows each duty cycle with work, and returns the consumers that cannot
    /// act on that work.
    std::function<TaskSet()> unaffected{};
};

class TaskGraph {
  public:
    /// `order` is that of a pass, in which a task may occur more than once.
    TaskGraph(std::vector<Task> tasks, std::vector<std::size_t> order)
        : tasks_(std::move(tasks)), order_(std::move(order)) {
        for (std::size_t i = 0; i < tasks_.size(); ++i)
            senders_ |= tasks_[i].sends ? TaskSet{1} << i : 0;
    }

    [[nodiscard]] const std::vector<Task>& tasks() const noexcept { return tasks_; }
    [[nodiscard]] TaskSet all() const noexcept { return (TaskSet{1} << tasks_.size()) - 1; }
    [[nodiscard]] TaskSet ready() const noexcept { return ready_.load(); }
    /// The next duty cycles of these tasks see what the caller has written.
    void mark(TaskSet tasks) noexcept { ready_.fetch_or(tasks); }

    /// Runs the ready tasks among `own()`, which can change during a long duty cycle. It skips one
    /// that is still running. `on_marked` takes the tasks that work has made ready.
    int pass(const auto& own, const auto& on_marked) {
        int sum = 0;
        for (const std::size_t index : order_) {
            const TaskSet bit = TaskSet{1} << index;
            if ((ready() & own() & bit) == 0 || (running_.fetch_or(bit) & bit) != 0) continue;
            ready_.fetch_and(~bit);
            const Task& task = tasks_[index];
            const int work = task.work();
            const TaskSet unaffected = work > 0 && task.unaffected ? task.unaffected() : 0;
            running_.fetch_and(~bit);
            if (work <= 0) continue;
            sum += work;
            const TaskSet marked = (task.consumers & ~unaffected) | bit;
            mark(marked);
            on_marked(marked);
        }
        return sum;
    }

    /// Follows a pass without work in which the tasks have done their housekeeping.
    int flush(const auto& own, const auto& on_marked) {
        mark(senders_);
        on_marked(senders_);
        return pass(own, on_marked);
    }

  private:
    const std::vector<Task> tasks_;
    const std::vector<std::size_t> order_;
    TaskSet senders_ = 0;
    std::atomic<TaskSet> ready_{0};
    std::atomic<TaskSet> running_{0};
};

}  // namespace tern::platform
