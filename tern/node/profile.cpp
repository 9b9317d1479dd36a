#include "tern/node/profile.hpp"

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/node/clustered_node.hpp"

namespace tern::node {
namespace {

constexpr std::int64_t kShortHeartbeatTimeoutNs = 2 * kNanosPerSecond;
constexpr std::int64_t kShortHeartbeatIntervalNs = 100 * kNanosPerMilli;
constexpr std::int64_t kSuspicionIntervals = 5;
/// How many heartbeat timeouts a restarting majority waits for the remaining members.
constexpr std::int64_t kStartupCanvassHeartbeats = 3;

}  // namespace

void set_default(Properties& properties, std::string_view name, const std::string& value) {
    if (!properties.find(name)) properties.set(name, value);
}

/// A member checksums its recordings without any setting.
void derive_safe_defaults(Properties& properties) {
    set_default(properties, "tern.cluster.founding.needs.all", "true");
    set_default(properties, "aeron.dir.delete.on.shutdown", "true");
    set_default(properties, "tern.cluster.lean.sessions", "true");
    // Freeing a snapshot's log buffers blocks the driver, for about 100 ms with 64 MiB terms.
    set_default(properties, "aeron.ipc.term.buffer.length", "8m");
    // Deleting a segment can block every fsync, for about a millisecond for each MiB.
    set_default(properties, "aeron.archive.segment.file.length", "16m");
    set_default(properties, "tern.cluster.snapshot.log.length", "1g");
    set_default(properties, "tern.cluster.snapshot.interval", "86400s");
    set_default(properties, "tern.cluster.retention.snapshots", "3");

    constexpr std::string_view kHeartbeatTimeout = "aeron.cluster.leader.heartbeat.timeout";
    const std::int64_t heartbeat_ns = properties.get_duration_ns(
        kHeartbeatTimeout, kShortHeartbeatTimeoutNs, 0, INT64_MAX / kStartupCanvassHeartbeats);
    set_default(properties, kHeartbeatTimeout, format_duration_ns(heartbeat_ns));
    set_default(properties, "aeron.cluster.startup.canvass.timeout",
                format_duration_ns(kStartupCanvassHeartbeats * heartbeat_ns));
    if (!properties.get_bool("tern.cluster.fast.failover", true)) return;
    constexpr std::string_view kHeartbeatInterval = "aeron.cluster.leader.heartbeat.interval";
    const std::int64_t interval_ns = properties.get_duration_ns(
        kHeartbeatInterval, kShortHeartbeatIntervalNs, 0, INT64_MAX / kSuspicionIntervals);
    set_default(properties, kHeartbeatInterval, format_duration_ns(interval_ns));
    set_default(properties, "tern.cluster.suspicion.timeout",
                format_duration_ns(std::max(heartbeat_ns / 4, kSuspicionIntervals * interval_ns)));
}

/// While the log's format is held, the previous release must be able to replay it, and that release
/// gives a service no calls unless it asks for them.
void make_native(NodeContext& context) {
    context.module.raises_level_alone = true;
    if (!context.container || context.module.service_count != 1 ||
        context.module.log_format <= cluster::kPreviousLogFormat)
        return;
    context.module.offers_calls = context.container->offers_calls = true;
}

}  // namespace tern::node
