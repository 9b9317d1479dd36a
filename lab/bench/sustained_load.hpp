#pragma once
// Saturates a cluster with default settings for long enough to include snapshots and purges.

#include <fmt/format.h>

#include "lab/bench/calls_client.hpp"
#include "lab/bench/cluster_report.hpp"
#include "lab/bench/default_cluster.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::tools::bench {

/// Sends calls of 32 B for half of the time, and then calls of 1 KiB. These continue until every
/// member has a snapshot and has purged its log. Throws Error if that takes too long.
inline void measure_sustained_load(DefaultCluster& cluster, CallsClient& client,
                                   std::int64_t duration_ns, const platform::Clock& clock,
                                   ClusterFigures& figures) {
    constexpr std::int64_t kMaxDurations = 10;
    const auto counted = [&](std::int32_t type) {
        return cluster.least([=](ScratchProcess& each) { return each.counter(type).value_or(0); });
    };
    const auto snapshots = [&] { return counted(memory::counter_type::kClusterSnapshotCount); };
    const auto elections = [&] { return counted(memory::counter_type::kClusterElectionCount); };
    const auto purges = [&] {
        return cluster.least(
            [](ScratchProcess& each) { return each.count_logged("the log before position"); });
    };
    const auto seconds_since = [&](std::int64_t time_ns) {
        return static_cast<double>(clock.nano_time() - time_ns) / 1e9;
    };
    const auto elections_before = elections();
    const auto begin_ns = clock.nano_time();
    figures.small_per_second.push_back(client.messages_per_second(32, duration_ns / 2));
    const auto half_ns = clock.nano_time();
    const auto small_calls = client.answered();
    client.messages_per_second(1024, duration_ns / 2);
    while (snapshots() == 0 || purges() == 0) {
        if (clock.nano_time() - begin_ns > kMaxDurations * duration_ns) {
            throw Error(fmt::format(
                "after {:.0f} s, a member has {} snapshots and has not purged its log; raise "
                "--sustain, or lower tern.cluster.snapshot.log.length with -D",
                seconds_since(begin_ns), snapshots()));
        }
        client.messages_per_second(1024, duration_ns / 10);
    }
    figures.large_per_second.push_back(static_cast<double>(client.answered() - small_calls) /
                                       seconds_since(half_ns));
    figures.sustained_s.push_back(seconds_since(begin_ns));
    figures.longest_wait_ms.push_back(static_cast<double>(client.longest_wait_ns()) / 1e6);
    figures.snapshots.push_back(static_cast<double>(snapshots()));
    figures.purges.push_back(static_cast<double>(purges()));
    figures.overload_elections.push_back(static_cast<double>(elections() - elections_before));
}

}  // namespace tern::tools::bench
