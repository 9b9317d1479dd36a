#include "tern/cluster/service/run_service.hpp"

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <string>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/base/escaped.hpp"
#include "tern/base/properties.hpp"
#include "tern/cluster/service/data_directory.hpp"
#include "tern/cluster/service/program_arguments.hpp"
#include "tern/cluster/service/service_container.hpp"
#include "tern/cluster/service/service_watcher.hpp"
#include "tern/memory/launch_once_free.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/service_manager.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::cluster {

namespace {

constexpr std::int64_t kSilentAfterMs = 10'000;  // as for tools that look at the mark file

void complain(const std::exception& error) { fmt::print(stderr, "{}\n", escaped(error.what())); }

/// Until it is to stop. Systemd's watchdog is told as long as the container shows life.
void wait_for_end(const ServiceContainer& container, platform::posix::ShutdownSignal& stop,
                  const platform::posix::ServiceManager& manager, platform::Clock& clock) {
    const std::int64_t interval_ns = manager.watchdog_interval_ns();
    while (!stop.wait(interval_ns > 0 ? interval_ns : -1)) {
        if (container.last_sign_of_life_ms() >= clock.epoch_ms() - kSilentAfterMs) {
            manager.tell("WATCHDOG=1");
        }
    }
}

/// Throws what made the container fail.
void run_container(ServiceContainerContext context, const platform::Platform& platform) {
    auto& stop = platform::posix::ShutdownSignal::of_process();
    std::string failure;  // read when the container's thread has ended
    const auto on_error = [&](const std::exception& error) {
        complain(error);
        if (dynamic_cast<const AgentTermination*>(&error) == nullptr) return;
        failure = error.what();
        stop.raise();
    };
    context.error_handler = complain;
    context.termination_hook = [&] { stop.raise(); };
    const auto container = memory::launch_once_free(
        platform, stop, [&] { return std::make_unique<ServiceContainer>(context, platform); });
    container->set_callback_error_handler(complain);
    const ServiceWatcher watcher(*container, complain);
    platform::AgentRunner runner(*container, platform::make_idle_strategy(context.idle_strategy),
                                 on_error);
    const platform::posix::ServiceManager manager(platform.system);
    runner.start(context.thread_place());
    manager.tell("READY=1");
    wait_for_end(*container, stop, manager, platform.clock);
    manager.tell("STOPPING=1");
    container->interrupt_after(kCallbackTimeoutNs);  // the service may still wait for somebody
    runner.close();
    if (!failure.empty()) throw Error(fmt::format("the service failed: {}", failure));
}

}  // namespace

int run_service(std::shared_ptr<ClusteredService> service, int argc, const char* const* argv) {
    try {
        if (has_program_flag(argc, argv, "--replay")) {
            throw Error(
                "this program cannot replay a log. Call tern::node::run_service_or_replay "
                "(tern/node/run_member.hpp) instead of run_service, and link tern-node");
        }
        const platform::Platform platform = platform::posix::make_platform();
        const std::array flags{SettingFlag{"--data", kDataDirectorySetting}};
        const Properties properties = read_program_arguments(argc, argv, flags, platform);
        auto context = ServiceContainerContext::from_properties(properties);
        for (const std::string& warning : properties.warnings()) {
            fmt::print(stderr, "warning: {}\n", warning);
        }
        context.service = std::move(service);
        run_container(std::move(context), platform);
        return 0;
    } catch (const std::exception& error) {
        complain(error);
        return 1;
    }
}

}  // namespace tern::cluster
