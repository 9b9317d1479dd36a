#include "tern/cluster/service/query_answer.hpp"

#include <fmt/format.h>

#include "tern/base/agent.hpp"
#include "tern/cluster/client/extended_call.hpp"
#include "tern/cluster/client/read_messages.hpp"
#include "tern/cluster/service/event_table.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/service/service_store.hpp"

namespace tern::cluster {
namespace {

QueryResult ask_service(const ServiceInterfaces& service, const ServiceQuery& query,
                        std::string& buffer) {
    constexpr std::size_t kMaxErrorLength = 2048;
    if (!service.query) return {.status = QueryStatus::unsupported, .error = kNoQueriesText};
    if (query.request.size() > kMaxQueryLength)
        return {.status = QueryStatus::too_long, .error = kLongQueryText};
    try {
        service.query(query.principal.value_or(""), query.request, buffer);
        return {.reply = as_bytes(buffer)};
    } catch (const Refusal& refusal) {
        buffer = refusal.reply();
        return {
            .status = QueryStatus::refused, .reply = as_bytes(buffer), .error = kRefusedQueryText};
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception& error) {
        buffer = fmt::format("the service threw in on_query: {}",
                             std::string_view(error.what()).substr(0, kMaxErrorLength));
    } catch (...) {
        buffer = "the service threw in on_query";
    }
    return {.status = QueryStatus::failed, .error = buffer};
}

QueryResult ask_store(const ServiceInterfaces& service, const ServiceQuery& query,
                      std::string& buffer) try {
    if (!service.store)
        return {.status = QueryStatus::unsupported, .error = "the service has no store"};
    service.store->inspect(query.request, buffer);
    return {.reply = as_bytes(buffer)};
} catch (const Refusal& refusal) {
    buffer = refusal.reply();
    return {.status = QueryStatus::refused, .reply = as_bytes(buffer), .error = kRefusedQueryText};
}

QueryResult read_event_batch(const EventTable& events, const ServiceQuery& query,
                             std::string& buffer) {
    const EventCursor after = query.after.value_or(events.oldest());
    const CallRefusal refusal = events.check(after);
    if (refusal == CallRefusal::other_history)
        return {.status = QueryStatus::other_history, .error = describe_refusal(refusal)};
    if (refusal == CallRefusal::trimmed) {
        buffer = fmt::format("{}. The oldest cursor that works is {}", describe_refusal(refusal),
                             events.oldest().to_string());
        return {.status = QueryStatus::trimmed, .error = buffer, .cursor = events.oldest()};
    }
    const EventCursor last =
        events.read(after, std::min(query.max_bytes, kMaxEventBatchBytes), buffer);
    return {.reply = as_bytes(buffer), .cursor = last};
}

}  // namespace

QueryResult answer_query(const ServiceInterfaces& service, const ServiceQuery& query,
                         std::string& buffer) {
    buffer.clear();
    const EventTable* const events = service.events ? service.events() : nullptr;
    if (query.kind == QueryKind::service) {
        QueryResult result = ask_service(service, query, buffer);
        if (events != nullptr) result.cursor = events->newest();
        return result;
    }
    if (query.kind == QueryKind::store) return ask_store(service, query, buffer);
    if (query.kind > QueryKind::store)
        return {.status = QueryStatus::unsupported,
                .error = "this member does not know that kind of query"};
    if (events == nullptr)
        return {.status = QueryStatus::unsupported,
                .error = describe_refusal(CallRefusal::unsupported)};
    if (query.kind == QueryKind::events) return read_event_batch(*events, query, buffer);
    buffer = events->status().encode();
    return {.reply = as_bytes(buffer), .cursor = events->newest()};
}

}  // namespace tern::cluster
