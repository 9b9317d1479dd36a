// tern relay: an archive that records a service's events.

#include <fmt/format.h>

#include "tern/cluster/backup/backup_origin.hpp"
#include "tern/cluster/event_relay.hpp"
#include "tern/node/event_text.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/archive_command.hpp"
#include "tern/tools/clients/calling_client.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/configuration.hpp"

namespace tern::tools {
namespace {

struct RelayCommandOptions {
    ConfigurationArguments configuration;
    ServiceOptions service;
    cluster::RelayOptions relay;
    std::string listen = "localhost:8010";
    std::optional<std::string> resume_after;
};

constexpr std::string_view kRelayFileName = "tern-relay.dat";

/// Returns the identity to remember. A cursor cannot tell a cluster from its restored copy, or from
/// any other before the first event.
cluster::ClusterIdentity check_cluster(CallingClient& client, cluster::ClusterIdentity known,
                                       const std::optional<cluster::EventCursor>& resume_after) {
    static_cast<void>(client.cluster().event_status());  // This waits for the cluster.
    const auto identities = client.cluster_identities();
    const auto other = std::ranges::find_if(identities, [&](auto one) { return one != known; });
    if (other == identities.end()) return known;
    if (identities.size() == 1 && resume_after) client.cluster().read_events(resume_after, 0);
    if (identities.size() == 1 && (resume_after || !known.is_set())) return *other;
    throw Error(fmt::format(
        "a member of another cluster has replied: its identity is {}, and the relay's is {}. Check "
        "--endpoints, --data and the members' volumes. If the cluster has been restored or "
        "recovered, pass --resume-after with the cursor from `tern events cursor`",
        to_string(*other), to_string(known)));
}

Properties relay_properties(const RelayCommandOptions& options,
                            const platform::Platform& platform) {
    Properties properties = read_configuration(options.configuration, platform);
    const auto set_default = [&](std::string_view name, const std::string& value) {
        properties.set(name, properties.get(name, value));
    };
    set_default("aeron.archive.control.channel", "aeron:udp?endpoint=" + options.listen);
    set_default("tern.archive.frame.checksums", "true");
    set_default("aeron.dir.delete.on.shutdown", "true");
    return properties;
}

void relay_events(RelayCommandOptions options, const archive::ArchiveContext& archive,
                  const std::function<bool()>& goes_on) {
    if (archive.file_sync_level == 0 ||
        archive.threading_mode == archive::ArchiveThreadingMode::invoker) {
        throw ConfigurationError(
            "the relay's archive must sync its recording and have a thread: remove "
            "aeron.archive.file.sync.level and aeron.archive.threading.mode from its settings");
    }
    const auto platform = platform::posix::make_platform();
    options.service.where.directory = archive.aeron_directory;
    CallingClient client(options.service, goes_on);
    archive::ArchiveClientContext context;
    context.control_request_channel = archive.local_control_channel;
    context.control_request_stream_id = archive.local_control_stream_id;
    context.credentials.encoded_credentials = client.credentials();
    const auto recorder = archive::ArchiveClient::connect(context, client.aeron(), platform);
    std::optional<cluster::EventRelay> relay;
    cluster::BackupOriginFile origin(platform.storage, archive.archive_directory, kRelayFileName);
    options.relay.on_warning = [](const std::string& text) { warn("{}", text); };
    bool is_cluster_checked = false;  // After an outage, another cluster may answer.
    client.repeat([&] {
        auto identity = origin.get().identity;
        if (!std::exchange(is_cluster_checked, false))
            identity =
                check_cluster(client, identity, relay ? std::nullopt : options.relay.resume_after);
        if (!relay) {
            relay.emplace(client.cluster(), *recorder, options.relay, platform.clock,
                          client.idle());
            say("relaying events to recording {}, which ends at cursor {}", relay->recording_id(),
                relay->cursor().to_string());
        }
        if (identity != origin.get().identity) {
            // A cluster that does not continue the recording must not be remembered.
            if (relay->cursor().sequence > 0) client.cluster().read_events(relay->cursor(), 0);
            origin.save({.identity = identity});
        }
        relay->copy_batch();
        is_cluster_checked = true;
        return true;
    });
}

}  // namespace

void add_relay_command(Command& tern) {
    auto options = std::make_shared<RelayCommandOptions>();
    Command command = tern.add_command("relay", "Record a service's events in an archive");
    command.add_option("--data", options->configuration.data_directory, "The relay's own directory")
        .value_name("DIR")
        .required();
    command
        .add_option("-e,--endpoints", options->service.endpoints,
                    "Ingress endpoints of the members; default: AERON_CLUSTER_INGRESS_ENDPOINTS, "
                    "or localhost:9000")
        .value_name("LIST");
    command
        .add_option("--name", options->relay.consumer,
                    "Its name as a consumer; each relay needs its own")
        .show_default();
    command.add_option("--listen", options->listen, "Where the archive serves replays")
        .value_name("HOST:PORT")
        .show_default();
    command
        .add_option("--resume-after", options->resume_after,
                    "Accept a restored cluster, and remove the recorded events after this one that "
                    "it has discarded; or begin a new recording after this event")
        .value_name("CURSOR");
    add_certs_option(command, options->configuration.certs);
    add_credentials_option(command, options->service.credentials);
    add_configuration_arguments(command, options->configuration);
    command.footer(
        "The recording holds each event once, as a header of 40 bytes and the data. The relay\n"
        "acknowledges an event when it is on disk. It takes the settings of `tern archive`.\n\n"
        "Example:\n"
        "  tern relay --data /var/lib/tern-relay --endpoints alpha:9000,beta:9000,gamma:9000\n\n"
        "Exit codes: 0 after a clean stop, 1 failure, 2 usage error.");
    command.run([options] {
        options->relay.resume_after = options->resume_after.transform(
            [](const auto& text) { return node::parse_typed_cursor("--resume-after", text); });
        auto properties = relay_properties(*options, platform::posix::make_platform());
        if (options->service.endpoints.empty())
            options->service.endpoints = properties.get("aeron.cluster.ingress.endpoints", "");
        run_archive(std::move(properties), false, [&](const auto& archive, const auto& goes_on) {
            relay_events(*options, archive, goes_on);
        });
    });
}

}  // namespace tern::tools
