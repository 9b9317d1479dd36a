#include "tern/cluster/service/service_watcher.hpp"

#include <cstdlib>
#include <utility>

namespace tern::cluster {

void exit_without_closing() noexcept { std::_Exit(1); }

ServiceWatcher::ServiceWatcher(ServiceContainer& container, const platform::Clock& clock,
                               Hooks hooks)
    : container_(container),
      clock_(clock),
      hooks_(std::move(hooks)),
      runner_(*this, platform::make_idle_strategy("backoff"), [this](const std::exception& error) {
          if (hooks_.on_warning) hooks_.on_warning(error);
      }) {
    runner_.start();
}

ServiceWatcher::ServiceWatcher(ServiceContainer& container, const platform::Clock& clock,
                               const ErrorHandler& log)
    : ServiceWatcher(container, clock, Hooks{log, [log](const std::string& failure) {
                                                 log(Error(failure));
                                                 exit_without_closing();
                                             }}) {}

int ServiceWatcher::do_work() {
    if (const std::int64_t now_ns = clock_.nano_time(); now_ns >= next_check_ns_) {
        next_check_ns_ = now_ns + kServiceWatchIntervalNs;
        check();
    }
    if (const auto work = hooks_.stand_in ? hooks_.stand_in() : std::nullopt) return *work;
    if (stop_.wait(kServiceWatchIntervalNs)) runner_.request_stop();
    return 1;
}

void ServiceWatcher::check() {
    const SlowCallback slow = container_.watch();
    if (slow.is_new && hooks_.on_warning) {
        hooks_.on_warning(Error(slow.text + ". The member waits for it. To debug it, replay the "
                                            "log with --replay DIR --until POSITION",
                                kGenericError, Severity::warn));
    }
    if (slow.blocks_close && hooks_.on_blocked_close) {
        hooks_.on_blocked_close("cannot stop gracefully, because " + slow.text);
    }
}

}  // namespace tern::cluster
