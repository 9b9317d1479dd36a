// tern node: media driver, archive and consensus module in one process, and a built-in service
// if wanted (upstream's ClusteredMediaDriver).

#include <fmt/format.h>

#include <cstdio>
#include <optional>
#include <string>

#include "tern/node/member_directory.hpp"
#include "tern/node/runtime/member_runtime.hpp"
#include "tern/node/runtime/self_restart.hpp"
#include "tern/node/runtime/thread_room.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/bucket_options.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/configuration.hpp"
#include "tern/tools/http_options.hpp"
#include "tern/tools/sql/sql_service.hpp"

namespace tern::tools {
namespace {

struct NodeOptions {
    ConfigurationArguments configuration;
    std::optional<std::string> id;
    std::optional<std::string> members;
    bool only_joins = false;
    bool trusts_network = false;
    std::optional<std::string> service;
    HttpOptions http;
    BucketOptions bucket;
};

Properties read_node_configuration(const NodeOptions& options, const platform::Platform& platform) {
    Properties properties = read_configuration(options.configuration, platform);
    if (options.id) cluster::set_from_flag(properties, node::kIdFlag, *options.id);
    if (options.members) cluster::set_from_flag(properties, node::kMembersFlag, *options.members);
    if (options.only_joins) cluster::set_from_flag(properties, node::kJoinFlag, "true");
    if (options.trusts_network)
        cluster::set_from_flag(properties, node::kTrustedNetworkFlag, "true");
    options.http.apply(properties);
    options.bucket.apply(properties);
    return properties;
}

void run(const NodeOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    node::ServiceProcess process(platform);
    node::run_member_process(read_node_configuration(options, platform),
                             {.service = options.service,
                              .exec = node::exec_own_program(),
                              .make_named_service = make_named_service},
                             process, platform);
}

std::string node_help() {
    return fmt::format(
        "With --data, the member derives its directories and endpoints. It uses {} UDP ports,\n"
        "starting at the one in its entry of --members. It fsyncs and checksums its log, takes\n"
        "snapshots, deletes old data, and suspects a silent leader after 0.5 s.\n"
        "Properties override these defaults.\n"
        "DIR remembers the id, the members and the service, so --data alone restarts a\n"
        "member. Members on loopback, such as {}, found their cluster by themselves,\n"
        "and others wait for `bootstrap`. Without --data, properties configure everything.\n\n"
        "{}\n\n"
        "Tern's own settings:\n"
        "  tern.node.data, tern.node.id, tern.node.members\n"
        "        The same as --data, --id and --members.\n"
        "  tern.node.source.port.range=LOW HIGH\n"
        "        The ports from which the member sends to its peers; 0 0 lets the system choose.\n"
        "  tern.node.threading=single|shared|dedicated\n"
        "        One thread in total, up to one per component, or one per agent. The default is\n"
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
        "        How long a client may leave its queued responses unread before its session is\n"
        "        closed.\n"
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
        "  tern node --data data --members localhost:9000 --service kv\n"
        "  tern node --data /var/lib/tern --members alpha:9000,beta:9000,gamma:9000 --service kv "
        "--certs cluster.pem\n"
        "  tern cluster-tool /var/lib/tern bootstrap     # once, to found that cluster\n"
        "  tern node --data /var/lib/tern     # restart that member\n"
        "  tern node node.properties          # then attach your own service container\n",
        node::kPortsPerMember, node::kSingleMemberList, configuration_help(),
        node::kCpusForThreads);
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
        .one_of({"none", "echo", "counter", "kv", "sql"});
    command.add_flag("--join", options->only_joins,
                     "Wait for `tern cluster-tool DIR bootstrap` on loopback too");
    add_certs_option(command, options->configuration.certs);
    command.add_flag("--trusted-network", options->trusts_network,
                     "Run beyond loopback without certificates, which admits every host");
    command
        .add_option("--users", options->configuration.users,
                    "Names, secrets and roles of clients that have no certificate")
        .value_name("FILE");
    options->http.add_to(command, "--http",
                         "Serve the HTTP API on HOST:PORT, or on a port of 127.0.0.1");
    command
        .add_option("--credentials", options->configuration.credentials,
                    "An operator's name:secret, for --http with --users but no --certs")
        .value_name("FILE");
    options->bucket.add_to(command);
    add_configuration_arguments(command, options->configuration);
    command.footer(node_help());
    command.run([options] { run(*options); });
}

}  // namespace tern::tools
