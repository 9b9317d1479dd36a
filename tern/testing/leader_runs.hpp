#pragma once
// A service whose state is all in its store runs each entry once, and the other members get the
// outcome. In a simulated cluster, its members therefore share one replica. That gets a new
// instance in each term, as a new leader does.

#include <cstdint>
#include <map>

#include "tern/testing/replica.hpp"

namespace tern::testkit {

class LeaderRuns {
  public:
    /// `options` must outlive every step.
    explicit LeaderRuns(const SimulationOptions& options) : replica_(options, 0) {
        is_needed_ = replica_.start(nullptr).error.empty() &&
                     replica_.service()->service_interfaces().is_state_in_store;
    }

    /// It is false for a service that every member runs.
    [[nodiscard]] bool is_needed() const noexcept { return is_needed_; }
    [[nodiscard]] cluster::ClusteredService* service() const noexcept { return replica_.service(); }

    const Outcome& apply(const LogEntry& entry) {
        const auto [known, is_new] = outcomes_.try_emplace(entry.point.position);
        Outcome& outcome = known->second;
        if (!is_new) return outcome;
        if (entry.kind == LogEntry::Kind::new_term) {
            outcome = replica_.restart();
            if (outcome.error.empty()) outcome = replica_.change_role(cluster::Role::leader);
        }
        if (outcome.error.empty()) outcome = replica_.apply(entry);
        outcome.state = {};
        return outcome;
    }

  private:
    Replica replica_;
    bool is_needed_ = false;
    std::map<std::int64_t, Outcome> outcomes_;  // by log position
};

}  // namespace tern::testkit
