#include "tern/node/node_loop.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "tern/memory/launch_once_free.hpp"

namespace tern::node {
namespace {

/// After this many restarts without getting through an election, the process exits instead.
constexpr int kMaxRestarts = 3;

void close_for_good(ClusteredNode& node, const NodeLoop& loop) {
    loop.on_closing();
    loop.log.info(node.ended() ? "node has stopped, closing" : "asked to stop, closing");
    node.close();
    std::string failure = node.failure();
    if (failure.empty()) return;
    std::ranges::replace(failure, '\n', ' ');
    while (failure.ends_with(' ')) failure.pop_back();
    throw Error(fmt::format("the node failed: {}", failure));
}

template <typename Stop>
void run_node_until(NodeContext context, const NodeLoop& loop, const platform::Platform& platform,
                    Stop& stop) {
    std::atomic<bool> is_restart_needed = false;
    std::atomic<int> restarts = 0;
    context.on_end = [&stop] { stop.raise(); };
    context.driver.termination_hook = [&stop] { stop.raise(); };
    context.module.on_restart_needed = [&] { is_restart_needed = true; };
    context.module.on_elected = [&restarts, next = context.module.on_elected](auto... result) {
        restarts = 0;
        if (next) next(result...);
    };
    do {
        if (context.container) context.container->service = loop.make_service();
        const auto node = memory::launch_once_free(
            platform, stop, [&] { return ClusteredNode::launch(context, platform); });
        loop.wait(*node);
        if (!node->ended() || !is_restart_needed.exchange(false) || ++restarts > kMaxRestarts) {
            close_for_good(*node, loop);
            break;
        }
        stop.lower();  // From here on, only a signal raises it.
        loop.log.info("restarting the node");
        node->close();
    } while (!stop.is_raised());
    loop.log.info("node closed");
}

}  // namespace

void run_node(NodeContext context, const NodeLoop& loop, const platform::Platform& platform,
              platform::posix::ShutdownSignal& stop) {
    run_node_until(std::move(context), loop, platform, stop);
}

void run_node(NodeContext context, const NodeLoop& loop, const platform::Platform& platform,
              StopFlag& stop) {
    run_node_until(std::move(context), loop, platform, stop);
}

}  // namespace tern::node
