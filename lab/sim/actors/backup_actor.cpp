#include "lab/sim/actors/backup_actor.hpp"

#include <fmt/format.h>

namespace tern::sim {

std::int64_t BackupActor::position() const {
    if (!is_running() || node_ == nullptr) return -1;
    const auto status = node_->backup().status();
    return status.state == cluster::BackupState::backing_up ? status.live_log_position : -1;
}

void BackupActor::live(platform::Platform platform) {
    node_ = nullptr;
    Properties properties = options_.layout.properties();
    properties.set("aeron.threading.mode", "INVOKER");
    properties.set("aeron.archive.threading.mode", "INVOKER");
    properties.set("aeron.archive.file.sync.level", "0");
    for (const auto& [name, value] : options_.settings) properties.set(name, value);
    node::BackupNode* closing = nullptr;
    const auto node = launch([&] {
        auto context = node::BackupNodeContext::from_properties(properties, platform);
        the_run().prepare_driver(context.driver, host(), {.role = PeerRole::backup});
        context.error_handler = [this](const std::exception& error) { on_error(error); };
        context.idle = [&] {
            if (closing != nullptr) closing->invoke();
            idle();
        };
        return node::BackupNode::launch(std::move(context), platform);
    });
    if (!node) return;
    node_ = closing = node.get();
    while (!should_end() && node->failure().empty()) idle(node->invoke());
    node_ = nullptr;
    if (!node->failure().empty()) tell("exits after a failure: " + node->failure());
    node->close();
}

void BackupActor::on_error(const std::exception& error) {
    if (is_alive()) tell("error: " + errors_.emplace_back(error.what()));
}

}  // namespace tern::sim
