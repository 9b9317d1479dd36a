#include "tern/platform/lending_runner.hpp"

#include <algorithm>
#include <utility>

#include "tern/platform/posix/thread.hpp"

namespace tern::platform {

LendingRunner::LendingRunner(Agent& agent, const Clock& clock, ErrorHandler error_handler)
    : agent_(agent),
      clock_(clock),
      invoker_(agent, error_handler),
      runner_(*this, make_idle_strategy("noop"), std::move(error_handler)) {
    own_wakes_.add(events_.descriptor());
    invoker_.start();
}

void LendingRunner::close() {
    runner_.request_stop();
    bell_.ring();
    runner_.close();
    on_close();  // The thread may never have started.
}

void LendingRunner::on_close() {
    const std::scoped_lock lock(duty_);
    const posix::WakeSet::Scope scope(events_);
    may_lend_ = false;
    events_.ticks().begin_pass(clock_.nano_time(), false);
    invoker_.close();
}

/// It needs duty_.
LendingRunner::Slice LendingRunner::run_slice() {
    const posix::WakeSet::Scope scope(events_);
    const std::int64_t begin_ns = clock_.nano_time();
    Slice slice{begin_ns, begin_ns, true};
    events_.poll();
    int sum = 0;
    while (slice.has_more_work && slice.end_ns < begin_ns + kSliceNs) {
        events_.ticks().begin_pass(slice.end_ns, events_.lists_ready());
        const int work = invoker_.invoke();
        sum += work;
        slice.has_more_work = work > 0;
        slice.end_ns = clock_.nano_time();
    }
    if (!slice.has_more_work) slice.next_ns = events_.ticks().begin_sleep(slice.end_ns);
    if (!events_.lists_ready() || !own_wakes_.lists_ready())
        slice.next_ns = std::min(slice.next_ns, slice.end_ns + kSliceNs);
    measure_load(begin_ns, slice.end_ns, sum);
    return slice;
}

/// The agent returns when it takes half of a thread's time, and is lent again below a third.
void LendingRunner::measure_load(std::int64_t begin_ns, std::int64_t end_ns, int work) {
    if (work >= kBatchWork) batch_ns_ = end_ns;
    busy_ns_ += end_ns - begin_ns;
    if (const std::int64_t period_ns = end_ns - period_begin_ns_; period_ns >= kLoadPeriodNs) {
        is_busy_ = std::exchange(busy_ns_, 0) >= period_ns / (is_busy_ ? 3 : 2);
        period_begin_ns_ = end_ns;
    }
    may_lend_.store(invoker_.is_running() && !is_busy_ && end_ns >= batch_ns_ + kAfterBatchNs,
                    std::memory_order_relaxed);
}

int LendingRunner::do_work() {
    const posix::WakeSet::Scope scope(own_wakes_);
    static_cast<void>(bell_.take());
    std::unique_lock lock(duty_);
    const Slice slice = run_slice();
    own_wake_ns_ = slice.next_ns;
    lock.unlock();
    if (const bool is_lent = slice.end_ns < loan_end_ns_;
        std::exchange(is_lent_, is_lent) != is_lent)
        own_wakes_.set_muted(events_.descriptor(), is_lent);
    if (slice.next_ns > slice.end_ns) bell_.park(slice.next_ns - slice.end_ns);
    return 0;
}

void LendingRunner::renew_loan(posix::WakeSet& host, bool is_wanted) {
    const bool was_lent = host_number_ == host.number();
    if (is_wanted && !was_lent) host.add(events_.descriptor());
    if (!is_wanted && was_lent) host.remove(events_.descriptor());
    loan_end_ns_ = is_wanted ? clock_.nano_time() + kLoanNs : INT64_MIN;
    const std::uint64_t number = is_wanted ? host.number() : 0;
    if (std::exchange(host_number_, number) != number) bell_.ring();
}

int LendingRunner::visit(bool is_welcome) {
    posix::WakeSet& host = posix::WakeSet::of_this_thread();
    if (!host.ticks().is_between()) renew_loan(host, is_welcome && host.lists_ready() && may_lend_);
    const bool is_readable = std::exchange(host_polls_, host.polls()) != host.polls() &&
                             std::ranges::count(host.ready(), events_.descriptor()) > 0;
    if (!(std::exchange(has_more_work_, false) || is_readable) || host_number_ == 0) return 0;
    // The host must not block, because an agent that is closing may be waiting for it.
    const std::unique_lock lock(duty_, std::try_to_lock);
    if (!lock) {
        posix::yield_thread();  // It may have taken the CPU from the own thread.
        return 0;
    }
    const Slice slice = run_slice();
    has_more_work_ = slice.has_more_work;
    if (!has_more_work_ && slice.next_ns < own_wake_ns_) {
        own_wake_ns_ = slice.next_ns;
        bell_.ring();
    }
    return has_more_work_ ? 1 : 0;
}

}  // namespace tern::platform
