// The counters that show how far the consumers of a service's events are behind.
// Thread safety: none; the container's thread.
#pragma once

#include <map>
#include <string>

#include "tern/client/async_resource.hpp"
#include "tern/cluster/client/events.hpp"

namespace tern::cluster {

/// The number of events that one consumer has not acknowledged.
inline constexpr std::int32_t kEventLagTypeId = 284;
/// The unacknowledged events, as a percentage of EventOptions::max_bytes.
inline constexpr std::int32_t kEventBacklogTypeId = 285;

class EventCounters {
  public:
    EventCounters(std::int32_t cluster_id, std::int32_t service_id)
        : cluster_id_(cluster_id), service_id_(service_id) {}

    /// A new counter gets its value in a later call. Throws Error if the driver has refused one.
    void update(client::Aeron& aeron, const EventStatus& status);
    void close() noexcept { counters_.clear(); }

  private:
    std::int32_t cluster_id_;
    std::int32_t service_id_;
    std::map<std::string, client::AsyncResource<client::Counter>> counters_;  // by label
};

}  // namespace tern::cluster
