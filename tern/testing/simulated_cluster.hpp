#pragma once
// One run of the service under test in the simulator: random faults and snapshots, then a snapshot
// and a failover that every run has, and finally a wait until all members have applied the log.

#include "tern/testing/leader_runs.hpp"
#include "tern/testing/observed_log.hpp"

namespace tern::testkit {

/// Runs `history.seed`. It fills `history`, and stops as soon as `log` has a failure.
void run_simulated_cluster(const SimulationOptions& options, History& history, ObservedLog& log,
                           LeaderRuns& runs);

}  // namespace tern::testkit
