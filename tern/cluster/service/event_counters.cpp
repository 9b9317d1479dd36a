#include "tern/cluster/service/event_counters.hpp"

#include <fmt/format.h>

#include "tern/memory/counter_keys.hpp"

namespace tern::cluster {

void EventCounters::update(client::Aeron& aeron, const EventStatus& status) {
    auto previous = std::exchange(counters_, {});
    const auto set = [&](std::int32_t type_id, const std::string& label, std::uint64_t value) {
        counters_.insert(previous.extract(label));
        auto& counter = counters_[label];
        if (counter.is_idle()) {
            counter.begin(aeron, aeron.async_add_counter(
                                     type_id, memory::service_key(cluster_id_, service_id_).bytes(),
                                     fmt::format("{} - clusterId={} serviceId={}", label,
                                                 cluster_id_, service_id_)));
        }
        if (auto* const added = counter.poll()) added->set(static_cast<std::int64_t>(value));
    };
    set(kEventBacklogTypeId, "Unacknowledged events in percent of the limit",
        100 * status.bytes / status.max_bytes);
    for (const auto& [name, cursor] : status.consumers) {
        set(kEventLagTypeId, "Event consumer lag: consumer=" + name,
            status.newest.sequence - cursor.sequence);
    }
}

}  // namespace tern::cluster
