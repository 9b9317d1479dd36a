#pragma once
// The main loop of a process that is a cluster member.

#include <functional>
#include <memory>

#include "tern/node/clustered_node.hpp"
#include "tern/node/process_log.hpp"
#include "tern/node/stop_flag.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::node {

struct NodeLoop {
    ProcessLog log;
    /// Called for each start, if the context has a container.
    std::function<std::shared_ptr<cluster::ClusteredService>()> make_service;
    /// Called after each start. It returns once the shutdown signal has been raised.
    std::function<void(ClusteredNode& node)> wait;
    /// Called before the node closes for the last time.
    std::function<void()> on_closing;
};

/// Runs the node until `stop` is raised or the cluster ends. A node that needs a snapshot from its
/// peers is restarted, because services load one only when they start. Throws Error if it fails.
void run_node(NodeContext context, const NodeLoop& loop, const platform::Platform& platform,
              platform::posix::ShutdownSignal& stop);
void run_node(NodeContext context, const NodeLoop& loop, const platform::Platform& platform,
              StopFlag& stop);

}  // namespace tern::node
