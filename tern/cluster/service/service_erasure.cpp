// How a service's tables forget old replies and events, one bounded step for each entry (ERA-2).
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/service_tables.hpp"

namespace tern::cluster {

void ServiceTables::erase(const OutcomeEntry& entry, std::int64_t position, std::int32_t service_id,
                          std::int32_t service_version, PageClearer clear_pages) {
    using Step = ErasureStep;
    PackedReader reader(entry.data, "a log entry about an erasure");
    ErasureStep step;
    if (!entry.data.empty()) {
        reader.bytes(static_cast<std::size_t>(service_id) * sizeof step);
        step = reader.value<ErasureStep>();
    }
    reader.require(step.phase >= Step::begin && step.phase <= Step::done && step.next >= 0,
                   "its step is unknown");
    const auto advance = [&](Step::Phase then, std::optional<std::int64_t> next = {}) {
        step.next = next.value_or(0);
        if (!next) step.phase = then;
    };
    EventTable* const table = events(service_version);
    const bool is_expiry = entry.value != 0;
    switch (step.phase) {
        case Step::begin:
            step.until_ns = logged_.elapsed_ns;
            if (table != nullptr)
                step.last_event = table->last_before(is_expiry ? entry.value : INT64_MAX);
            advance(is_expiry ? Step::events : Step::consumers);
            break;
        case Step::consumers:
            if (table == nullptr || table->is_acknowledged(step.last_event)) advance(Step::replies);
            break;
        case Step::replies:
            if (!planted(Fault::erasure_keeps_replies)) keys_.erase_replies(step.until_ns);
            replies_.erase_replies(step.until_ns);
            advance(Step::stored_keys);
            break;
        case Step::stored_keys:
            advance(Step::events, keys_.erase_stored_replies(step.until_ns, step.next));
            break;
        case Step::events:
            if (table == nullptr || table->erase_until(step.last_event))
                advance(is_expiry ? Step::done : Step::pages);
            break;
        case Step::pages:
            advance(Step::done, clear_pages(step.next));
            break;
        case Step::done:
            break;
    }
    erasure_position_ = position;
    erasure_ = step;
}

}  // namespace tern::cluster
