// tern node: media driver, archive and consensus module in one process, and a built-in service
// if wanted (upstream's ClusteredMediaDriver).

#include <fmt/format.h>

#include <atomic>
#include <cstdio>

#include "tern/node/builtin_services.hpp"
#include "tern/node/clustered_node.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/tools/buffer_room.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/configuration.hpp"
#include "tern/tools/driver_network.hpp"
#include "tern/tools/driver_profile.hpp"
#include "tern/tools/error_lines.hpp"
#include "tern/tools/member_log.hpp"
#include "tern/tools/metrics/metrics_service.hpp"
#include "tern/tools/own_hosts.hpp"
#include "tern/tools/service_process.hpp"
#include "tern/tools/text.hpp"
#include "tern/tools/thread_room.hpp"

namespace tern::tools {
namespace {

/// A node restarts itself to fetch a snapshot. After this many restarts without getting through an
/// election, it exits instead.
constexpr int kMaxRestarts = 3;

struct NodeOptions {
    ConfigurationArguments configuration;
    std::string service = "none";
};

node::NodeContext make_context(const NodeOptions& options, const Properties& properties,
                               const platform::Platform& platform) {
    auto service = node::make_builtin_service(options.service);
    node::NodeContext context = node::NodeContext::from_properties(properties, platform);
    // Read in any case: service containers beside the node may have the same settings.
    auto container = cluster::ServiceContainerContext::from_properties(properties);
    if (service) {
        context.container = std::move(container);
        context.container->service = std::move(service);
    }
    refuse_unknown_settings(properties);
    warn_of_unknown(archive::unknown_archive_settings(properties), "an archive", properties);
    warn_of_unknown(cluster::unknown_cluster_settings(properties), "a cluster", properties);
    context.archive.validate();
    context.module.validate();
    return context;
}

void say_started(const NodeOptions& options, const node::ClusteredNode& node,
                 const platform::Platform& platform) {
    const node::NodeContext& context = node.context();
    say("node started, pid {}", platform.system.process_id());
    say("  media driver      {}", context.driver.aeron_directory);
    say("  archive           {}", context.archive.archive_directory);
    say("  consensus module  {}, member {} of {}", context.module.cluster_directory,
        context.module.member_id, context.module.cluster_members);
    if (context.container) {
        say("  service           {} (built in)", options.service);
    } else if (context.module.service_count > 0) {
        say("waiting for {} service container(s) to attach", context.module.service_count);
    }
}

/// Returns what apply_driver_profile() does.
std::string choose_profile_and_threads(Properties& properties) {
    const int cpus = platform::posix::usable_cpus();
    std::string profile = apply_driver_profile(properties, cpus);
    // A node takes the driver's threading mode from its own setting.
    if (!profile.empty() && properties.find("aeron.threading.mode") == "DEDICATED" &&
        !properties.find("tern.node.threading")) {
        properties.set("tern.node.threading", "dedicated");
    }
    choose_node_threads(properties, cpus);
    return profile;
}

void close_node(node::ClusteredNode& node, ServiceProcess& process) {
    process.closing();
    say("{}", node.ended() ? "node has stopped, closing" : "asked to stop, closing");
    node.close();
    if (const std::string failure = node.failure(); !failure.empty()) {
        throw Error(fmt::format("the node failed: {}", one_line(failure)));
    }
    say("node closed");
}

void run(const NodeOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    ServiceProcess process(platform);
    platform::posix::ShutdownSignal& stop = process.stop();
    Properties properties = read_configuration(options.configuration, platform);
    const std::string profile = choose_profile_and_threads(properties);
    tell_of_short_buffers(choose_node_buffers(properties, room_for_driver(properties, platform)));
    DriverNetwork network(properties);
    metrics::OwnMetrics own_metrics(properties);
    ErrorLines errors(platform.clock, fallback_logger(properties));
    OwnHosts hosts(properties);
    node::NodeContext context = make_context(options, properties, platform);
    context.error_handler = [&errors](const std::exception& error) { errors(error); };
    context.on_end = [&stop] { stop.raise(); };
    context.driver.termination_hook = [&stop] { stop.raise(); };
    context.archive.event_sink = [](std::string_view line) { say("archive: {}", printable(line)); };
    log_elections(context.module);

    const platform::Platform drivers = network.start(platform);
    hosts.add(context.driver);
    hosts.add(context.archive);
    hosts.add(context.module);
    hosts.add_endpoint(own_metrics.listen());
    if (!hosts.await(platform, stop)) return;
    own_metrics.start({context.module.cluster_directory, context.archive.archive_directory},
                      platform);
    std::atomic<bool> is_restart_needed = false;
    std::atomic<int> restarts = 0;
    context.module.on_restart_needed = [&] { is_restart_needed = true; };
    context.module.on_elected = [&restarts, log = context.module.on_elected](auto... result) {
        restarts = 0;
        log(result...);
    };
    while (true) {
        const auto node = launch_once_free(
            platform, stop, [&] { return node::ClusteredNode::launch(context, drivers); });
        say_started(options, *node, platform);
        if (!profile.empty()) say("profile: {}", profile);
        process.ready(
            {node->context().module.cluster_directory, node->context().archive.archive_directory});
        process.wait();
        if (!node->ended() || !is_restart_needed.exchange(false) || ++restarts > kMaxRestarts) {
            return close_node(*node, process);
        }
        stop.lower();  // From here on, only a signal raises it.
        say("restarting the node");
        node->close();
        if (stop.is_raised()) break;
        if (context.container) {
            context.container->service = node::make_builtin_service(options.service);
        }
    }
    say("node closed");
}

std::string node_help() {
    return fmt::format(
        "{}\n\n"
        "Tern's own settings:\n"
        "  tern.node.threading=single|shared|dedicated\n"
        "        One thread in total, one per component, or one per agent. The default is\n"
        "        shared, or single with fewer than {} CPUs unless a sync level or a threading\n"
        "        mode is set.\n"
        "  tern.node.idle.strategy=backoff\n"
        "        Idle strategy of those threads: backoff, yield, spin, sleep-ns and others. The\n"
        "        default is aeron.cluster.idle.strategy.\n"
        "  tern.cluster.close.timeout=10s\n"
        "        How long a stopping node waits for acknowledgements.\n"
        "  tern.cluster.new.log=false\n"
        "        Start a new log even if the archive holds one that recording.log does not list.\n"
        "        By default such a start is refused.\n"
        "  tern.cluster.service.slow.session.limit=1s\n"
        "        How long a client that does not read its responses may block the service before\n"
        "        its session is closed.\n"
        "  tern.host.resolve.timeout=60s\n"
        "        How long to wait at startup for this node's own host names to resolve.\n\n"
        "Event logs are written in Aeron's format to stdout or to aeron.event.log.filename:\n"
        "  aeron.event.cluster.log=all   Elections, roles, states, sessions and consensus "
        "messages.\n"
        "        aeron.event.cluster.log.disable=CANVASS_POSITION,APPEND_POSITION,COMMIT_POSITION\n"
        "        omits the periodic messages.\n"
        "  aeron.event.archive.log=all   Archive requests, responses and session states.\n"
        "  aeron.event.log=admin         Driver events.\n\n"
        "A node exits when the cluster is shut down or aborted.\n\n"
        "Example: a single-member cluster that runs a counter. In node.properties:\n"
        "  aeron.cluster.members=0,localhost:9002,localhost:9003,localhost:9004,localhost:9005,"
        "localhost:8010\n"
        "  aeron.cluster.ingress.channel=aeron:udp\n"
        "  aeron.cluster.replication.channel=aeron:udp?endpoint=localhost:0\n"
        "  aeron.archive.control.channel=aeron:udp?endpoint=localhost:8010\n"
        "  aeron.archive.replication.channel=aeron:udp?endpoint=localhost:0\n"
        "$ tern node --service counter node.properties\n"
        "$ tern node --service counter -Dtern.node.threading=single node.properties\n"
        "$ tern node node.properties      # then attach your own service container\n",
        configuration_help(), kCpusForThreads);
}

}  // namespace

void add_node_command(Command& tern) {
    auto options = std::make_shared<NodeOptions>();
    Command command = tern.add_command(
        "node", "Run a cluster member: media driver, archive and consensus module");
    command
        .add_option("--service", options->service,
                    "Built-in service to run; none waits for an external service container")
        .one_of({"none", "echo", "counter", "kv"})
        .show_default();
    add_configuration_arguments(command, options->configuration);
    command.footer(node_help());
    command.run([options] { run(*options); });
}

}  // namespace tern::tools
