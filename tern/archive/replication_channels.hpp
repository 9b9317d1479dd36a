#pragma once
// The channels of a replication, made from the request and the source's recording (ARF-14.7 of
// chapter 40). All throw Error when they cannot be made.
//
// Thread safety: functions of their arguments.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tern/archive/archive_context.hpp"

namespace tern::archive {

/// With this parameter set to true in the replication channel, an empty destination keeps its
/// position instead of moving to the start of the source (ARC-7.3). Aeron's archive ignores it.
inline constexpr std::string_view kKeepPositionKey = "keep-position";

/// What a client asked for: its request, in whichever of the three forms it came.
struct ReplicationRequest {
    std::int64_t correlation_id = -1;
    std::int64_t source_recording_id = -1;
    std::int64_t destination_recording_id = -1;  ///< -1: a new recording
    std::int64_t stop_position = -1;             ///< -1: to the end of the source
    std::int64_t channel_tag = -1;               ///< -1: none
    std::int64_t subscription_tag = -1;          ///< -1: none
    std::int32_t source_control_stream_id = 0;
    std::int32_t file_io_max_length = -1;  ///< of the source's replay; -1: as it likes
    std::int32_t session_id = -1;          ///< of the replay; -1: the source recording's
    std::string source_control_channel;
    std::string live_destination;         ///< empty: not to be merged with the live stream
    std::string channel;                  ///< that the source replays to; never empty
    std::vector<std::byte> credentials;   ///< for the source
    std::string source_response_channel;  ///< empty: as the context says

    [[nodiscard]] bool is_live() const noexcept { return !live_destination.empty(); }
    [[nodiscard]] bool is_tagged() const noexcept {
        return channel_tag != -1 || subscription_tag != -1;
    }
    /// The recording's subscription takes destinations, instead of having an endpoint itself.
    [[nodiscard]] bool uses_destinations() const noexcept { return is_tagged() || is_live(); }
};

/// On which the source archive answers: as configured, or on a port of the control channel's host.
[[nodiscard]] std::string source_response_channel(const ArchiveContext& context,
                                                  const ReplicationRequest& request);

/// Subscribed to and recorded. `session_id` is that of the source's replay.
[[nodiscard]] std::string replication_subscription_channel(const ReplicationRequest& request,
                                                           std::int64_t replication_id,
                                                           std::int32_t session_id);

/// The destination that the source replays to, where uses_destinations().
[[nodiscard]] std::string replay_destination(const ReplicationRequest& request);

/// Asked of the source. `resolved_endpoint`: "host:port" that the subscription is bound to; empty
/// for IPC.
[[nodiscard]] std::string source_replay_channel(const ReplicationRequest& request,
                                                std::string_view resolved_endpoint,
                                                std::int32_t session_id,
                                                std::int64_t subscription_id);

[[nodiscard]] bool is_response_channel(std::string_view channel);

}  // namespace tern::archive
