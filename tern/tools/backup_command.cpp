// tern backup: a running copy of a cluster on another machine (upstream's
// ClusterBackupMediaDriver).

#include <fmt/format.h>

#include <cstdio>

#include "tern/archive/archive_context.hpp"
#include "tern/cluster/client/ingress_members.hpp"
#include "tern/cluster/tool/status_poll.hpp"
#include "tern/node/backup_node.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/node/runtime/buffer_room.hpp"
#include "tern/node/runtime/driver_network.hpp"
#include "tern/node/runtime/own_hosts.hpp"
#include "tern/node/runtime/service_process.hpp"
#include "tern/node/runtime/thread_room.hpp"
#include "tern/observe/driver_profile.hpp"
#include "tern/observe/error_lines.hpp"
#include "tern/observe/metrics_service.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/tools/bucket_options.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/configuration.hpp"

namespace tern::tools {
namespace {

node::BackupNodeContext make_backup_context(const Properties& properties,
                                            const platform::Platform& platform) {
    auto context = node::BackupNodeContext::from_properties(properties, platform);
    node::refuse_unknown_settings(properties);
    node::warn_of_unknown(archive::unknown_archive_settings(properties), "an archive", properties);
    node::warn_of_unknown(cluster::unknown_backup_settings(properties), "a backup", properties);
    context.archive.validate();
    context.backup.validate();
    return context;
}

/// The newest snapshot of which recording.log has the consensus module's part.
std::string newest_snapshot(std::span<const cluster::RecordingLogEntry> rows) {
    std::int64_t newest = -1;
    for (const auto& row : rows) {
        if (row.is_valid_snapshot()) newest = std::max(newest, row.log_position);
    }
    return newest == -1 ? "no snapshot yet" : fmt::format("newest snapshot at {}", newest);
}

cluster::BackupListener say_progress() {
    return {.on_response =
                [](const cluster::BackupAnswer& answer) {
                    say("copying from member {}, which is {}", answer.member_id,
                        answer.member_id == answer.leader_member_id ? "the leader" : "a follower");
                },
            .on_recording_log_updated =
                [](std::span<const cluster::RecordingLogEntry> rows) {
                    say("recording.log is updated: {}", newest_snapshot(rows));
                },
            .on_up_to_date = [](std::int64_t position) { say("up to date at {}", position); },
            .on_deleted = [](std::string_view what) { say("deleted {}", what); },
            .on_store_progress = [](std::string_view text) { say("{}", text); }};
}

/// Derives what is not set from the members' ingress endpoints, whose next ports are their
/// consensus endpoints.
void derive_backup_settings(Properties& properties, const std::string& endpoints,
                            platform::Network& network) {
    const auto set_default = [&](std::string_view name, const std::string& value) {
        properties.set(name, properties.get(name, value));
    };
    std::string consensus;
    for (const auto& member : cluster::parse_ingress_endpoints(endpoints))
        consensus.append(consensus.empty() ? "" : ",")
            .append(cluster::with_next_port(member.endpoint));
    const std::string own = node::egress_endpoint_for(endpoints, network);
    set_default("aeron.cluster.consensus.endpoints", consensus);
    set_default("aeron.cluster.backup.catchup.endpoint", own);
    for (const auto* name : {"aeron.cluster.consensus.channel", "aeron.archive.control.channel",
                             "aeron.archive.replication.channel"})
        set_default(name, "aeron:udp?endpoint=" + own);
    set_default("aeron.cluster.backup.cool.down.interval", "1s");
    set_default("aeron.dir.delete.on.shutdown", "true");
}

void run_backup(const ConfigurationArguments& configuration, std::string endpoints,
                const BucketOptions& bucket_options) {
    const platform::Platform platform = platform::posix::make_platform();
    node::ServiceProcess process(platform);
    platform::posix::ShutdownSignal& stop = process.stop();
    Properties properties = read_configuration(configuration, platform);
    bucket_options.apply(properties);
    const auto bucket = node::BucketSettings::read(properties, platform);
    if (endpoints.empty() && !properties.find("aeron.cluster.consensus.endpoints"))
        endpoints = properties.get("aeron.cluster.ingress.endpoints", "");
    if (!endpoints.empty()) derive_backup_settings(properties, endpoints, platform.network);
    const int cpus = platform::posix::usable_cpus();
    const std::string profile = apply_driver_profile(properties, cpus);
    node::choose_archive_threads(properties, cpus);
    node::tell_of_short_buffers(
        node::choose_driver_buffers(properties, node::room_for_driver(properties, platform)));
    node::DriverNetwork network(properties);
    observe::OwnMetrics own_metrics(properties);
    ErrorLines errors(platform.clock, fallback_logger(properties));
    node::OwnHosts hosts(properties);
    auto context = make_backup_context(properties, platform);
    context.error_handler = [&errors](const std::exception& error) { errors(error); };
    context.on_end = [&stop] { stop.raise(); };
    context.driver.termination_hook = [&stop] { stop.raise(); };
    context.archive.event_sink = [](std::string_view line) { say("archive: {}", printable(line)); };
    context.backup.listener = say_progress();

    const platform::Platform drivers = network.start(platform);
    hosts.add(context.driver);
    hosts.add(context.archive);
    hosts.add(context.backup);
    hosts.add_endpoint(own_metrics.listen());
    if (!hosts.await(platform, stop)) return;
    own_metrics.start({context.backup.cluster_directory, context.archive.archive_directory},
                      platform);
    context.backup.bucket = node::start_upload(bucket, context.backup.cluster_directory,
                                               context.archive.archive_directory, platform);
    if (!profile.empty()) say("profile: {}", profile);
    while (true) {
        const auto node = launch_once_free(
            platform, stop, [&] { return node::BackupNode::launch(context, drivers); });
        say("backup started, pid {}", platform.system.process_id());
        say("  media driver  {}", node->driver().aeron_directory());
        say("  archive       {}", node->archive().context().archive_directory);
        say("  backup        {}, of the cluster at {}", context.backup.cluster_directory,
            context.backup.consensus_endpoints);

        const auto idle = platform::make_idle_strategy(context.backup.idle_strategy);
        process.ready(
            {context.backup.cluster_directory, node->archive().context().archive_directory});
        while (node->is_invoked() && process.goes_on()) idle->idle(node->invoke());
        process.wait();
        if (node->is_failure_curable()) {
            node->close();
            if (process.may_restart()) {
                say("restarting the backup");
                continue;
            }
        }
        process.closing();
        say("{}",
            node->failure().empty() ? "asked to stop, closing" : "backup has stopped, closing");
        node->close();
        if (const std::string failure = node->failure(); !failure.empty())
            throw Error(fmt::format("the backup failed: {}", failure));
        say("backup closed");
        return;
    }
}

std::string backup_help() {
    return fmt::format(
        "{}\n\n"
        "For members that were started with --members, this is enough:\n"
        "  tern backup --data /var/lib/tern-backup --endpoints alpha:9000,beta:9000,gamma:9000\n\n"
        "Without --endpoints, a backup needs five settings, as in Aeron:\n"
        "  aeron.cluster.consensus.endpoints       The members: host:port,host:port,host:port\n"
        "  aeron.cluster.consensus.channel         The local UDP channel for their responses\n"
        "  aeron.cluster.backup.catchup.endpoint   The local endpoint for the log and snapshots\n"
        "  aeron.archive.control.channel           For the local archive, as in `tern archive`\n"
        "  aeron.archive.replication.channel       Likewise\n\n"
        "The copy is stored in aeron.cluster.dir and aeron.archive.dir. The log is copied\n"
        "continuously. `tern restore` makes a new cluster from the copy.\n\n"
        "Optional settings:\n"
        "  aeron.cluster.backup.interval=1h              How often to check for new snapshots\n"
        "  aeron.cluster.backup.cool.down.interval=30s   Delay before retrying after a failure\n"
        "  aeron.cluster.backup.source.type=ANY          Copy from ANY member, the LEADER or a "
        "FOLLOWER\n\n"
        "Example. In backup.properties:\n"
        "  aeron.cluster.consensus.endpoints=alpha:9001,beta:9001,gamma:9001\n"
        "  aeron.cluster.consensus.channel=aeron:udp?endpoint=delta:9001\n"
        "  aeron.cluster.backup.catchup.endpoint=delta:0\n"
        "  aeron.archive.control.channel=aeron:udp?endpoint=delta:8010\n"
        "  aeron.archive.replication.channel=aeron:udp?endpoint=delta:0\n"
        "$ tern backup backup.properties\n",
        configuration_help());
}

}  // namespace

void add_backup_command(Command& tern) {
    auto configuration = std::make_shared<ConfigurationArguments>();
    Command command = tern.add_command("backup", "Continuously back up a running cluster");
    auto endpoints = std::make_shared<std::string>();
    command.add_option("--data", configuration->data_directory, "The backup's own directory")
        .value_name("DIR");
    command.add_option("-e,--endpoints", *endpoints, "Ingress endpoints of the members")
        .value_name("LIST");
    auto bucket = std::make_shared<BucketOptions>();
    bucket->add_to(command);
    add_certs_option(command, configuration->certs);
    add_credentials_option(command, configuration->credentials);
    add_configuration_arguments(command, *configuration);
    command.footer(backup_help());
    command.run(
        [configuration, endpoints, bucket] { run_backup(*configuration, *endpoints, *bucket); });
}

}  // namespace tern::tools
