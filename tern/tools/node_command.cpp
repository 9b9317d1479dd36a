// tern node: media driver, archive and consensus module in one process, and a built-in service
// if wanted (upstream's ClusteredMediaDriver).

#include <fmt/format.h>

#include <cstdio>
#include <optional>
#include <string>

#include "tern/node/builtin_services.hpp"
#include "tern/node/clustered_node.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/node/node_loop.hpp"
#include "tern/node/source_ports.hpp"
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

struct NodeOptions {
    ConfigurationArguments configuration;
    std::optional<std::string> id;
    std::optional<std::string> members;
    bool only_joins = false;
    std::optional<std::string> service;
};

Properties read_node_configuration(const NodeOptions& options, const platform::Platform& platform) {
    Properties properties = read_configuration(options.configuration, platform);
    if (options.id) cluster::set_from_flag(properties, node::kIdFlag, *options.id);
    if (options.members) cluster::set_from_flag(properties, node::kMembersFlag, *options.members);
    if (options.only_joins) cluster::set_from_flag(properties, node::kJoinFlag, "true");
    return properties;
}

std::string choose_service(const NodeOptions& options,
                           const std::optional<node::MemberDirectory>& directory) {
    if (!directory) return options.service.value_or(std::string(node::kExternalService));
    if (directory->member().service == node::kProgramService) {
        throw ConfigurationError(
            "the data directory belongs to a program that contains its own service; start that "
            "program instead of `tern node`");
    }
    return directory->member().service;
}

node::NodeContext make_context(const std::string& service, const Properties& properties,
                               const platform::Platform& platform) {
    node::NodeContext context = node::NodeContext::from_properties(properties, platform);
    // Read in any case: service containers beside the node may have the same settings.
    auto container = cluster::ServiceContainerContext::from_properties(properties);
    if (node::make_builtin_service(service)) context.container = std::move(container);
    refuse_unknown_settings(properties);
    warn_of_unknown(archive::unknown_archive_settings(properties), "an archive", properties);
    warn_of_unknown(cluster::unknown_cluster_settings(properties), "a cluster", properties);
    context.archive.validate();
    context.module.validate();
    return context;
}

void say_started(const std::string& service, const node::ClusteredNode& node,
                 const platform::Platform& platform) {
    const node::NodeContext& context = node.context();
    say("node started, pid {}", platform.system.process_id());
    say("  media driver      {}", context.driver.aeron_directory);
    say("  archive           {}", context.archive.archive_directory);
    say("  consensus module  {}, member {} of {}", context.module.cluster_directory,
        context.module.member_id, context.module.cluster_members);
    if (context.container) {
        say("  service           {} (built in)", service);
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

void run(const NodeOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    ServiceProcess process(platform);
    platform::posix::ShutdownSignal& stop = process.stop();
    Properties properties = read_node_configuration(options, platform);
    const auto short_buffers =
        choose_node_buffers(properties, room_for_driver(properties, platform));
    const auto directory = node::MemberDirectory::open(properties, options.service, platform);
    const std::string service = choose_service(options, directory);
    const std::string profile = choose_profile_and_threads(properties);
    tell_of_short_buffers(short_buffers);
    DriverNetwork network(properties);
    metrics::OwnMetrics own_metrics(properties);
    ErrorLines errors(platform.clock, fallback_logger(properties));
    OwnHosts hosts(properties);
    auto source_ports = node::SourcePorts::from_properties(properties);
    const bool exactly_once = node::announces_exactly_once(properties);
    node::NodeContext context = make_context(service, properties, platform);
    context.error_handler = [&errors](const std::exception& error) { errors(error); };
    context.archive.event_sink = [](std::string_view line) { say("archive: {}", printable(line)); };
    log_elections(context.module);

    node::SourcePortNetwork sockets(network.start(platform).network, std::move(source_ports));
    hosts.add(context.driver);
    hosts.add(context.archive);
    hosts.add(context.module);
    hosts.add_endpoint(own_metrics.listen());
    if (!hosts.await(platform, stop)) return;
    if (directory) {
        directory->claim();
        say("{}", directory->describe());
    }
    own_metrics.start({context.module.cluster_directory, context.archive.archive_directory},
                      platform);
    const auto wait = [&](const node::ClusteredNode& node) {
        say_started(service, node, platform);
        if (!profile.empty()) say("profile: {}", profile);
        process.ready(
            {node.context().module.cluster_directory, node.context().archive.archive_directory});
        process.wait();
    };
    node::run_node(
        std::move(context),
        {.log = command_log(),
         .make_service = [&] { return node::make_builtin_service(service, exactly_once); },
         .wait = wait,
         .on_closing = [&] { process.closing(); }},
        {platform.clock, sockets, platform.storage, platform.random, platform.system}, stop);
}

std::string node_help() {
    return fmt::format(
        "With --data, the member derives its directories and endpoints. It uses {} UDP ports,\n"
        "starting at the one in its entry of --members. It fsyncs and checksums its log, takes\n"
        "snapshots, deletes old data, and fails over in about 2 s. Properties override these\n"
        "defaults. DIR remembers the id, the members and the service, so --data alone restarts a\n"
        "member. With a new DIR it starts a single-member cluster at {}. Without\n"
        "--data, properties configure everything.\n\n"
        "{}\n\n"
        "Tern's own settings:\n"
        "  tern.node.data, tern.node.id, tern.node.members\n"
        "        The same as --data, --id and --members.\n"
        "  tern.node.source.port.range=LOW HIGH\n"
        "        The ports from which the member sends to its peers; 0 0 lets the system choose.\n"
        "  tern.node.threading=single|shared|dedicated\n"
        "        One thread in total, one per component, or one per agent. The default is\n"
        "        shared, or single with fewer than {} CPUs unless a threading mode is set.\n"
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
        "Examples:\n"
        "  tern node --data data --service kv\n"
        "  tern node --data /var/lib/tern --members alpha:9000,beta:9000,gamma:9000 --service kv\n"
        "  tern node --data /var/lib/tern     # restart that member\n"
        "  tern node node.properties          # then attach your own service container\n",
        node::kPortsPerMember, node::kSingleMemberList, configuration_help(), kCpusForThreads);
}

}  // namespace

void add_node_command(Command& tern) {
    auto options = std::make_shared<NodeOptions>();
    Command command = tern.add_command(
        "node", "Run a cluster member: media driver, archive and consensus module");
    command
        .add_option("--data", options->configuration.data_directory,
                    "Directory for the member's data")
        .value_name("DIR");
    command
        .add_option("--members", options->members,
                    "All members, such as alpha:9000,beta:9000,gamma:9000")
        .value_name("LIST");
    command
        .add_option("--id", options->id,
                    "This member's position in the list, from 0; default: this machine's entry")
        .value_name("N");
    command
        .add_option("--service", options->service,
                    "Built-in service to run; none waits for an external service container. "
                    "Default: the one that DIR remembers, or none")
        .one_of({"none", "echo", "counter", "kv"});
    command.add_flag("--join", options->only_joins,
                     "Never found a cluster, unless `tern cluster-tool DIR bootstrap` asks for it");
    add_certs_option(command, options->configuration.certs);
    command
        .add_option("--users", options->configuration.users,
                    "Names, secrets and roles of clients that have no certificate")
        .value_name("FILE");
    add_configuration_arguments(command, options->configuration);
    command.footer(node_help());
    command.run([options] { run(*options); });
}

}  // namespace tern::tools
