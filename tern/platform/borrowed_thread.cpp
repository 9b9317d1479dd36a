#include "tern/platform/borrowed_thread.hpp"

#include <fmt/format.h>

#include <system_error>
#include <utility>

namespace tern::platform {

BorrowedThread::BorrowedThread(Agent& agent, const std::int64_t& busy_ns, Clock& clock,
                               std::string thread_name, ErrorHandler error_handler)
    : agent_(agent),
      busy_ns_(busy_ns),
      clock_(clock),
      thread_name_(std::move(thread_name)),
      error_handler_(std::move(error_handler)),
      begin_ns_(clock.nano_time()),
      begin_busy_ns_(busy_ns) {}

int BorrowedThread::do_work() {
    if (runner_) {
        if (!runner_->is_finished()) return 0;
        runner_.reset();
    }
    const int work = agent_.do_work();
    if (work > 0 && may_leave_ && take_share().value_or(0) > kLeavesAbove) leave();
    return work;
}

int BorrowedThread::Away::do_work() {
    if (home_.take_share().value_or(1) < kReturnsBelow) {
        throw AgentTermination("little is left to do", true);
    }
    return home_.agent_.do_work();
}

void BorrowedThread::on_close() {
    runner_.reset();
    agent_.on_close();
}

std::optional<double> BorrowedThread::take_share() {
    const std::int64_t now_ns = clock_.nano_time();
    if (now_ns - begin_ns_ < kPeriodNs) return std::nullopt;
    const std::int64_t busy_ns = busy_ns_ - std::exchange(begin_busy_ns_, busy_ns_);
    const std::int64_t period_ns = now_ns - std::exchange(begin_ns_, now_ns);
    return static_cast<double>(busy_ns) / static_cast<double>(period_ns);
}

void BorrowedThread::leave() {
    try {
        runner_.emplace(away_, make_idle_strategy("backoff"), error_handler_).start();
    } catch (const std::system_error& error) {
        runner_.reset();
        may_leave_ = false;
        error_handler_(Error(fmt::format("could not start a dedicated thread for {}, which "
                                         "continues on its shared thread: {}",
                                         role_name(), error.what()),
                             kGenericError, Severity::warn));
    }
}

}  // namespace tern::platform
