#pragma once
// The thread that calls ServiceContainer::watch(). It must be destroyed before its container.

#include <functional>
#include <string>

#include "tern/cluster/service/service_container.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/stop_flag.hpp"

namespace tern::cluster {

/// Ends the process with exit code 1, and runs no destructor.
[[noreturn]] void exit_without_closing() noexcept;

class ServiceWatcher final : private Agent {
  public:
    /// All of them are optional, and run on the watcher's thread.
    struct Hooks {
        ErrorHandler on_warning;
        /// Called at every check while a callback keeps the container from closing.
        std::function<void(const std::string& failure)> on_blocked_close;
        std::function<void()> on_check{};
        /// Without it, on_warning gets the progress of a long load or save.
        std::function<void(std::string_view)> on_progress{};
        /// It must end the process, so that another member can lead.
        std::function<void(const std::string& failure)> on_hang{};
    };

    ServiceWatcher(ServiceContainer& container, Hooks hooks);
    /// For a process that runs only this container: a blocked close ends the process.
    ServiceWatcher(ServiceContainer& container, const ErrorHandler& log);
    ~ServiceWatcher() override { stop_.request_stop(); }
    ServiceWatcher(const ServiceWatcher&) = delete;
    ServiceWatcher& operator=(const ServiceWatcher&) = delete;

  private:
    int do_work() override;
    [[nodiscard]] std::string_view role_name() const override { return "service-watcher"; }
    void check();

    ServiceContainer& container_;
    Hooks hooks_;
    platform::StopFlag stop_;
    platform::AgentRunner runner_;  // This is last, because its thread uses the other members.
};

}  // namespace tern::cluster
