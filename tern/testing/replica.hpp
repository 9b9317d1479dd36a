#pragma once
// One instance of the service under test, observed: each step returns what the service sent and
// what it would save afterwards. The service's exceptions become part of that outcome.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/base/function_ref.hpp"
#include "tern/testing/simulation.hpp"

namespace tern::testkit {

struct Outcome {
    std::vector<cluster::ServiceOutput> outputs{};
    std::string state{};  ///< the snapshot's bytes; empty if snapshots are not compared
    std::string error{};  ///< which callback threw what; empty if none did
    std::vector<cluster::ServiceEvent> events{};
    cluster::EventCursor cursor{};             ///< It also covers events that were dropped at once.
    std::optional<std::string> query_reply{};  ///< empty unless a query has succeeded
    bool operator==(const Outcome&) const = default;
};

void deliver_entry(cluster::OfflineHost& host, const LogEntry& entry);

/// Sets only the outcome's `cursor`, and as its `events` the retained ones after `after`.
[[nodiscard]] Outcome events_of(cluster::ClusteredService& service,
                                cluster::EventCursor after = {});

class Replica {
  public:
    /// `options` must outlive every step.
    Replica(const SimulationOptions& options, std::int32_t member_id, bool reverses_rows = false)
        : options_(options), member_id_(member_id), reverses_rows_(reverses_rows) {}
    Replica(const Replica&) = delete;
    Replica& operator=(const Replica&) = delete;

    /// Replaces the instance with a new one. `snapshot` is null for a fresh start.
    Outcome start(const cluster::OfflineSnapshot* snapshot);
    /// Starts again from the snapshot of the last step.
    Outcome restart();
    Outcome apply(const LogEntry& entry);
    Outcome change_role(cluster::Role role);
    Outcome do_background_work(std::int64_t now_ns);
    /// Does nothing but save the state again.
    Outcome save();
    /// This is not a step. Throws the service's Refusal, or QueryError.
    std::string query(std::string_view caller, ConstBytes request);

    /// The snapshot after the last step.
    [[nodiscard]] const cluster::OfflineSnapshot& snapshot() const noexcept { return snapshot_; }
    [[nodiscard]] cluster::ClusteredService* service() const noexcept { return service_.get(); }

  private:
    Outcome observe(std::string_view callback, FunctionRef<void()> step);

    const SimulationOptions& options_;
    std::int32_t member_id_;
    bool reverses_rows_;  // A SELECT without ORDER BY returns its rows backwards.
    std::shared_ptr<cluster::ClusteredService> service_;
    std::optional<cluster::OfflineHost> host_;
    std::vector<cluster::ServiceOutput> outputs_;
    cluster::OfflineSnapshot snapshot_;
    cluster::EventCursor cursor_;
};

}  // namespace tern::testkit
