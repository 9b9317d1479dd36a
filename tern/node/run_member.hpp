#pragma once
// The main function of a program that is a whole cluster member: media driver, archive, consensus
// module and your service in one process.
//
//     int main(int argc, char** argv) { return tern::node::run_member<Visitors>(argc, argv); }
//
//     ./service --data DIR --members alpha:9000,beta:9000,gamma:9000
//     ./service --replay DIR --until POSITION

#include <functional>
#include <memory>

#include "tern/cluster/service/clustered_service.hpp"

namespace tern::node {

/// Returns a service in its initial state. It is called on the thread that will run the service,
/// and again whenever the member restarts itself inside its process.
using ServiceFactory = std::function<std::shared_ptr<cluster::ClusteredService>()>;

/// Runs the member until the cluster is shut down or aborted, or until SIGINT, SIGTERM or SIGHUP.
/// It takes --data, --id, --members, -Dname=value and property files, as `tern node` does. It logs
/// to stdout and stderr, and sends readiness and watchdog notifications to systemd.
///
/// A member that must restart, for example to load a snapshot from its peers, runs the whole
/// program again with the same process id (docs/operations.md).
///
/// With --replay DIR it runs no member. It applies the log in DIR to the service on the calling
/// thread and changes no file (docs/debugging.md).
///
/// Returns the exit code: 0 after a clean stop, 1 after a failure, 2 for a usage or configuration
/// error, and 3 if the service threw during a replay.
[[nodiscard]] int run_member(const ServiceFactory& make_service, int argc, const char* const* argv);

template <typename Service>
[[nodiscard]] int run_member(int argc, const char* const* argv) {
    return run_member([] { return std::make_shared<Service>(); }, argc, argv);
}

/// cluster::run_service, plus the --replay of run_member. It is here because reading a log needs
/// the archive's code, which tern-cluster-service does not link.
[[nodiscard]] int run_service_or_replay(std::shared_ptr<cluster::ClusteredService> service,
                                        int argc, const char* const* argv);

}  // namespace tern::node
