#pragma once
// The channels of the log and of ingress and egress, derived from the configured ones (CLF-16.3,
// CLF-16.4, CON-7.1). Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "tern/cluster/recording_log.hpp"

namespace tern::cluster {

/// UDP without an endpoint: the leader sends to each follower's log endpoint.
[[nodiscard]] bool is_log_mdc(std::string_view log_channel);

struct LeaderLogChannel {
    std::string_view log_channel = {};  ///< as configured
    std::int64_t channel_tag = -1;      ///< fresh ids
    std::int64_t publication_tag = -1;
    std::string_view own_log_endpoint = {};
    bool is_log_control_enabled = true;
    bool is_single_member = true;
    std::optional<RecoveryPlan::Log> log = {};  ///< the recording to go on with
    std::int64_t position = 0;
};
/// Of the leader's exclusive publication.
[[nodiscard]] std::string leader_publication_channel(const LeaderLogChannel& spec);

/// What the leader records.
[[nodiscard]] std::string leader_recording_channel(std::string_view log_channel,
                                                   std::int64_t channel_tag,
                                                   std::int32_t session_id);

/// What services subscribe to on the leader: a spy for UDP.
[[nodiscard]] std::string leader_services_channel(std::string_view recording_channel);

/// Of a follower's subscription to the session of its leader's log; destinations are added to it.
[[nodiscard]] std::string follower_subscription_channel(std::string_view log_channel,
                                                        std::int64_t channel_tag,
                                                        std::int64_t subscription_tag,
                                                        std::int32_t session_id);

/// Of the leader's replay for a follower that catches up.
[[nodiscard]] std::string catchup_replay_channel(std::string_view catchup_channel,
                                                 std::string_view follower_endpoint,
                                                 std::int32_t session_id, std::int32_t follower_id);

/// To another member: of the consensus stream. `own_endpoint` is empty when the sender's address is
/// not to be bound.
[[nodiscard]] std::string consensus_publication_channel(std::string_view consensus_channel,
                                                        std::string_view endpoint,
                                                        std::string_view own_endpoint);

struct ReplicationChannels {
    std::string replication;
    std::string response;  ///< empty: the local archive's default
};
/// For copying a recording from another member, whose archive may have a response endpoint.
[[nodiscard]] ReplicationChannels member_replication_channels(std::string_view replication_channel,
                                                              std::string_view response_endpoint);

/// Of a member's ingress subscription.
[[nodiscard]] std::string ingress_subscription_channel(std::string_view ingress_channel,
                                                       std::string_view own_ingress_endpoint);

/// The response channel of a session after the module's egress template was applied.
[[nodiscard]] std::string refine_response_channel(std::string_view response_channel,
                                                  std::string_view egress_template,
                                                  bool is_ipc_ingress_allowed);

/// "host:0" of "host:port"; empty when there is no port.
[[nodiscard]] std::string with_port_zero(std::string_view endpoint);

/// The channel of a log recording, with the cluster's id in its alias, so that clusters which share
/// an archive can distinguish their logs. The alias of cluster 0 stays as it is in Aeron.
[[nodiscard]] std::string with_cluster_alias(std::string_view channel, std::int32_t cluster_id);
/// The cluster id in the alias of a recording's channel, or 0 if there is none.
[[nodiscard]] std::int32_t cluster_id_in_alias(std::string_view channel);

/// With `is_lean`, a UDP channel gets `lean=true`. A malformed one is left for the driver to
/// refuse.
[[nodiscard]] std::string session_channel(std::string channel, bool is_lean);

}  // namespace tern::cluster
