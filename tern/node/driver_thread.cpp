#include "tern/node/driver_thread.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "tern/platform/posix/thread.hpp"

namespace tern::node {

using platform::posix::WakeSet;

DriverThread::DriverThread(driver::DriverContext driver, client::Context client,
                           const platform::Platform& platform)
    : idle_(platform::make_idle_strategy(driver.shared_idle_strategy.name,
                                         driver.shared_idle_strategy.options)),
      may_sleep_(driver.shared_idle_strategy.name == "backoff"),
      driver_(std::move(driver), with_hooks(std::move(client)), platform) {
    if (may_sleep_) {
        own_wakes_.add(sockets_.descriptor());
        caller_wakes_.add(sockets_.descriptor());
    }
    const auto& context = driver_.driver().context();
    runner_.start(context.threads.place(role_name(), context.conductor_cpu_affinity));
}

DriverThread::~DriverThread() {
    if (const std::scoped_lock lock(duty_); !is_stopped_) driver_.hurry();
    own_bell_.ring();
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = platform().clock.nano_time() + kNanosPerSecond;
    while (!runner_.is_finished() && driver_.has_publications() &&
           platform().clock.nano_time() < deadline_ns)
        idle->idle(0);
    stop();
}

client::Context DriverThread::with_hooks(client::Context client) {
    client.wake_driver = [this] { own_bell_.ring(); };
    client.flush_driver = [this] { flush(); };
    return client;
}

void DriverThread::stop() {
    runner_.request_stop();
    own_bell_.ring();
    runner_.close();
    const std::scoped_lock lock(duty_);
    is_stopped_ = true;
}

/// It needs duty_.
DriverThread::Cycle DriverThread::run_cycle(bool has_written, bool reads_sockets) {
    const WakeSet::Scope scope(sockets_);
    if (reads_sockets && may_sleep_) sockets_.poll();
    platform::Ticks& ticks = sockets_.ticks();
    ticks.begin_pass(platform().clock.nano_time(), may_sleep_);
    Cycle cycle{.work = driver_.invoke(), .now_ns = platform().clock.nano_time()};
    cycle.is_active = driver_.has_received_data() || has_written;
    if (cycle.is_active) ticks.note_activity();
    if (cycle.is_active || (cycle.work > 0 && ticks.is_active(cycle.now_ns))) announce_news();
    cycle.next_ns =
        cycle.work > 0 ? cycle.now_ns : std::max(ticks.begin_sleep(cycle.now_ns), cycle.now_ns);
    return cycle;
}

int DriverThread::do_work() {
    const WakeSet::Scope scope(may_sleep_ ? own_wakes_ : sockets_);
    const bool has_rung = own_bell_.take();
    const Cycle cycle = [&] {
        const std::scoped_lock lock(duty_);
        const Cycle own = run_cycle(has_rung, true);
        own_wake_ns_ = own.next_ns;
        return own;
    }();
    if (cycle.is_active)
        polling_end_ns_.store(cycle.now_ns + kPollingNs, std::memory_order_relaxed);
    if (cycle.work > 0 || cycle.is_active || !may_sleep_) {
        idle_->idle(cycle.is_active ? 1 : cycle.work);
    } else if (cycle.now_ns < polling_end_ns_.load(std::memory_order_relaxed) && !is_attended_) {
        own_bell_.wait([this] { idle_->idle(0); });
    } else {
        own_bell_.park(cycle.next_ns - cycle.now_ns);
    }
    return cycle.work;
}

/// Only the first message after a wait is sent at once. The driver's thread sends the rest of a
/// burst, in batches.
void DriverThread::flush() {
    if (!may_flush_.load(std::memory_order_relaxed) || !may_flush_.exchange(false))
        return own_bell_.ring();
    const std::unique_lock lock(duty_, std::try_to_lock);
    if (!lock || is_stopped_) return own_bell_.ring();
    const WakeSet::Scope scope(sockets_);
    const bool was_active = sockets_.ticks().is_active(platform().clock.nano_time());
    // A long message needs more than one duty cycle, and the caller may not come back to wait.
    const bool is_sent = driver_.invoke_driver() > 0 && driver_.invoke_driver() == 0;
    if (!is_sent || !was_active || sockets_.ticks().deadline_ns() < own_wake_ns_) own_bell_.ring();
}

void DriverThread::announce_news() {
    ++news_;
    caller_bell_.ring();
    if (sleepers_ == 0) return;
    std::unique_lock until_they_sleep(mutex_);
    const auto loops = std::exchange(loops_, {});
    sleepers_ -= static_cast<int>(loops.size());
    until_they_sleep.unlock();
    has_news_.notify_all();
    for (const auto& each : loops) {
        if (const auto loop = each.lock()) loop->raise();
    }
}

void DriverThread::raise_at_news(
    const std::shared_ptr<platform::posix::LoopDescriptor>& descriptor) {
    polling_end_ns_.store(0, std::memory_order_relaxed);
    may_flush_.store(true, std::memory_order_relaxed);
    const std::scoped_lock lock(mutex_);
    if (loops_.insert(descriptor).second) ++sleepers_;
}

void DriverThread::await_news(std::uint64_t seen, std::int64_t timeout_ns) {
    for (int i = 0; !may_sleep_ && i < kMaxYields && news_ == seen; ++i)
        platform::posix::yield_thread();
    if (news_ != seen) return;
    timeout_ns = std::min(timeout_ns, platform::Ticks::kQuietIntervalNs);
    if (may_sleep_ && !is_attended_.exchange(true)) return attend(seen, timeout_ns);
    std::unique_lock lock(mutex_);
    ++sleepers_;
    has_news_.wait_for(lock, std::chrono::nanoseconds(timeout_ns), [&] { return news_ != seen; });
    --sleepers_;
}

void DriverThread::attend(std::uint64_t seen, std::int64_t timeout_ns) {
    const WakeSet::Scope scope(caller_wakes_);
    polling_end_ns_.store(0, std::memory_order_relaxed);
    const std::int64_t end_ns = platform().clock.nano_time() + timeout_ns;
    bool has_parked = false;
    for (bool is_done = false; !is_done;) {
        static_cast<void>(caller_bell_.take());
        Cycle cycle{.now_ns = platform().clock.nano_time(), .next_ns = end_ns};
        if (const std::scoped_lock lock(duty_); !is_stopped_) {
            cycle = run_cycle(false, has_parked);
            while (cycle.work > 0 && cycle.now_ns < end_ns) cycle = run_cycle(false, false);
            is_done = news_ != seen || cycle.now_ns >= end_ns;
            if (is_done && cycle.next_ns < own_wake_ns_) own_bell_.ring();
        } else {
            is_done = cycle.now_ns >= end_ns;
        }
        if (is_done) break;
        if (!std::exchange(has_parked, true)) own_wakes_.set_muted(sockets_.descriptor(), true);
        caller_bell_.park(std::min(cycle.next_ns, end_ns) - cycle.now_ns);
    }
    if (has_parked) own_wakes_.set_muted(sockets_.descriptor(), false);
    may_flush_.store(true, std::memory_order_relaxed);
    is_attended_ = false;
}

}  // namespace tern::node
