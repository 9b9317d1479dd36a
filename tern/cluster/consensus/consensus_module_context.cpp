#include "tern/cluster/consensus/consensus_module_context.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tern/client/context.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/access/event_rights.hpp"
#include "tern/cluster/consensus/retention/retention_plan.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/memory/mark_file.hpp"

namespace tern::cluster {

namespace {

constexpr std::int32_t kBackupQueryAction = 77;
constexpr std::int32_t kHeartbeatAction = 79;
constexpr std::int32_t kStandbySnapshotAction = 81;

constexpr std::int64_t kMinCanvassHeartbeats = 2;

/// Read by clients, by service containers in other processes, and by backups.
constexpr std::array<std::string_view, 16> kOfOthers{
    "aeron.cluster.service.cpu.affinity",
    "aeron.cluster.client.name",
    "aeron.cluster.egress.stream.id",
    "aeron.cluster.ingress.endpoints",
    "aeron.cluster.message.timeout",
    "aeron.cluster.service.class.name",
    "aeron.cluster.service.cycle.threshold",
    "aeron.cluster.service.delegating.error.handler",
    "aeron.cluster.service.error.buffer.length",
    "aeron.cluster.service.id",
    "aeron.cluster.service.name",
    "aeron.cluster.service.responder",
    "aeron.cluster.service.snapshot.threshold",
    "aeron.cluster.consensus.endpoints",
    "aeron.cluster.replication.progress.interval",
    "aeron.cluster.replication.progress.timeout",
};

constexpr std::string_view kLocalArchiveChannel = "aeron:ipc?term-length=64k";
constexpr std::int32_t kArchiveResponseStreamId = 20;

std::int32_t get_i32(const Properties& properties, std::string_view name, std::int32_t fallback,
                     std::int32_t min = INT32_MIN) {
    return static_cast<std::int32_t>(properties.get_int(name, fallback, min, INT32_MAX));
}

void require(bool condition, const std::string& message) {
    if (!condition) throw ConfigurationError(message);
}

TimeUnit time_unit_of(std::string_view clock) {
    if (clock == "io.aeron.cluster.MillisecondClusterClock") return TimeUnit::milliseconds;
    if (clock == "io.aeron.cluster.NanosecondClusterClock") return TimeUnit::nanoseconds;
    throw ConfigurationError(fmt::format("failed to instantiate ClusterClock {}", clock));
}

void read_identity(ConsensusModuleContext& ctx, const Properties& p) {
    ctx.cluster_id = get_i32(p, "aeron.cluster.id", ctx.cluster_id);
    ctx.member_id = get_i32(p, "aeron.cluster.member.id", ctx.member_id);
    ctx.appointed_leader_id =
        get_i32(p, "aeron.cluster.appointed.leader.id", ctx.appointed_leader_id);
    ctx.cluster_members = p.get("aeron.cluster.members", "");
    ctx.member_endpoints = p.get("aeron.cluster.member.endpoints", "");
    ctx.role_name = p.get("aeron.cluster.consensus.module.agent.role.name", "");
    ctx.aeron_directory = p.get("aeron.dir", "");
    ctx.driver_timeout_ns = client::driver_timeout_ns(p);
    ctx.cluster_directory = p.get("aeron.cluster.dir", ctx.cluster_directory);
    ctx.services_directory = p.get("aeron.cluster.services.dir", "");
    ctx.mark_file_directory = p.get("aeron.cluster.mark.file.dir", "");
    ctx.error_buffer_length = static_cast<std::int32_t>(
        p.get_size("aeron.cluster.error.buffer.length", ctx.error_buffer_length,
                   memory::kMarkMinErrorLogLength, memory::kMarkMaxErrorLogLength));
    ctx.is_new_log_allowed = p.get_bool("tern.cluster.new.log", ctx.is_new_log_allowed);
    ctx.has_fast_failover = p.get_bool("tern.cluster.fast.failover", true);
    ctx.suspicion_timeout_ns =
        p.get_duration_ns("tern.cluster.suspicion.timeout", 0, 0, INT64_MAX / 2);
    ctx.does_founding_need_all = p.get_bool("tern.cluster.founding.needs.all", false);
    ctx.only_joins = p.get_bool("tern.cluster.join", false);
    ctx.does_restart_need_admission = p.get_bool("tern.cluster.restart.needs.admission", false);
    ctx.does_recovering_member_vote = p.get_bool("tern.cluster.recovering.member.votes", false);
    ctx.scrub_bytes_per_second =
        p.get_size("tern.cluster.scrub.rate", ctx.scrub_bytes_per_second, 0, INT64_MAX);
    ctx.background_snapshot_length = p.get_size("tern.cluster.snapshot.background.length",
                                                ctx.background_snapshot_length, 0, INT64_MAX);
    ctx.is_saving_read_only = p.get_bool("tern.cluster.snapshot.read.only", false);
    ctx.log_format = static_cast<std::int32_t>(
        p.get_int("tern.cluster.log.format", kLogFormat, kPreviousLogFormat, kLogFormat));
    ctx.snapshot_log_length = p.get_size("tern.cluster.snapshot.log.length", 0, 0, INT64_MAX);
    ctx.retained_snapshots = get_i32(p, "tern.cluster.retention.snapshots", 0, 0);
    ctx.max_age_ns = read_max_age_ns(p, "tern.cluster.retention.age");
    ctx.max_event_age_ns = read_max_age_ns(p, "tern.cluster.retention.events.age");
    ctx.file_sync_level = get_i32(p, "aeron.archive.file.sync.level", 1, 0);
    ctx.time_unit =
        time_unit_of(p.get("aeron.cluster.clock", "io.aeron.cluster.MillisecondClusterClock"));
    ctx.idle_strategy = p.get("aeron.cluster.idle.strategy", ctx.idle_strategy);
    ctx.threads = platform::ThreadSettings::from_properties(p);
    ctx.cpu_affinity = platform::ThreadSettings::read_cpu(p, "aeron.cluster.cpu.affinity");
}

/// Who must be known to be let in must not be served by a node that does not ask.
void read_security(ConsensusModuleContext& ctx, const Properties& p) {
    ctx.auth_file = p.get("tern.cluster.auth.file", "");
    ctx.consumer_owners = p.get("tern.cluster.consumer.owners", "");
    ctx.event_readers = p.get("tern.cluster.event.readers", "");
    static_cast<void>(EventRights(ctx, Callers()));  // It refuses malformed lists.
    const auto authenticator = p.get("aeron.cluster.authenticator.supplier", "");
    require(authenticator.empty() || authenticator == ctx.authenticator_name,
            fmt::format("aeron.cluster.authenticator.supplier={}: only the default is built in; "
                        "set a custom authenticator in ConsensusModuleContext",
                        authenticator));
    const auto service = p.get("aeron.cluster.authorisation.service.supplier", "");
    if (service.empty()) return;
    require(service == "ALLOW_ALL" || service == "DENY_ALL",
            fmt::format("aeron.cluster.authorisation.service.supplier={}: expected ALLOW_ALL or "
                        "DENY_ALL; set a custom authorisation service in ConsensusModuleContext",
                        service));
    ctx.authorisation_service = [is_allowed = service == "ALLOW_ALL"](
                                    std::int32_t, std::optional<std::int32_t>, ConstBytes) {
        return is_allowed;
    };
}

/// What upstream's consensus module reads, and this one has not.
void refuse_unsupported(const Properties& p) {
    const auto refuse = [&p](std::string_view name, std::string_view reason) {
        const auto value = p.get(name, "");
        require(value.empty(), fmt::format("{}={} is not supported: {}", name, value, reason));
    };
    refuse("aeron.cluster.consensus.module.extension", "Tern cannot load Java classes");
}

void read_channels(ConsensusModuleContext& ctx, const Properties& p) {
    ctx.ingress_channel = p.get("aeron.cluster.ingress.channel", "");
    ctx.ingress_stream_id = get_i32(p, "aeron.cluster.ingress.stream.id", ctx.ingress_stream_id);
    ctx.is_ipc_ingress_allowed = p.get_bool("aeron.cluster.ingress.ipc.allowed", false);
    ctx.egress_channel = p.get("aeron.cluster.egress.channel", "");
    ctx.log_channel = p.get("aeron.cluster.log.channel", ctx.log_channel);
    ctx.log_stream_id = get_i32(p, "aeron.cluster.log.stream.id", ctx.log_stream_id);
    ctx.replay_channel = p.get("aeron.cluster.replay.channel", ctx.replay_channel);
    ctx.replay_stream_id = get_i32(p, "aeron.cluster.replay.stream.id", ctx.replay_stream_id);
    ctx.control_channel = p.get("aeron.cluster.control.channel", ctx.control_channel);
    ctx.service_stream_id = get_i32(p, "aeron.cluster.service.stream.id", ctx.service_stream_id);
    ctx.consensus_module_stream_id =
        get_i32(p, "aeron.cluster.consensus.module.stream.id", ctx.consensus_module_stream_id);
    ctx.snapshot_channel = p.get("aeron.cluster.snapshot.channel", ctx.snapshot_channel);
    ctx.snapshot_stream_id = get_i32(p, "aeron.cluster.snapshot.stream.id", ctx.snapshot_stream_id);
    ctx.consensus_channel = p.get("aeron.cluster.consensus.channel", ctx.consensus_channel);
    ctx.consensus_stream_id =
        get_i32(p, "aeron.cluster.consensus.stream.id", ctx.consensus_stream_id);
    ctx.replication_channel = p.get("aeron.cluster.replication.channel", "");
    ctx.is_log_control_enabled = p.get_bool("aeron.cluster.log.control.enable", true);
    ctx.is_consensus_control_enabled = p.get_bool("aeron.cluster.consensus.control.enable", true);
    ctx.follower_catchup_channel =
        p.get("aeron.cluster.follower.catchup.channel", ctx.follower_catchup_channel);
    ctx.leader_archive_control_channel =
        p.get("aeron.cluster.leader.archive.control.channel", ctx.leader_archive_control_channel);
}

void read_limits(ConsensusModuleContext& ctx, const Properties& p) {
    const auto duration = [&](std::string_view name, std::int64_t& field) {
        field = p.get_duration_ns(name, field);
    };
    ctx.service_count = get_i32(p, "aeron.cluster.service.count", ctx.service_count);
    ctx.max_concurrent_sessions =
        get_i32(p, "aeron.cluster.max.sessions", ctx.max_concurrent_sessions, 0);
    ctx.ingress_fragment_limit =
        get_i32(p, "aeron.cluster.ingress.fragment.limit", ctx.ingress_fragment_limit, 1);
    ctx.log_fragment_limit =
        get_i32(p, "aeron.cluster.log.fragment.limit", ctx.log_fragment_limit, 1);
    duration("aeron.cluster.session.timeout", ctx.session_timeout_ns);
    duration("aeron.cluster.leader.heartbeat.timeout", ctx.leader_heartbeat_timeout_ns);
    duration("aeron.cluster.leader.heartbeat.interval", ctx.leader_heartbeat_interval_ns);
    duration("aeron.cluster.startup.canvass.timeout", ctx.startup_canvass_timeout_ns);
    duration("aeron.cluster.election.timeout", ctx.election_timeout_ns);
    duration("aeron.cluster.election.status.interval", ctx.election_status_interval_ns);
    duration("aeron.cluster.termination.timeout", ctx.termination_timeout_ns);
    duration("aeron.cluster.cycle.threshold", ctx.cycle_threshold_ns);
    duration("aeron.cluster.total.snapshot.threshold", ctx.total_snapshot_threshold_ns);
    duration("aeron.cluster.wheel.tick.resolution", ctx.wheel_tick_resolution_ns);
    duration("tern.cluster.founding.delay", ctx.founding_delay_ns);
    ctx.has_lean_sessions = p.get_bool("tern.cluster.lean.sessions", false);
    duration("tern.cluster.scrub.interval", ctx.scrub_interval_ns);
    duration("tern.cluster.snapshot.interval", ctx.snapshot_interval_ns);
    ctx.is_snapshot_on_follower = p.get_bool("tern.cluster.snapshot.on.follower", false);
    duration("tern.cluster.close.timeout", ctx.close_timeout_ns);
    ctx.is_standby_snapshot_accepted = p.get_bool("aeron.cluster.accept.standby.snapshots", false);
    duration("aeron.cluster.standby.snapshot.notification.processing.delay",
             ctx.standby_snapshot_notification_delay_ns);
    ctx.ticks_per_wheel = get_i32(p, "aeron.cluster.ticks.per.wheel", ctx.ticks_per_wheel, 1);
    ctx.timer_service_supplier =
        p.get("aeron.cluster.timer.service.supplier", ctx.timer_service_supplier);
}

void read_archive(ConsensusModuleContext& ctx, const Properties& p) {
    const auto channel = p.get("aeron.archive.local.control.channel", kLocalArchiveChannel);
    ctx.archive.control_request_channel = channel;
    ctx.archive.control_response_channel = channel;
    ctx.archive.control_request_stream_id = get_i32(p, "aeron.archive.local.control.stream.id", 10);
    ctx.archive.control_response_stream_id =
        ctx.cluster_id * 100 + 100 +
        get_i32(p, "aeron.archive.control.response.stream.id", kArchiveResponseStreamId);
    ctx.archive.message_timeout_ns =
        p.get_duration_ns("aeron.archive.message.timeout", ctx.archive.message_timeout_ns);
}

/// "name=" as a parameter of the URI.
bool has_parameter(std::string_view uri, std::string_view name) {
    for (const char before : {'?', '|'}) {
        if (uri.find(fmt::format("{}{}=", before, name)) != std::string_view::npos) return true;
    }
    return false;
}

}  // namespace

AuthorisationService make_default_authorisation() {
    return [](std::int32_t action_id, std::optional<std::int32_t>, ConstBytes) {
        return action_id == kBackupQueryAction || action_id == kHeartbeatAction ||
               action_id == kStandbySnapshotAction;
    };
}

ConsensusModuleContext ConsensusModuleContext::from_properties(const Properties& properties) {
    ConsensusModuleContext ctx;
    read_identity(ctx, properties);
    read_security(ctx, properties);
    read_channels(ctx, properties);
    read_limits(ctx, properties);
    read_archive(ctx, properties);
    ctx.event_log = EventChoice::from_properties(properties, "cluster");
    refuse_unsupported(properties);
    return ctx;
}

std::vector<std::string> unknown_cluster_settings(const Properties& properties) {
    std::vector<std::string> unknown;
    for (std::string& name : properties.unused()) {
        const std::string folded = Properties::fold(name);
        const bool is_others = std::ranges::any_of(
            kOfOthers, [&](std::string_view other) { return folded == Properties::fold(other); });
        if (folded.starts_with("AERON_CLUSTER_") && !folded.starts_with("AERON_CLUSTER_BACKUP_") &&
            !folded.starts_with("AERON_CLUSTER_TOOL_") && !is_others) {
            unknown.push_back(std::move(name));
        }
    }
    return unknown;
}

void ConsensusModuleContext::validate() const {
    if (suspicion_timeout_ns > 0 && suspicion_timeout_ns / 2 < leader_heartbeat_interval_ns) {
        throw ConfigurationError(
            "tern.cluster.suspicion.timeout must be 0, or at least twice "
            "aeron.cluster.leader.heartbeat.interval");
    }
    for (const std::string_view parameter : {"init-term-id", "term-id", "term-offset"}) {
        require(!has_parameter(log_channel, parameter),
                fmt::format("logChannel must not contain: {}", parameter));
    }
    require(service_count >= 0 && service_count <= kMaxServiceCount,
            fmt::format("service count of range [0, {}]: {}", kMaxServiceCount, service_count));
    require(!cluster_members.empty(), "ConsensusModule.Context.clusterMembers must be set");
    require(
        leader_heartbeat_timeout_ns > 0 &&
            startup_canvass_timeout_ns / leader_heartbeat_timeout_ns >= kMinCanvassHeartbeats,
        fmt::format("startupCanvassTimeoutNs={} must be a multiple of leaderHeartbeatTimeoutNs={}",
                    startup_canvass_timeout_ns, leader_heartbeat_timeout_ns));
    const auto members = parse_cluster_members(cluster_members);
    (void)find_own_member(members, member_id, member_endpoints);
    require(error_buffer_length >= memory::kMarkMinErrorLogLength &&
                error_buffer_length <= memory::kMarkMaxErrorLogLength,
            fmt::format("Invalid errorBufferLength: {}", error_buffer_length));
    require(!ingress_channel.empty(), "ingressChannel must be specified");
    require(archive.control_request_channel.starts_with("aeron:ipc") &&
                archive.control_response_channel.starts_with("aeron:ipc"),
            "local archive control must be IPC");
    require(!replication_channel.empty(), "replicationChannel must be set");
    require(service_count > 0,
            "zero services are only supported when ConsensusModuleExtension is enabled");
    require((retained_snapshots <= 0 && max_age_ns == 0) || scrub_bytes_per_second > 0,
            "tern.cluster.retention.snapshots and tern.cluster.retention.age need a "
            "tern.cluster.scrub.rate above 0, because a snapshot replaces older data only after it "
            "has been read back");
}

std::string ConsensusModuleContext::name() const {
    return role_name.empty() ? fmt::format("consensus-module-{}-{}", cluster_id, member_id)
                             : role_name;
}

platform::ThreadPlace ConsensusModuleContext::thread_place() const {
    return threads.place("aeron-cl-cm", cpu_affinity);
}

}  // namespace tern::cluster
