#include "tern/archive/replication_channels.hpp"

#include <fmt/format.h>

#include "tern/wire/channel_uri.hpp"

namespace tern::archive {
namespace {

namespace key = wire::uri_key;
using wire::ChannelUri;

constexpr std::int64_t kNone = -1;

std::string_view endpoint_of(const ChannelUri& channel) {
    const auto endpoint = channel.get(key::kEndpoint);
    if (!endpoint) {
        throw Error(fmt::format("replication channel has no endpoint: {}", channel.to_string()));
    }
    return *endpoint;
}

}  // namespace

bool is_response_channel(std::string_view channel) {
    return ChannelUri::parse(channel).has_control_mode(wire::control_mode::kResponse);
}

std::string source_response_channel(const ArchiveContext& context,
                                    const ReplicationRequest& request) {
    if (!request.source_response_channel.empty()) return request.source_response_channel;
    if (!context.control_response_channel.empty()) return context.control_response_channel;
    if (!context.control_channel_enabled) {
        throw Error(
            "aeron.archive.control.response.channel must be set for replication, since the "
            "control channel is disabled");
    }
    const auto control = ChannelUri::parse(context.control_channel);
    const auto endpoint = control.get_or(key::kEndpoint, "");
    const auto any_port = wire::replace_port_with_wildcard(endpoint);
    if (!any_port) {
        throw Error(fmt::format(
            "unable to derive aeron.archive.control.response.channel, since the control channel's "
            "endpoint={} is not in the <host>:<port> format",
            endpoint));
    }
    return ChannelUri(wire::Media::udp).put(key::kEndpoint, *any_port).to_string();
}

std::string replication_subscription_channel(const ReplicationRequest& request,
                                             std::int64_t replication_id, std::int32_t session_id) {
    auto channel = ChannelUri::parse(request.channel);
    channel.put_bool(key::kRejoin, false);
    if (!channel.has_control_mode(wire::control_mode::kResponse)) {
        channel.put_int(key::kSessionId, session_id);
    }
    if (request.uses_destinations()) {
        const auto tag = [&](std::int64_t given) {
            return given == kNone ? replication_id : given;
        };
        channel.remove(key::kEndpoint)
            .put(key::kTags,
                 fmt::format("{},{}", tag(request.channel_tag), tag(request.subscription_tag)))
            .put(key::kControlMode, wire::control_mode::kManual);
    }
    return channel.to_string();
}

std::string replay_destination(const ReplicationRequest& request) {
    const auto channel = ChannelUri::parse(request.channel);
    return channel.destination(endpoint_of(channel)).to_string();
}

std::string source_replay_channel(const ReplicationRequest& request,
                                  std::string_view resolved_endpoint, std::int32_t session_id,
                                  std::int64_t subscription_id) {
    auto channel = ChannelUri::parse(request.channel);
    const bool is_response = channel.has_control_mode(wire::control_mode::kResponse);
    if (channel.is_udp() && !is_response) channel.replace_endpoint_wildcard_port(resolved_endpoint);
    if (request.is_live()) {
        channel.put_int(key::kLinger, 0).put_bool(key::kEndOfStream, false);
    }
    if (is_response) {
        channel.put_int(key::kResponseCorrelationId, subscription_id);
    } else {
        channel.put_int(key::kSessionId, session_id);
    }
    return channel.to_string();
}

}  // namespace tern::archive
