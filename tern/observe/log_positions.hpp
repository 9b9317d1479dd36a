#pragma once
// How far a cluster member has got with the log, read from the counters of its driver.
//
// Thread safety: plain functions of values.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>

#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/observe/counter_samples.hpp"
#include "tern/observe/difference.hpp"
#include "tern/observe/own_counters.hpp"

namespace tern::observe {

struct LogPositions {
    bool is_leader = false;
    std::int64_t commit = 0;
    /// What the commit position has to reach: the end of a leader's log, or the commit position
    /// that a follower has heard from its leader.
    std::int64_t goal = 0;

    [[nodiscard]] std::int64_t backlog() const {
        return std::max<std::int64_t>(0, difference(goal, commit));
    }
};

/// The position counter of the newest log publication that this client has added, or null. Aeron's
/// driver names the owner only in the limit counter, which has the same registration id.
[[nodiscard]] inline const CounterSample* find_log_publication(
    std::span<const CounterSample> counters, std::int64_t client_id) {
    std::int64_t newest = -1;
    for (const CounterSample& each : counters) {
        if (each.type_id != memory::counter_type::kPublisherLimit) continue;
        const bool is_log = each.label.contains("alias=log|") || each.label.ends_with("alias=log");
        if (is_log && each.owner_id == client_id) newest = std::max(newest, each.registration_id);
    }
    const auto found = std::ranges::find_if(counters, [&](const CounterSample& each) {
        return each.type_id == memory::counter_type::kPublisherPosition &&
               each.registration_id == newest;
    });
    return found == counters.end() ? nullptr : &*found;
}

/// Returns nullopt if the counters do not show the member's goal.
[[nodiscard]] inline std::optional<LogPositions> log_positions(
    std::span<const CounterSample> counters, std::int32_t cluster_id) {
    const OwnCounters own(counters, cluster_id);
    const CounterSample* const role = own.find(memory::counter_type::kClusterNodeRole);
    const CounterSample* const commit = own.find(memory::counter_type::kClusterCommitPosition);
    if (role == nullptr || commit == nullptr) return std::nullopt;
    const bool is_leader = role->value == static_cast<std::int64_t>(cluster::Role::leader);
    const CounterSample* const goal = is_leader ? find_log_publication(counters, commit->owner_id)
                                                : own.find(cluster::kLeaderCommitPositionTypeId);
    if (goal == nullptr) return std::nullopt;
    return LogPositions{.is_leader = is_leader, .commit = commit->value, .goal = goal->value};
}

}  // namespace tern::observe
