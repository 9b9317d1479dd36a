// Parts of a clustered node as processes of their own, beside a driver and an archive that run
// already: `tern module` (upstream's ConsensusModule) and `tern service` (its
// ClusteredServiceContainer).

#include <fmt/format.h>

#include "tern/archive/archive_context.hpp"
#include "tern/cluster/consensus/consensus_module.hpp"
#include "tern/cluster/service/service_container.hpp"
#include "tern/cluster/service/service_watcher.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/node/builtin_services.hpp"
#include "tern/node/replay_flags.hpp"
#include "tern/node/runtime/member_log.hpp"
#include "tern/node/runtime/own_hosts.hpp"
#include "tern/node/runtime/service_process.hpp"
#include "tern/node/service_replay.hpp"
#include "tern/node/shared_event_log.hpp"
#include "tern/observe/error_lines.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/configuration.hpp"
#include "tern/tools/sql/sql_service.hpp"

namespace tern::tools {
namespace {

struct PartOptions {
    ConfigurationArguments configuration;
    std::string service;  ///< of `tern service`
    struct Given {
        std::optional<std::string> value;
        bool is_switched_on = false;
    };
    std::array<Given, node::kReplayFlags.size()> replay;
};

/// One part: what it tells of errors, and what ends it.
class PartProcess {
  public:
    explicit PartProcess(const platform::Platform& platform)
        : process_(platform), errors_(platform.clock) {}

    [[nodiscard]] ErrorHandler error_handler() {
        return [this](const std::exception& error) { errors_(error); };
    }
    [[nodiscard]] std::function<void()> termination_hook() {
        return [this] { stop().raise(); };
    }
    [[nodiscard]] platform::posix::ShutdownSignal& stop() noexcept { return process_.stop(); }

    /// Until the part ends itself or the process is asked to stop. Throws what made the part fail.
    void run(
        Agent& agent, const std::string& directory, const std::string& idle_strategy,
        platform::ThreadPlace place, const std::function<void()>& before_close = [] {}) {
        std::string failure;  // read when the agent's thread has ended
        platform::AgentRunner runner(agent, platform::make_idle_strategy(idle_strategy),
                                     [&](const std::exception& error) {
                                         errors_(error);
                                         if (dynamic_cast<const AgentTermination*>(&error)) {
                                             failure = error.what();
                                             stop().raise();
                                         }
                                     });
        runner.start(std::move(place));
        process_.ready({directory});
        process_.wait();
        process_.closing();
        before_close();
        runner.close();
        if (!failure.empty()) throw Error(fmt::format("stopped after a failure: {}", failure));
    }

  private:
    node::ServiceProcess<> process_;
    ErrorLines errors_;
};

struct ClusterParts {
    driver::DriverContext driver;
    node::OwnHosts hosts;
    cluster::ConsensusModuleContext module;
    cluster::ServiceContainerContext container;
};

ClusterParts read_parts(const Properties& properties, const platform::Platform& platform) {
    // All parts of a node may share one file: what is for the others is no mistake.
    static_cast<void>(archive::ArchiveContext::from_properties(properties));
    for (const char* name :
         {"tern.node.threading", "tern.node.idle.strategy", "tern.metrics.listen",
          "tern.metrics.host.names", "tern.driver.profile", "tern.driver.xdp.interfaces",
          "tern.driver.socket.busy.poll"}) {
        static_cast<void>(properties.find(name));
    }
    ClusterParts parts{driver::driver_context_from(properties, platform),
                       node::OwnHosts(properties),
                       cluster::ConsensusModuleContext::from_properties(properties),
                       cluster::ServiceContainerContext::from_properties(properties)};
    node::refuse_unknown_settings(properties);
    node::warn_of_unknown(archive::unknown_archive_settings(properties), "an archive", properties);
    node::warn_of_unknown(cluster::unknown_cluster_settings(properties), "a cluster", properties);
    return parts;
}

void run_module(const PartOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    PartProcess process(platform);
    const Properties properties = read_configuration(options.configuration, platform);
    ClusterParts parts = read_parts(properties, platform);
    cluster::ConsensusModuleContext& context = parts.module;
    context.may_archive_skip_syncs = !properties.find("aeron.archive.file.sync.level");
    context.validate();
    context.error_handler = process.error_handler();
    context.termination_hook = process.termination_hook();
    node::log_elections(context);
    parts.hosts.add(parts.driver);
    parts.hosts.use_separate_driver(parts.driver.aeron_directory);
    parts.hosts.add(context);
    if (!parts.hosts.await(platform, process.stop())) return;
    const node::OwnEventLog event_log(context.event_log, "CLUSTER", parts.driver.event_log,
                                      platform);
    const auto module = launch_once_free(platform, process.stop(), [&] {
        return std::make_unique<cluster::ConsensusModule>(context, platform);
    });
    say("consensus module started in {}, member {} of {}, pid {}", context.cluster_directory,
        context.member_id, context.cluster_members, platform.system.process_id());
    process.run(*module, context.cluster_directory, context.idle_strategy, context.thread_place());
    say("consensus module closed");
}

void run_service(const PartOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    PartProcess process(platform);
    const Properties properties = read_configuration(options.configuration, platform);
    cluster::ServiceContainerContext context = read_parts(properties, platform).container;
    context.service = make_named_service(options.service);
    context.error_handler = process.error_handler();
    context.termination_hook = process.termination_hook();
    const auto container = launch_once_free(platform, process.stop(), [&] {
        return std::make_unique<cluster::ServiceContainer>(context, platform);
    });
    say("service {} started for {}, pid {}", options.service, context.cluster_directory,
        platform.system.process_id());
    const cluster::ServiceWatcher watcher(*container, context.error_handler);
    const auto let_go = [&] {  // it may still wait for somebody
        container->interrupt_after(cluster::kCallbackTimeoutNs);
    };
    process.run(*container, context.cluster_directory, context.idle_strategy,
                context.thread_place(), let_go);
    say("service closed");
}

int replay_builtin_service(const PartOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    Properties properties = read_configuration(options.configuration, platform);
    for (std::size_t i = 0; i < options.replay.size(); ++i) {
        const auto& [value, is_switched_on] = options.replay.at(i);
        if (value || is_switched_on)
            cluster::set_from_flag(properties, node::kReplayFlags.at(i).flag,
                                   value.value_or("true"));
    }
    return node::replay_service(make_named_service(options.service),
                                node::replay_options_from(properties), platform);
}

void add_replay_options(Command& command, PartOptions& options) {
    for (std::size_t i = 0; i < options.replay.size(); ++i) {
        const auto& [flag, value_name, help] = node::kReplayFlags.at(i);
        auto& given = options.replay.at(i);
        const std::string name(flag.flag);
        Option option = flag.is_switch
                            ? command.add_flag(name, given.is_switched_on, help)
                            : command.add_option(name, given.value, help).value_name(value_name);
        if (i > 0) option.needs("--replay");
    }
}

constexpr std::string_view kServiceReplayHelp =
    "With --replay, the service applies a member's log instead of attaching, and changes no file.\n"
    "To see how it replied to the entry at position 4096:\n"
    "  tern service kv --replay data --until 4096\n";

constexpr std::string_view kPartHelp =
    "A node can run as several processes that share one property file. The module and the\n"
    "service exit when the cluster is shut down or aborted; the archive keeps running:\n"
    "  tern archive node.properties\n"
    "  tern module node.properties\n"
    "  tern service counter node.properties\n"
    "`tern node` runs all three in one process.\n";

}  // namespace

void add_module_command(Command& tern) {
    auto options = std::make_shared<PartOptions>();
    Command command =
        tern.add_command("module", "Run a consensus module that uses a running archive");
    add_configuration_arguments(command, options->configuration);
    command.footer(fmt::format("{}\n\n{}", configuration_help(), kPartHelp));
    command.run([options] { run_module(*options); });
}

void add_service_command(Command& tern) {
    auto options = std::make_shared<PartOptions>();
    Command command =
        tern.add_command("service", "Run a built-in service that attaches to a running node");
    command.add_option("SERVICE", options->service, "The service: echo, counter, kv or sql")
        .one_of({"echo", "counter", "kv", "sql"})
        .required();
    add_configuration_arguments(command, options->configuration);
    add_replay_options(command, *options);
    command.footer(fmt::format("{}\n\n{}\n{}\n{}", configuration_help(), kPartHelp,
                               kServiceReplayHelp, node::kReplayExitCodes));
    command.run_for_code([options] {
        if (options->replay.front().value) return replay_builtin_service(*options);
        run_service(*options);
        return kExitSuccess;
    });
}

}  // namespace tern::tools
