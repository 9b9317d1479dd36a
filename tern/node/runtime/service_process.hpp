#pragma once
// What every server process has: a log, a request to stop, and notifications to systemd.
//
//     ServiceProcess process(platform);              // before anything is started
//     const auto driver = MediaDriver::launch(...);
//     process.ready({driver->aeron_directory()});
//     process.wait();
//     process.closing();
//     driver->close();
//
// Thread safety: one thread; stop() from any.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/platform.hpp"
#include "tern/platform/posix/service_manager.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::node {

/// Only the components that this process runs count.
[[nodiscard]] bool has_fresh_heartbeats(const std::vector<std::string>& directories,
                                        const platform::Platform& platform) noexcept;

/// `Stop` is platform::StopFlag if the process handles its own signals.
template <typename Stop = platform::posix::ShutdownSignal>
class ServiceProcess {
  public:
    explicit ServiceProcess(const platform::Platform& platform, Stop& stop = Stop::of_process())
        : platform_(platform), stop_(stop), manager_(platform.system) {
        begin_log();
    }

    [[nodiscard]] Stop& stop() noexcept { return stop_; }

    /// From now on, the watchdog is pinged while the components in these directories are alive.
    void ready(std::vector<std::string> directories) {
        directories_ = std::move(directories);
        manager_.tell("READY=1");
        if (std::exchange(is_restarting_, false)) set_watchdog(0);
    }
    /// Nothing has a heartbeat until the next ready(), so the watchdog allows the restart as much
    /// time as systemd allows a start by default.
    void restarting() {
        constexpr std::int64_t kLongestStartNs = 90 * kNanosPerSecond;
        is_restarting_ = true;
        set_watchdog(kLongestStartNs);
    }
    /// Returns when the process must stop.
    void wait() {
        const std::int64_t interval_ns = manager_.watchdog_interval_ns();
        while (!stop_.wait(interval_ns > 0 ? interval_ns : -1)) ping_watchdog();
    }
    /// Replaces wait() in a duty cycle. Returns false when the process must stop.
    [[nodiscard]] bool goes_on() {
        if (manager_.watchdog_interval_ns() > 0 && platform_.clock.nano_time() >= next_ping_ns_) {
            next_ping_ns_ = platform_.clock.nano_time() + manager_.watchdog_interval_ns();
            ping_watchdog();
        }
        return !stop_.is_raised();
    }
    /// Call it when a part has failed in a way that a restart cures. Returns false if the process
    /// must exit instead, because it was asked to, or because it keeps failing.
    [[nodiscard]] bool may_restart() {
        constexpr std::int64_t kShortestRunNs = 5 * kNanosPerSecond;
        const std::int64_t now_ns = platform_.clock.nano_time();
        if (now_ns < std::exchange(next_restart_ns_, now_ns + kShortestRunNs)) return false;
        stop_.lower();
        restarting();
        return !stop_.is_requested();
    }

    void closing() { manager_.tell("STOPPING=1"); }

  private:
    /// Begins a new timeout, which is never shorter than the unit's own.
    void set_watchdog(std::int64_t timeout_ns) {
        if (manager_.watchdog_interval_ns() == 0) return;
        timeout_ns = std::max(timeout_ns, 2 * manager_.watchdog_interval_ns());
        manager_.tell("WATCHDOG=1");
        manager_.tell("WATCHDOG_USEC=" + std::to_string(timeout_ns / kNanosPerMicro));
    }
    void ping_watchdog() {
        if (has_fresh_heartbeats(directories_, platform_)) manager_.tell("WATCHDOG=1");
    }

    platform::Platform platform_;
    Stop& stop_;
    platform::posix::ServiceManager manager_;
    std::vector<std::string> directories_;
    std::int64_t next_ping_ns_ = 0;
    std::int64_t next_restart_ns_ = INT64_MIN;
    bool is_restarting_ = false;
};

}  // namespace tern::node
