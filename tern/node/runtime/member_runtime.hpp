#pragma once
// The life of a member's process: start, log, metrics, readiness, watchdog, restarts and stop.

#include <functional>
#include <optional>
#include <string>

#include "tern/base/properties.hpp"
#include "tern/node/builtin_services.hpp"
#include "tern/node/run_member.hpp"
#include "tern/node/runtime/service_process.hpp"

namespace tern::node {

struct MemberProgram {
    /// The user's service. Without it, `service` names a built-in one or "none", and defaults to
    /// the one that the data directory remembers.
    ServiceFactory make_service{};
    std::optional<std::string> service{};
    /// Called from another thread, repeatedly, while a callback keeps the member from stopping. By
    /// default the process exits with 1.
    std::function<void(const std::string& failure)> on_blocked_stop{};
    /// Runs the program again, with a RestartNote. It is called when a member that must restart has
    /// closed. Without it, the member restarts inside the process.
    std::function<void(const std::string& note)> exec{};
    std::function<decltype(make_builtin_service)> make_named_service = make_builtin_service;
};

/// Returns when the process is asked to stop or the cluster ends. Throws if the member fails.
/// `Stop` is ShutdownSignal or StopFlag.
template <typename Stop>
void run_member_process(Properties properties, const MemberProgram& program,
                        ServiceProcess<Stop>& process, const platform::Platform& platform);

}  // namespace tern::node
