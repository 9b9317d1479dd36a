#pragma once
// The service that a simulated member runs. It passes each event to a Replica of the service under
// test, reports the outcome, and then sends the replica's outputs to the real cluster. The service
// under test therefore never waits, and the simulator never switches stacks inside its callbacks.

#include <cstdint>
#include <memory>

#include "tern/testing/leader_runs.hpp"
#include "tern/testing/observed_log.hpp"
#include "tern/testing/sim/run.hpp"

namespace tern::testkit {

/// All arguments must outlive the service.
[[nodiscard]] std::shared_ptr<cluster::ClusteredService> make_member_service(
    const SimulationOptions& options, std::int32_t member_id, const platform::sim::Process& process,
    sim::Run& run, ObservedLog& log, LeaderRuns& runs);

}  // namespace tern::testkit
