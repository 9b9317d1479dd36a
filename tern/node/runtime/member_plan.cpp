#include "tern/node/runtime/member_plan.hpp"

#include <algorithm>
#include <utility>

#include "tern/cluster/store/checkpoint/store_directory.hpp"
#include "tern/driver/log_store.hpp"
#include "tern/node/profile.hpp"
#include "tern/node/runtime/buffer_room.hpp"
#include "tern/node/runtime/thread_room.hpp"
#include "tern/observe/driver_profile.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::node {
namespace {

constexpr std::int32_t kDefaultSessions = 1000;
/// A session has two log buffers. As many again are for clients that connect, leave or are refused.
constexpr std::int32_t kLogsPerSession = 4;
/// A stream carries one window per round trip. This is what a default client keeps in flight.
constexpr std::int64_t kMemberWindow = 4 << 20;
/// A window must be a small part of a term, so that a slow follower can follow the fastest one.
constexpr std::int64_t kWindowsPerTerm = 16;

std::string choose_profile_and_threads(Properties& properties, int cpus) {
    std::string profile = apply_driver_profile(properties, cpus);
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

/// Many containers cannot read net.core.rmem_max. Linux reports twice the size that it granted.
std::int64_t probe_receive_buffer(platform::Network& network) {
    platform::UdpSocketOptions options;
    options.bind_address = platform::SocketAddress::ipv4({127, 0, 0, 1}, 0);
    options.receive_buffer_length = kMemberWindow;
    const auto socket = network.open(options);
    return socket ? (*socket)->receive_buffer_length() / 2 : 0;
}

/// Returns 0 if the user has chosen a size, or if the log is not sent by unicast.
std::int64_t wanted_window(const NodeContext& context, const Properties& properties) {
    namespace key = wire::uri_key;
    if (properties.find("aeron.socket.so_rcvbuf") ||
        properties.find("aeron.rcv.initial.window.length"))
        return 0;
    for (const auto* channel :
         {&context.module.log_channel, &context.module.replication_channel,
          &context.archive.control_channel, &context.archive.control_response_channel,
          &context.archive.replication_channel}) {
        if (channel->contains(key::kSocketRcvbuf) || channel->contains(key::kReceiverWindow))
            return 0;
    }
    const auto log = wire::ChannelUri::parse(context.module.log_channel);
    if (!log.is_udp() || log.contains(key::kEndpoint)) return 0;
    const auto term = log.get_size(key::kTermLength).value_or(context.driver.term_buffer_length);
    return std::min(kMemberWindow, term / kWindowsPerTerm);
}

/// Widens the windows between members, but not those of clients' sessions. Catch-up arrives on the
/// log's subscription. Snapshots arrive on the replication channel, which has the window of the
/// archive's control channel if they share an endpoint. The buffer's size stays out of the
/// channels, because peers would apply it to their own sockets.
void plan_windows(NodeContext& context, const Properties& properties, const MemberFacts& facts,
                  platform::Network& network) try {
    auto window = wanted_window(context, properties);
    if (window <= context.driver.socket_rcvbuf_length) return;
    window = std::min(window, facts.max_receive_buffer ? *facts.max_receive_buffer
                                                       : probe_receive_buffer(network));
    if (window <= context.driver.socket_rcvbuf_length) return;
    context.driver.socket_rcvbuf_length = static_cast<std::int32_t>(window);
    for (auto* channel : {&context.module.log_channel, &context.module.replication_channel,
                          &context.archive.control_channel}) {
        auto uri = wire::ChannelUri::parse(*channel);
        if (uri.is_udp())
            *channel = uri.put_size(wire::uri_key::kReceiverWindow, window).to_string();
    }
} catch (const wire::ChannelUriError&) {
    // The component that needs the channel reports that it is missing or malformed.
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
    if (facts.has_data_directory) make_native(context);
    plan_sessions(context, properties, facts);
    plan_windows(context, properties, facts, platform.network);
    context.driver.frees_group_pages = context.module.has_lean_sessions;
    if (context.module.has_lean_sessions) {
        // A member with a store needs little beyond its cache. The service creates the store later.
        context.archive.frees_pages = [&storage = platform.storage,
                                       directory = context.module.cluster_directory] {
            return cluster::StoreDirectory::any_exists(storage, directory);
        };
    }
    return {std::move(context), std::move(short_buffers), std::move(profile)};
}

}  // namespace tern::node
