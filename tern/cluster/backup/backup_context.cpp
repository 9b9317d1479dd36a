#include "tern/cluster/backup/backup_context.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/client/context.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/retention/retention_plan.hpp"
#include "tern/memory/mark_file.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace {

BackupSource parse_backup_source(const std::string& text) {
    if (text == "ANY") return BackupSource::any;
    if (text == "LEADER") return BackupSource::leader;
    if (text == "FOLLOWER") return BackupSource::follower;
    throw ConfigurationError(
        fmt::format("ClusterBackup.Context.sourceType={} is not valid. Must be one of: [ANY, "
                    "LEADER, FOLLOWER]",
                    text));
}

BackupStart parse_backup_start(const std::string& text) {
    if (text == "BEGINNING") return BackupStart::beginning;
    if (text == "LATEST_SNAPSHOT") return BackupStart::latest_snapshot;
    throw ConfigurationError(fmt::format(
        "cluster.backup.initial.replay.start={}: expected BEGINNING or LATEST_SNAPSHOT", text));
}

/// Where the backup itself is one of `aeron.cluster.members`: its own endpoints.
void adopt_own_endpoints(BackupContext& ctx, const Properties& p) {
    const auto members = p.get("aeron.cluster.members", "");
    if (members.empty()) return;
    auto all = parse_cluster_members(members);
    const auto member_id =
        static_cast<std::int32_t>(p.get_int("aeron.cluster.member.id", 0, INT32_MIN, INT32_MAX));
    const auto own = find_own_member(all, member_id, p.get("aeron.cluster.member.endpoints", ""));
    const auto& endpoints = all[own].endpoints;
    if (ctx.catchup_endpoint.empty()) ctx.catchup_endpoint = endpoints.catchup;
    ctx.consensus_channel = wire::ChannelUri::parse(ctx.consensus_channel)
                                .put_if_absent(wire::uri_key::kEndpoint, endpoints.consensus)
                                .to_string();
}

void read_archives(BackupContext& ctx, const Properties& p) {
    ctx.cluster_archive = archive::ArchiveClientContext::from_properties(p);
    // Upstream has no default. Members answer where the log comes in, on a port of its own.
    const auto host = ctx.catchup_endpoint.substr(0, ctx.catchup_endpoint.rfind(':'));
    ctx.cluster_archive.control_response_channel = p.get(
        "aeron.archive.control.response.channel", fmt::format("aeron:udp?endpoint={}:0", host));
    ctx.cluster_archive.control_request_channel =
        p.get("aeron.archive.control.channel", "aeron:udp");
    ctx.archive.control_request_channel =
        p.get("aeron.archive.local.control.channel", "aeron:ipc?term-length=64k");
    ctx.archive.control_response_channel = ctx.archive.control_request_channel;
    ctx.archive.control_request_stream_id = static_cast<std::int32_t>(
        p.get_int("aeron.archive.local.control.stream.id", 10, INT32_MIN, INT32_MAX));
    ctx.archive.control_response_stream_id = ctx.cluster_archive.control_response_stream_id;
    ctx.archive.message_timeout_ns = ctx.cluster_archive.message_timeout_ns;
}

bool has_port(std::string_view endpoint) {
    const auto colon = endpoint.rfind(':');
    return colon != std::string_view::npos && colon > 0 && colon + 1 < endpoint.size();
}

}  // namespace

BackupContext BackupContext::from_properties(const Properties& p) {
    BackupContext ctx;
    const auto text = [&](std::string_view name, std::string& field) {
        field = p.get(name, field);
    };
    const auto number = [&](std::string_view name, std::int32_t& field) {
        field = static_cast<std::int32_t>(p.get_int(name, field, INT32_MIN, INT32_MAX));
    };
    const auto duration = [&](std::string_view name, std::int64_t& field) {
        field = p.get_duration_ns(name, field);
    };
    number("aeron.cluster.id", ctx.cluster_id);
    text("aeron.dir", ctx.aeron_directory);
    ctx.driver_timeout_ns = client::driver_timeout_ns(p);
    text("aeron.cluster.dir", ctx.cluster_directory);
    text("aeron.cluster.mark.file.dir", ctx.mark_file_directory);
    ctx.error_buffer_length = static_cast<std::int32_t>(
        p.get_size("aeron.cluster.error.buffer.length", ctx.error_buffer_length,
                   memory::kMarkMinErrorLogLength, memory::kMarkMaxErrorLogLength));
    number("aeron.archive.file.sync.level", ctx.file_sync_level);
    text("aeron.cluster.consensus.endpoints", ctx.consensus_endpoints);
    text("aeron.cluster.consensus.channel", ctx.consensus_channel);
    number("aeron.cluster.consensus.stream.id", ctx.consensus_stream_id);
    number("aeron.cluster.log.stream.id", ctx.log_stream_id);
    text("aeron.cluster.backup.catchup.endpoint", ctx.catchup_endpoint);
    text("aeron.cluster.backup.catchup.channel", ctx.catchup_channel);
    ctx.source = parse_backup_source(p.get("aeron.cluster.backup.source.type", "ANY"));
    ctx.start = parse_backup_start(p.get("cluster.backup.initial.replay.start", "BEGINNING"));
    duration("aeron.cluster.backup.interval", ctx.interval_ns);
    duration("aeron.cluster.backup.response.timeout", ctx.response_timeout_ns);
    duration("aeron.cluster.backup.progress.timeout", ctx.progress_timeout_ns);
    duration("aeron.cluster.backup.cool.down.interval", ctx.cool_down_ns);
    duration("aeron.cluster.replication.progress.timeout", ctx.replication_progress_timeout_ns);
    (void)p.get("aeron.cluster.replication.progress.interval", "");  // it is looked at all the time
    text("aeron.cluster.idle.strategy", ctx.idle_strategy);
    duration("tern.cluster.close.timeout", ctx.close_timeout_ns);
    ctx.retained_snapshots =
        static_cast<std::int32_t>(p.get_int("tern.cluster.retention.snapshots", 0, 0, INT32_MAX));
    ctx.max_age_ns = read_max_age_ns(p, "tern.cluster.retention.age");
    adopt_own_endpoints(ctx, p);
    read_archives(ctx, p);
    return ctx;
}

std::vector<std::string> unknown_backup_settings(const Properties& properties) {
    auto names = properties.unused();
    std::erase_if(names, [](const std::string& name) {
        return !Properties::fold(name).starts_with("AERON_CLUSTER_BACKUP_");
    });
    return names;
}

std::vector<std::string> BackupContext::member_endpoints() const {
    std::vector<std::string> endpoints;
    std::string_view rest = consensus_endpoints;
    while (!rest.empty()) {
        const auto comma = std::min(rest.find(','), rest.size());
        if (comma > 0) endpoints.emplace_back(rest.substr(0, comma));
        rest.remove_prefix(std::min(comma + 1, rest.size()));
    }
    return endpoints;
}

void BackupContext::validate() const {
    const auto require = [](bool condition, const std::string& what) {
        if (!condition) throw ConfigurationError(what);
    };
    const auto endpoints = member_endpoints();
    require(!endpoints.empty(),
            "aeron.cluster.consensus.endpoints must be set to the members' consensus endpoints, as "
            "host:port,host:port");
    for (const auto& endpoint : endpoints) {
        require(has_port(endpoint),
                fmt::format("aeron.cluster.consensus.endpoints={}: expected host:port,host:port",
                            consensus_endpoints));
    }
    require(!catchup_endpoint.empty(),
            "ClusterBackup.Context.catchupEndpoint must be set: set "
            "aeron.cluster.backup.catchup.endpoint to this machine's host:port (port 0 picks a "
            "free port)");
    require(has_port(catchup_endpoint),
            fmt::format("aeron.cluster.backup.catchup.endpoint={}: expected host:port",
                        catchup_endpoint));
    const auto consensus = wire::ChannelUri::parse(consensus_channel);
    require(has_port(consensus.get_or(wire::uri_key::kEndpoint, "")),
            fmt::format("aeron.cluster.consensus.channel={}: the channel needs an endpoint for the "
                        "members' responses, such as aeron:udp?endpoint=this-machine:9003",
                        consensus_channel));
    require(archive.control_request_channel.starts_with(wire::kIpcChannel) &&
                archive.control_response_channel.starts_with(wire::kIpcChannel),
            "local archive control must be IPC");
    require(error_buffer_length >= memory::kMarkMinErrorLogLength &&
                error_buffer_length <= memory::kMarkMaxErrorLogLength,
            fmt::format("Invalid errorBufferLength: {}", error_buffer_length));
    archive.validate();
    cluster_archive.validate();
}

}  // namespace tern::cluster
