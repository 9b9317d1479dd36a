#pragma once
// The main program of a service that runs beside its node.

#include <memory>

#include "tern/cluster/service/clustered_service.hpp"

namespace tern::cluster {

/// Runs the service in a container of its own until the cluster ends (SHUTDOWN, ABORT), or a SIGINT
/// or SIGTERM comes, and closes it in order. Returns the exit code: 0, or 1 when something failed,
/// which stderr tells.
///
/// Settings are those of the node, by environment (AERON_CLUSTER_DIR=...) and arguments: property
/// files, and single ones as -Daeron.cluster.dir=...; what comes last wins. A service manager such
/// as systemd is told when it has started, that it lives, and when it ends (sd_notify).
///
/// Beside `tern node --data DIR`, pass `--data DIR`. To run the whole member in this process
/// instead, or to offer --replay, use node/run_member.hpp.
[[nodiscard]] int run_service(std::shared_ptr<ClusteredService> service, int argc,
                              const char* const* argv);

}  // namespace tern::cluster
