#include "tern/platform/scheduler.hpp"

#include <algorithm>
#include <utility>

#include "tern/platform/agent_runner.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/lingering.hpp"
#include "tern/platform/posix/cpu_quota.hpp"
#include "tern/platform/posix/doorbell.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform {

/// The part of the scheduler that belongs to one thread.
class Scheduler::Lane final : private Agent {
  public:
    /// `own` is the task of a helper's lane, and 0 for the owner's.
    Lane(Scheduler& scheduler, TaskSet own, ThreadPlace place)
        : scheduler_(scheduler),
          own_(own),
          place_(std::move(place)),
          events_(scheduler.options_.may_sleep),
          idle_(make_idle_strategy(scheduler.options_.idle_strategy)) {}

    /// Makes the lane that of this thread.
    class Scope {
      public:
        explicit Scope(Lane& lane)
            : events_(lane.events_), previous_(std::exchange(current, &lane)) {}
        ~Scope() { current = previous_; }
        Scope(const Scope&) = delete;
        Scope& operator=(const Scope&) = delete;

      private:
        posix::WakeSet::Scope events_;
        Lane* previous_;
    };
    static inline thread_local Lane* current = nullptr;

    [[nodiscard]] bool belongs_to(const Scheduler& scheduler) const {
        return &scheduler == &scheduler_;
    }
    [[nodiscard]] TaskSet tasks() const noexcept {
        if (own_ != 0) return scheduler_.is_spread() ? own_ : 0;
        return scheduler_.is_spread() ? scheduler_.graph_.all() & ~scheduler_.movable_
                                      : scheduler_.graph_.all();
    }
    void ring() noexcept { bell_.ring(); }
    /// It is odd while the thread runs tasks.
    [[nodiscard]] std::uint64_t passes() const noexcept {
        return passes_.load(std::memory_order_relaxed);
    }
    std::int64_t take_load_ns() noexcept { return load_ns_.exchange(0, std::memory_order_relaxed); }
    [[nodiscard]] std::int64_t now_ns() const noexcept { return now_ns_; }

    int run() {
        const Scope scope(*this);
        count_passes(1);
        const std::int64_t begin_ns = now_ns_ = scheduler_.clock_.nano_time();
        const int work = pass(false);
        count_passes(1);
        if (work > 0) {
            lingering_.on_work(begin_ns);
            now_ns_ = scheduler_.clock_.nano_time();
            busy_ns_ += now_ns_ - begin_ns;
            if (busy_ns_ >= kLoadStepNs && scheduler_.options_.spreading == Spreading::under_load)
                report_load();
            idle_->reset();
            worked_ns_ = now_ns_;
            if (shared_bell_ != nullptr) shared_bell_->on_work();
        }
        if (!scheduler_.options_.may_sleep && tasks_ != 0) {
            if (work == 0) idle_->idle(0);
        } else if (work == 0) {
            wait();
        }
        return work;
    }

    /// A task that waits may be waiting for any other, so all of them are made ready.
    void run_others(int work_count) {
        count_passes(2);
        now_ns_ = scheduler_.clock_.nano_time();
        scheduler_.wake();
        if (pass(true) + work_count > 0) {
            idle_->reset();
        } else if (tasks_ != scheduler_.graph_.all()) {
            idle_->idle(0);
        }
    }

    void run_as_task(const std::function<void()>& action) {
        const Scope scope(*this);
        count_passes(1);
        action();
        count_passes(1);
    }

    /// Throws std::system_error if no thread can be started.
    void start_thread() {
        if (runner_) return;
        const auto& report = scheduler_.options_.error_handler;
        auto runner = std::make_unique<AgentRunner>(
            static_cast<Agent&>(*this), make_idle_strategy("noop"),
            report ? report : [](const std::exception&) {});
        runner->start(place_);
        runner_ = std::move(runner);
    }
    /// Asks the thread to end, and returns whether it has.
    bool stop_thread() {
        if (!runner_) return true;
        runner_->request_stop();
        ring();
        if (runner_->is_finished()) runner_.reset();
        return !runner_;
    }

  private:
    /// A thread that has work looks for readable descriptors this often.
    static constexpr std::int64_t kPollIntervalNs = 200 * kNanosPerMicro;
    static constexpr std::int64_t kLoadStepNs = 2 * kNanosPerMilli;
    static constexpr std::int64_t kUnusedParkNs = 60 * kNanosPerSecond;
    /// A new client that cannot ring waits at most this long for its first answer.
    static constexpr std::int64_t kClientTickNs = 40 * kNanosPerMilli;
    /// The bounds of the pause between two polls for such clients. Aeron's driver pauses for at
    /// least a third of the time since its last work, from 50 us to 1 ms.
    static constexpr std::int64_t kShortestPauseNs = 20 * kNanosPerMicro;
    static constexpr std::int64_t kLongestPauseNs = 700 * kNanosPerMicro;

    void on_start() override {
        if (place_.cpu == kNoCpu) posix::unpin_thread();
    }
    int do_work() override { return run(); }
    [[nodiscard]] std::string_view role_name() const override { return "scheduler"; }

    void count_passes(std::uint64_t count) noexcept {
        passes_.store(passes() + count, std::memory_order_relaxed);
    }

    /// More threads would not help one that polls in vain, or that waits for a CPU.
    void report_load() noexcept {
        const std::int64_t cpu_ns = scheduler_.options_.cpu_time_ns();
        const std::int64_t used_ns =
            std::max<std::int64_t>(cpu_ns - std::exchange(cpu_ns_, cpu_ns), 0);
        load_ns_.fetch_add(std::min(std::exchange(busy_ns_, 0), used_ns),
                           std::memory_order_relaxed);
    }

    int pass(bool is_nested) {
        static_cast<void>(bell_.take());  // What was marked before it rang is read below.
        const TaskSet tasks = this->tasks();
        if (std::exchange(tasks_, tasks) != tasks) {
            events_.clear();  // Each task adds its descriptors to the set of its new thread.
            events_.ticks().wake_by(now_ns_);
        }
        if (const TaskSet due = find_due(is_nested) & tasks; due != 0) scheduler_.graph_.mark(due);
        if (is_nested) events_.ticks().wake_by(now_ns_);  // The waiting task has missed this pass.
        const auto own = [&] { return tasks & this->tasks(); };
        const auto on_marked = [this](TaskSet marked) { scheduler_.ring(marked, this); };
        const int work = scheduler_.graph_.pass(own, on_marked);
        const bool is_polling = !scheduler_.options_.may_sleep || must_poll();
        if (work > 0 || is_polling || events_.ticks().is_between()) return work;
        return scheduler_.graph_.flush(own, on_marked);
    }

    /// Returns the tasks for which a deadline has passed or a descriptor is readable.
    TaskSet find_due(bool is_nested) noexcept {
        if (!scheduler_.options_.may_sleep) return scheduler_.graph_.all();
        const bool has_clients = static_cast<bool>(scheduler_.options_.clients.bell);
        if (events_.polls() == seen_polls_ &&
            (has_idled_ || has_clients || now_ns_ >= next_poll_ns_))
            events_.poll();
        has_idled_ = false;
        TaskSet due = 0;
        if (std::exchange(seen_polls_, events_.polls()) != events_.polls()) {
            next_poll_ns_ = now_ns_ + kPollIntervalNs;
            if (!events_.ready().empty()) due = scheduler_.with_descriptors_;
        }
        const bool is_spread = scheduler_.is_spread();
        if (is_spread) events_.ticks().note_activity();  // It cannot see that of the other threads.
        const bool runs_all = has_clients || must_poll();
        const bool is_tick =
            events_.ticks().begin_pass(now_ns_, !is_nested && !is_spread && !runs_all);
        return is_tick || runs_all ? scheduler_.graph_.all() : due;
    }

    [[nodiscard]] bool must_poll() const noexcept {
        return scheduler_.is_polling_.load(std::memory_order_relaxed) || !events_.lists_ready();
    }

    void wait() {
        if (tasks_ == 0) return bell_.park(kUnusedParkNs);
        has_idled_ = true;
        if (scheduler_.options_.clients.bell) return wait_for_clients();
        // A task is still ready here if another thread has not yet finished its duty cycle.
        if (must_poll() || (scheduler_.graph_.ready() & tasks_) != 0)
            return bell_.wait([this] { idle_->idle(0); });
        const std::int64_t end_ns = events_.ticks().begin_sleep(now_ns_);
        if (end_ns <= now_ns_) return;
        if (!lingering_.should_yield(now_ns_) || has_cpu_quota_ || scheduler_.is_spread())
            return bell_.park(end_ns - now_ns_);
        yield();
    }

    void wait_for_clients() {
        const Clients& clients = scheduler_.options_.clients;
        shared_bell_ = own_ == 0 ? clients.bell() : nullptr;
        if (shared_bell_ == nullptr || must_poll()) {
            if (shared_bell_ != nullptr) shared_bell_->watch();
            if (std::exchange(woken_, 0) != 0) events_.clear();  // An unread pipe would end parks.
            return bell_.wait([this] { idle_->idle(0); });
        }
        const int pipe = shared_bell_->descriptor();
        if (std::exchange(woken_, events_.number()) != events_.number()) events_.add(pipe);
        std::int64_t pause_ns =
            std::min(events_.ticks().begin_sleep(now_ns_), now_ns_ + kClientTickNs);
        if (pause_ns <= now_ns_) return;
        pause_ns -= now_ns_;
        bool yields = lingering_.should_yield(now_ns_);
        if (clients.need_polling()) {
            const std::int64_t waited_ns = now_ns_ - worked_ns_;
            yields = yields || (waited_ns < kShortestPauseNs && !lingering_.is_crowded(now_ns_));
            pause_ns =
                std::min(pause_ns, std::clamp(waited_ns / 8, kShortestPauseNs, kLongestPauseNs));
        }
        if (yields && !has_cpu_quota_) {
            shared_bell_->watch();
            return yield();
        }
        shared_bell_->wait(pause_ns, [&](std::int64_t duration_ns) {
            bell_.park(duration_ns);
            return std::ranges::count(events_.ready(), pipe) > 0;
        });
    }

    void yield() {
        posix::yield_thread();
        lingering_.on_yield(now_ns_, scheduler_.clock_.nano_time());
    }

    Scheduler& scheduler_;
    const TaskSet own_;
    const ThreadPlace place_;
    posix::WakeSet events_;
    posix::Doorbell bell_;
    std::unique_ptr<IdleStrategy> idle_;
    Lingering lingering_;
    const bool has_cpu_quota_ = posix::cpu_quota().has_value();  // Yielding would use it up.
    TaskSet tasks_ = 0;                                          // in the latest pass
    std::int64_t now_ns_ = 0;
    std::int64_t worked_ns_ = 0;
    posix::SharedBell* shared_bell_ = nullptr;
    std::uint64_t woken_ = 0;  // the number of the WakeSet that has the shared bell's pipe
    std::int64_t next_poll_ns_ = 0;
    std::uint64_t seen_polls_ = 0;
    bool has_idled_ = false;
    std::atomic<std::uint64_t> passes_{0};
    std::int64_t busy_ns_ = 0;
    std::int64_t cpu_ns_ = 0;
    std::atomic<std::int64_t> load_ns_{0};
    std::unique_ptr<AgentRunner> runner_;  // This is last, because its thread uses the rest.
};

Scheduler::Scheduler(Options options, const Clock& clock)
    : options_(std::move(options)), clock_(clock) {
    lanes_.push_back(std::make_unique<Lane>(*this, 0, ThreadPlace{}));
    for (TaskSet bit = 1; const Task& task : options_.tasks) {
        if (task.has_descriptors) with_descriptors_ |= bit;
        if (task.place) {
            movable_ |= bit;
            lanes_.push_back(std::make_unique<Lane>(*this, bit, *task.place));
        }
        bit <<= 1U;
    }
}

Scheduler::~Scheduler() = default;

int Scheduler::run() {
    allow_spreading();
    Lane& lane = *lanes_.front();
    const int work = lane.run();
    balance(lane.now_ns());
    return work;
}

bool Scheduler::run_others(int work_count) {
    if (Lane::current == nullptr || !Lane::current->belongs_to(*this)) return false;
    Lane::current->run_others(work_count);
    return true;
}

void Scheduler::run_as_task(const std::function<void()>& action) {
    may_spread_ = true;
    lanes_.front()->run_as_task(action);
}

void Scheduler::ring(TaskSet tasks, const Lane* from) noexcept {
    for (const auto& lane : lanes_) {
        if (lane.get() != from && (lane->tasks() & tasks) != 0) lane->ring();
    }
}

void Scheduler::wake() noexcept {
    graph_.mark(graph_.all());
    ring(graph_.all(), nullptr);
}

void Scheduler::set_polling(bool is_polling) noexcept {
    if (is_polling_.load(std::memory_order_relaxed) == is_polling) return;
    is_polling_.store(is_polling, std::memory_order_relaxed);
    wake();
}

// Threads ---------------------------------------------------------------------------------------

void Scheduler::allow_spreading() {
    if (may_spread_.load(std::memory_order_relaxed)) return;
    may_spread_ = true;
    if (options_.spreading == Spreading::always) spread();
}

void Scheduler::spread() {
    const std::scoped_lock lock(threads_mutex_);
    if (!may_spread_) return;
    try {
        for (std::size_t i = 1; i < lanes_.size(); ++i) lanes_[i]->start_thread();
    } catch (const std::exception& error) {
        if (options_.error_handler && !std::exchange(has_reported_, true)) {
            options_.error_handler(
                Error(std::string("cannot start a thread, so all agents keep sharing one: ") +
                          error.what() + ". Raise the limit on threads or memory",
                      kGenericError, Severity::warn));
        }
        return;
    }
    is_spread_ = true;
    for (const auto& lane : lanes_) lane->ring();
}

void Scheduler::gather() noexcept {
    is_spread_ = false;
    for (const auto& lane : lanes_) lane->ring();
}

void Scheduler::balance(std::int64_t now_ns) {
    const bool is_spread = this->is_spread();
    if (options_.spreading == Spreading::when_blocked && is_spread) gather();
    if (options_.spreading != Spreading::under_load) return;
    const std::int64_t period_ns = now_ns - period_begin_ns_;
    const bool has_changed = std::exchange(was_spread_, is_spread) != is_spread;
    if (!has_changed && period_ns < (is_spread ? kGatherPeriodNs : kSpreadPeriodNs)) return;
    period_begin_ns_ = now_ns;
    std::int64_t load_ns = 0;
    for (const auto& lane : lanes_) load_ns += lane->take_load_ns();
    if (has_changed) return;
    if (!is_spread && load_ns > period_ns / 5 * 4) spread();
    if (is_spread && load_ns < period_ns / 3 * 2) gather();
}

void Scheduler::check_progress() {
    const std::uint64_t passes = lanes_.front()->passes();
    if (std::exchange(checked_passes_, passes) == passes && passes % 2 == 1 && !is_spread())
        spread();
}

/// A helper may be waiting for a task that has moved here, so this thread keeps running them.
void Scheduler::stop_spreading() {
    {
        const std::scoped_lock until_threads_have_started(threads_mutex_);
        may_spread_ = false;
    }
    gather();
    const auto has_stopped = [](const auto& lane) { return lane->stop_thread(); };
    while (std::ranges::count_if(lanes_, has_stopped) < std::ssize(lanes_)) {
        const Lane::Scope scope(*lanes_.front());
        lanes_.front()->run_others(0);
        posix::yield_thread();
    }
}

}  // namespace tern::platform
