#include "tern/node/runtime/member_plan.hpp"

#include <algorithm>
#include <utility>

#include "tern/driver/log_store.hpp"
#include "tern/node/member_settings.hpp"
#include "tern/node/runtime/buffer_room.hpp"
#include "tern/node/runtime/thread_room.hpp"
#include "tern/tools/driver_profile.hpp"

namespace tern::node {
namespace {

constexpr std::int32_t kDefaultSessions = 1000;
/// A session has two log buffers. As many again are for clients that connect, leave or are refused.
constexpr std::int32_t kLogsPerSession = 4;

std::string choose_profile_and_threads(Properties& properties, int cpus) {
    std::string profile = tools::apply_driver_profile(properties, cpus);
    // A node takes the driver's threading mode from its own setting.
    if (!profile.empty() && properties.find("aeron.threading.mode") == "DEDICATED" &&
        !properties.find("tern.node.threading")) {
        properties.set("tern.node.threading", "dedicated");
    }
    choose_node_threads(properties, cpus);
    return profile;
}

void plan_sessions(NodeContext& context, const Properties& properties, const MemberFacts& facts) {
    if (!context.module.has_lean_sessions) return;
    if (!properties.find("aeron.cluster.max.sessions")) {
        context.module.max_concurrent_sessions =
            std::min(kDefaultSessions, driver::max_lean_logs(context.driver) / kLogsPerSession);
    }
    // A service in another container can map only what is in the driver's directory.
    if (!facts.contains_service || context.module.service_count > 1) {
        context.driver.lean_directory_length = facts.shared_memory / 2;
    }
}

}  // namespace

MemberPlan plan_member(Properties& properties, const MemberFacts& facts,
                       const platform::Platform& platform) {
    std::string short_buffers = choose_node_buffers(properties, facts.shared_memory);
    if (facts.has_data_directory) derive_safe_defaults(properties);
    std::string profile = choose_profile_and_threads(properties, facts.cpus);
    NodeContext context = NodeContext::from_properties(properties, platform);
    // These are always read, because services in other processes may share the property file.
    auto container = cluster::ServiceContainerContext::from_properties(properties);
    if (facts.contains_service) context.container = std::move(container);
    plan_sessions(context, properties, facts);
    context.driver.frees_group_pages = context.module.has_lean_sessions;
    return {std::move(context), std::move(short_buffers), std::move(profile)};
}

}  // namespace tern::node
