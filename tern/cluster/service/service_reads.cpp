// Connects a service's queries and events to its container (chapter 55).
#include "tern/cluster/service/event_table.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/service/service_container_impl.hpp"
#include "tern/cluster/store/database.hpp"

namespace tern::cluster {

void ServiceContainer::Impl::declare_interfaces() {
    attach_service();
    const bool has_reads = interfaces_.query || interfaces_.events;
    if (!interfaces_.has_calls && !has_reads) return;
    module_->queue_notice(
        InterfacesNotice{context_.service_id, static_cast<std::uint8_t>(interfaces_.has_calls),
                         static_cast<std::uint8_t>(has_reads),
                         static_cast<std::uint8_t>(interfaces_.store != nullptr)});
}

void ServiceContainer::Impl::attach_service() {
    attach(*context_.service);
    if (!interfaces_.query) return;
    interfaces_.query = [this, query = interfaces_.query](std::string_view caller,
                                                          ConstBytes request, std::string& reply) {
        run_query([&] { query(caller, request, reply); });
    };
}

/// An exception may quote data that the caller must not see, so only the operator gets its text.
void ServiceContainer::Impl::run_query(FunctionRef<void()> query) {
    const bool has_time = queries_ && !planted(Fault::query_time_stands);
    const ScopedValue now(cluster_time_, std::max(cluster_time_, has_time ? queries_->time() : 0));
    try {
        within(Callback::query, query);
    } catch (const AgentTermination&) {
        throw;
    } catch (const Refusal&) {
        throw;
    } catch (const std::exception& error) {
        report_callback_error({"on_query"}, error);
        if (dynamic_cast<const QueryLimitError*>(&error) != nullptr) throw;
        throw Error(fmt::format("`tern errors` on member {} shows the exception", member_id_));
    }
}

void ServiceContainer::Impl::tick_reads() {
    constexpr std::int64_t kServiceCountersIntervalNs = 250 * kNanosPerMilli;
    if (const auto stream = std::exchange(requests_.read_stream, std::nullopt))
        queries_.emplace(*aeron_, platform_.clock, interfaces_, watch_, query_latency_, *stream,
                         context_.written_publications.get());
    if (last_tick_ns_ < service_counters_due_ns_) return;
    service_counters_due_ns_ = last_tick_ns_ + kServiceCountersIntervalNs;
    service_counters_.update(*aeron_, interfaces_, latency_, query_latency_);
}

}  // namespace tern::cluster
