// Prints the events that a service emits during a replay, as lines of JSON.
#pragma once

#include <fmt/format.h>

#include <cstdio>

#include "tern/cluster/client/extended_call.hpp"
#include "tern/cluster/service/clustered_service.hpp"
#include "tern/cluster/service/event_table.hpp"
#include "tern/node/event_text.hpp"

namespace tern::node {

class ReplayedEvents {
  public:
    ReplayedEvents(cluster::ClusteredService& service, cluster::EventCursor after)
        : service_(service), printed_(after) {}

    /// Call it between entries. Returns false until the replay has reached the cursor.
    bool print() {
        const auto events = service_.service_interfaces().events;
        const cluster::EventTable* const table = events ? events() : nullptr;
        if (table == nullptr || table->newest().sequence < printed_.sequence) return false;
        const auto refusal = table->check(printed_);
        if (refusal == cluster::CallRefusal::trimmed) {
            throw Error(
                fmt::format("this directory can regenerate only the events after {}. A backup may "
                            "have older ones",
                            table->oldest().to_string()));
        }
        if (refusal != cluster::CallRefusal::none)
            throw Error(std::string(describe_refusal(refusal)));
        std::string batch;
        printed_ = table->read(printed_, SIZE_MAX, batch);
        for (const auto& event : cluster::decode_events(as_bytes(batch)))
            fmt::print("{}\n", event_json(event));
        return true;
    }

    void finish() {
        if (!print())
            throw Error(
                "the service has no events, or the replay ended before it reached the cursor");
        if (std::fflush(stdout) != 0)
            throw Error("the events could not be written to the standard output");
    }

  private:
    cluster::ClusteredService& service_;
    cluster::EventCursor printed_;
};

}  // namespace tern::node
