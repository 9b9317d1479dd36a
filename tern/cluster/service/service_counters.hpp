// The counters that show a service's metrics, the size of its tables, and how far its consumers are
// behind.
// Thread safety: none; the container's thread.
#pragma once

#include <map>
#include <string>

#include "tern/client/async_resource.hpp"
#include "tern/cluster/client/events.hpp"
#include "tern/cluster/service/clustered_service.hpp"
#include "tern/cluster/service/service_metrics.hpp"

namespace tern::cluster {

/// The number of events that one consumer has not acknowledged.
inline constexpr std::int32_t kEventLagTypeId = 284;
/// The unacknowledged events, as a percentage of EventOptions::max_bytes.
inline constexpr std::int32_t kEventBacklogTypeId = 285;

inline constexpr std::int32_t kStoreBytesTypeId = 264;
inline constexpr std::int32_t kQueryLatencySumTypeId = 265;
inline constexpr std::int32_t kQueryLatencyBucketTypeId = 266;
inline constexpr std::int32_t kKeyCountTypeId = 274;
inline constexpr std::int32_t kKeyBytesTypeId = 275;
inline constexpr std::int32_t kClientCountTypeId = 276;
inline constexpr std::int32_t kReplyBytesTypeId = 277;
inline constexpr std::int32_t kEventBytesTypeId = 278;

class ServiceCounters {
  public:
    ServiceCounters(std::int32_t cluster_id, std::int32_t service_id)
        : cluster_id_(cluster_id), service_id_(service_id) {}

    /// A new counter gets its value in a later call. Throws Error if the driver has refused one.
    void update(client::Aeron& aeron, const ServiceInterfaces& service,
                const CommandLatency& commands, const CommandLatency& queries);
    void close() noexcept { counters_.clear(); }

  private:
    std::int32_t cluster_id_;
    std::int32_t service_id_;
    std::map<std::string, client::AsyncResource<client::Counter>> counters_;  // by label
};

}  // namespace tern::cluster
