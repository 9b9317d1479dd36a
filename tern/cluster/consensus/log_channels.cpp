#include "tern/cluster/consensus/log_channels.hpp"

#include <fmt/format.h>

#include <charconv>

#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace key = wire::uri_key;
using wire::ChannelUri;

namespace {
/// Of a stream to another member whose channel says nothing. Half of it, 128 KiB, is the window
/// that receivers give, however long a term is; and all of a log comes into memory as messages go
/// through.
constexpr std::string_view kConsensusTermLength = "256k";
constexpr std::string_view kClusterAliasInfix = "-cluster-";
}  // namespace

bool is_log_mdc(std::string_view log_channel) {
    const auto uri = ChannelUri::parse(log_channel);
    return uri.is_udp() && !uri.contains(key::kEndpoint);
}

std::string leader_publication_channel(const LeaderLogChannel& spec) {
    auto uri = ChannelUri::parse(spec.log_channel);
    uri.put(key::kAlias, "log");
    uri.put(key::kTags, fmt::format("{},{}", spec.channel_tag, spec.publication_tag));
    if (uri.is_udp()) {
        if (is_log_mdc(spec.log_channel)) {
            uri.put(key::kControlMode, wire::control_mode::kManual);
            const auto control = with_port_zero(spec.own_log_endpoint);
            if (spec.is_log_control_enabled && !control.empty()) {
                uri.put(key::kControl, control);
            }
        }
        uri.put_bool(key::kSpiesSimulateConnection, spec.is_single_member);
    }
    if (spec.log) {
        uri.put_initial_position(spec.position, spec.log->initial_term_id,
                                 spec.log->term_buffer_length);
        uri.put_int(key::kMtu, spec.log->mtu_length);
    } else {
        uri.put_int(key::kInitialTermId, 0).put_int(key::kTermId, 0).put_int(key::kTermOffset, 0);
    }
    return uri.to_string();
}

std::string leader_recording_channel(std::string_view log_channel, std::int64_t channel_tag,
                                     std::int32_t session_id) {
    ChannelUri uri(ChannelUri::parse(log_channel).media());
    uri.put_int(key::kTags, channel_tag).put_int(key::kSessionId, session_id);
    uri.put(key::kAlias, "log");
    return uri.to_string();
}

std::string leader_services_channel(std::string_view recording_channel) {
    auto uri = ChannelUri::parse(recording_channel);
    if (uri.is_udp()) uri.set_spy(true);
    return uri.to_string();
}

std::string follower_subscription_channel(std::string_view log_channel, std::int64_t channel_tag,
                                          std::int64_t subscription_tag, std::int32_t session_id) {
    const auto log = ChannelUri::parse(log_channel);
    ChannelUri uri(log.media());
    uri.put(key::kTags, fmt::format("{},{}", channel_tag, subscription_tag));
    uri.put(key::kControlMode, wire::control_mode::kManual);
    uri.put_int(key::kSessionId, session_id);
    uri.put_bool(key::kGroup, true).put_bool(key::kRejoin, false).put(key::kAlias, "log-cm");
    // A follower reads only committed entries, so the window alone would limit the uncommitted log.
    uri.put(key::kReceiverBacklog, "2m");
    // The leader revokes a catch-up that it stops, while the services may have entries left to
    // read.
    uri.put_bool(key::kDrain, true);
    for (const auto copied :
         {key::kSocketRcvbuf, key::kReceiverWindow, key::kReceiverBacklog, key::kDrain}) {
        if (const auto value = log.get(copied)) uri.put(copied, *value);
    }
    return uri.to_string();
}

std::string catchup_replay_channel(std::string_view catchup_channel,
                                   std::string_view follower_endpoint, std::int32_t session_id,
                                   std::int32_t follower_id) {
    auto uri = ChannelUri::parse(catchup_channel);
    uri.put(key::kEndpoint, follower_endpoint).put_int(key::kSessionId, session_id);
    uri.put_int(key::kLinger, 0).put_bool(key::kEndOfStream, false);
    uri.put(key::kAlias, fmt::format("catchup-followerId-{}", follower_id));
    return uri.to_string();
}

std::string consensus_publication_channel(std::string_view consensus_channel,
                                          std::string_view endpoint,
                                          std::string_view own_endpoint) {
    auto uri = ChannelUri::parse(consensus_channel);
    uri.put(key::kEndpoint, endpoint).put_if_absent(key::kTermLength, kConsensusTermLength);
    const auto control = with_port_zero(own_endpoint);
    if (!control.empty()) uri.put(key::kControl, control);
    return uri.to_string();
}

ReplicationChannels member_replication_channels(std::string_view replication_channel,
                                                std::string_view response_endpoint) {
    if (response_endpoint.empty()) return {std::string(replication_channel), {}};
    auto uri = ChannelUri::parse(replication_channel);
    uri.remove(key::kEndpoint);
    uri.put(key::kControl, response_endpoint).put(key::kControlMode, wire::control_mode::kResponse);
    return {uri.to_string(), uri.to_string()};
}

std::string ingress_subscription_channel(std::string_view ingress_channel,
                                         std::string_view own_ingress_endpoint) {
    auto uri = ChannelUri::parse(ingress_channel);
    if (uri.is_udp()) uri.put_if_absent(key::kEndpoint, own_ingress_endpoint);
    uri.put_bool(key::kRejoin, false).put_bool(key::kReliable, true);
    return uri.to_string();
}

std::string refine_response_channel(std::string_view response_channel,
                                    std::string_view egress_template, bool is_ipc_ingress_allowed) {
    if (egress_template.empty()) return std::string(response_channel);
    if (response_channel.starts_with(wire::kIpcChannel)) {
        return std::string(is_ipc_ingress_allowed ? response_channel : egress_template);
    }
    // Of a repeated key the last value counts, so the template's parameters override.
    const auto response = ChannelUri::parse(response_channel).to_string();
    const auto parameters = egress_template.find('?');
    if (parameters == std::string_view::npos) return response;
    const char separator = response.find('?') == std::string::npos ? '?' : '|';
    const auto joined =
        fmt::format("{}{}{}", response, separator, egress_template.substr(parameters + 1));
    return ChannelUri::parse(joined).to_string();
}

std::string session_channel(std::string channel, bool is_lean) {
    if (!is_lean || !channel.starts_with("aeron:udp?")) return channel;
    // The last value of a repeated key counts.
    return fmt::format("{}{}{}=true", channel, channel.ends_with('|') ? "" : "|",
                       wire::uri_key::kLean);
}

std::string with_port_zero(std::string_view endpoint) {
    const auto colon = endpoint.rfind(':');
    if (colon == std::string_view::npos) return {};
    return std::string(endpoint.substr(0, colon)) + ":0";
}

std::string with_cluster_alias(std::string_view channel, std::int32_t cluster_id) {
    if (cluster_id == 0) return std::string(channel);
    auto uri = ChannelUri::parse(channel);
    const auto alias =
        fmt::format("{}{}{}", uri.get_or(key::kAlias, ""), kClusterAliasInfix, cluster_id);
    return uri.put(key::kAlias, alias).to_string();
}

std::int32_t cluster_id_in_alias(std::string_view channel) {
    std::int32_t id = 0;
    if (const auto at = channel.rfind(kClusterAliasInfix); at != std::string_view::npos) {
        const auto digits = channel.substr(at + kClusterAliasInfix.size());
        std::from_chars(digits.data(), digits.data() + digits.size(), id);
    }
    return id;
}

}  // namespace tern::cluster
