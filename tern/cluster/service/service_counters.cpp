#include "tern/cluster/service/service_counters.hpp"

#include <fmt/format.h>

#include "tern/cluster/service/service_store.hpp"
#include "tern/cluster/service/service_tables.hpp"
#include "tern/cluster/store/working_file.hpp"
#include "tern/memory/counter_keys.hpp"

namespace tern::cluster {

void ServiceCounters::update(client::Aeron& aeron, const ServiceInterfaces& service,
                             const CommandLatency& commands, const CommandLatency& queries) {
    auto previous = std::exchange(counters_, {});
    const auto set = [&](std::int32_t type_id, const std::string& label, auto value) {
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
    if (service.metrics != nullptr) {
        for (const auto& [name, value] : service.metrics->values())
            set(kServiceMetricTypeId, "Service metric: name=" + name, value);
        // Counters are scarce, so only those that have counted something exist.
        for (const auto& [name, counts] : service.metrics->handlers()) {
            for (std::size_t i = 0; i < counts.outcomes.size(); ++i) {
                if (counts.outcomes.at(i) == 0) continue;
                set(kHandlerRequestsTypeId,
                    fmt::format("Requests: handler={} outcome={}", name,
                                HandlerCounts::kOutcomeNames.at(i)),
                    counts.outcomes.at(i));
            }
            for (std::size_t i = 0; i < counts.latency.buckets.size(); ++i) {
                if (counts.latency.buckets.at(i) == 0) continue;
                set(kHandlerLatencyBucketTypeId,
                    fmt::format("Requests by run time: handler={} bucket={}", name, i),
                    counts.latency.buckets.at(i));
            }
            set(kHandlerLatencySumTypeId, "Sum of run times in us: handler=" + name,
                counts.latency.sum_us);
        }
    }
    if (commands.buckets != CommandLatency{}.buckets) {
        for (std::size_t i = 0; i < commands.buckets.size(); ++i)
            set(kLatencyBucketTypeId, fmt::format("Commands by latency: bucket={}", i),
                commands.buckets.at(i));
        set(kLatencySumTypeId, "Sum of command latencies in us", commands.sum_us);
    }
    if (queries.buckets != CommandLatency{}.buckets) {
        for (std::size_t i = 0; i < queries.buckets.size(); ++i)
            set(kQueryLatencyBucketTypeId, fmt::format("Queries by latency: bucket={}", i),
                queries.buckets.at(i));
        set(kQueryLatencySumTypeId, "Sum of query latencies in us", queries.sum_us);
    }
    if (service.store) set(kStoreBytesTypeId, "Bytes of the store", service.store->file().size());
    if (auto* const tables = service.tables) {
        set(kKeyCountTypeId, "Idempotency keys", tables->keys().size());
        set(kKeyBytesTypeId, "Bytes of idempotency keys", tables->keys().bytes());
        set(kClientCountTypeId, "Exactly-once clients", tables->replies().client_count());
        set(kReplyBytesTypeId, "Bytes of stored replies", tables->replies().stored_bytes());
    }
    const EventTable* const events = service.events ? service.events() : nullptr;
    if (events == nullptr) return;
    const EventStatus status = events->status();
    set(kEventBytesTypeId, "Bytes of retained events", events->bytes());
    set(kEventBacklogTypeId, "Unacknowledged events in percent of the limit",
        100 * status.bytes / status.max_bytes);
    for (const auto& [name, cursor] : status.consumers) {
        set(kEventLagTypeId, "Event consumer lag: consumer=" + name,
            status.newest.sequence - cursor.sequence);
    }
}

}  // namespace tern::cluster
