#include "tern/cluster/service/service_watcher.hpp"

#include <cstdlib>
#include <utility>

namespace tern::cluster {

void exit_without_closing() noexcept { std::_Exit(1); }

namespace {

std::function<void(const std::string&)> exit_after(const ErrorHandler& log) {
    return [log](const std::string& failure) {
        log(Error(failure));
        exit_without_closing();
    };
}

}  // namespace

ServiceWatcher::ServiceWatcher(ServiceContainer& container, Hooks hooks)
    : container_(container),
      hooks_(std::move(hooks)),
      runner_(*this, platform::make_idle_strategy("backoff"), [this](const std::exception& error) {
          if (hooks_.on_warning) hooks_.on_warning(error);
      }) {
    runner_.start();
}

ServiceWatcher::ServiceWatcher(ServiceContainer& container, const ErrorHandler& log)
    : ServiceWatcher(container, Hooks{.on_warning = log,
                                      .on_blocked_close = exit_after(log),
                                      .on_hang = exit_after(log)}) {}

int ServiceWatcher::do_work() {
    check();
    if (hooks_.on_check) hooks_.on_check();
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
    if (!slow.progress.empty() && hooks_.on_progress) {
        hooks_.on_progress(slow.progress);
    } else if (!slow.progress.empty() && hooks_.on_warning) {
        hooks_.on_warning(Error(slow.progress, kGenericError, Severity::warn));
    }
    if (slow.is_hung && hooks_.on_hang) {
        hooks_.on_hang(slow.text +
                       ", and has exceeded tern.cluster.store.time.limit three times over. "
                       "The member exits, so that another can lead. Start it again");
    }
    if (slow.blocks_close && hooks_.on_blocked_close) {
        hooks_.on_blocked_close("cannot stop gracefully, because " + slow.text);
    }
}

}  // namespace tern::cluster
