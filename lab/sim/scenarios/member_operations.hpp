#pragma once
// What an operator does to a cluster of several members, and partial failures of its network. Each
// function reports a violation of the run if the cluster does not respond as it should.

#include "lab/sim/scenarios/members_stage.hpp"

namespace tern::sim {

/// Requests SUSPEND, RESUME, SHUTDOWN or ABORT from every member that accepts a request now.
void request_any_operation(Run& run, MembersStage& stage);

/// Restarts the members that have exited and resumes the cluster, until every member is active.
void resume_and_restart(Run& run, MembersStage& stage);

/// Drops the leader's large datagrams to the other members. Heartbeats still arrive, but the log
/// does not. The clients must be served all the same.
void drop_large_datagrams_of_leader(Run& run, MembersStage& stage);

/// Makes a minority of the members lag, takes up to two snapshots, and requests SHUTDOWN or ABORT.
/// Every member must exit at the same log position.
void shut_down_with_lagging_members(Run& run, MembersStage& stage);

}  // namespace tern::sim
