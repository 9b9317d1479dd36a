// The requests of AsyncArchiveClient: each fills a message and queues it (ARF-4 of chapter 40).

#include <algorithm>

#include "tern/archive/client/async_archive_client_impl.hpp"

namespace tern::archive {
namespace {

message::SourceLocation to_wire(SourceLocation source) {
    return source == SourceLocation::local ? message::SourceLocation::local
                                           : message::SourceLocation::remote;
}

/// An archive does not answer a listing of no recordings, and does not end one of fewer.
std::int32_t positive(std::int32_t count) {
    if (count > 0) return count;
    throw client::InvalidArgument(fmt::format(
        "archive client: the number of recordings to list must be positive, not {}", count));
}

}  // namespace

std::int64_t AsyncArchiveClient::start_recording(std::string_view channel, std::int32_t stream_id,
                                                 SourceLocation source, bool auto_stop) {
    return impl_->request("start recording", message::StartRecordingRequest2{
                                                 .stream_id = stream_id,
                                                 .source_location = to_wire(source),
                                                 .auto_stop = wire::boolean_type(auto_stop),
                                                 .channel = channel});
}

std::int64_t AsyncArchiveClient::extend_recording(std::int64_t recording_id,
                                                  std::string_view channel, std::int32_t stream_id,
                                                  SourceLocation source, bool auto_stop) {
    return impl_->request("extend recording", message::ExtendRecordingRequest2{
                                                  .recording_id = recording_id,
                                                  .stream_id = stream_id,
                                                  .source_location = to_wire(source),
                                                  .auto_stop = wire::boolean_type(auto_stop),
                                                  .channel = channel});
}

std::int64_t AsyncArchiveClient::stop_recording(std::string_view channel, std::int32_t stream_id) {
    return impl_->request("stop recording", message::StopRecordingRequest{.stream_id = stream_id,
                                                                          .channel = channel});
}

std::int64_t AsyncArchiveClient::stop_recording(std::int64_t subscription_id) {
    return impl_->request("stop recording", message::StopRecordingSubscriptionRequest{
                                                .subscription_id = subscription_id});
}

std::int64_t AsyncArchiveClient::stop_recording_by_identity(std::int64_t recording_id) {
    return impl_->request("stop recording",
                          message::StopRecordingByIdentityRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::start_replay(std::int64_t recording_id, std::string_view channel,
                                              std::int32_t stream_id, const ReplayParams& params) {
    if (params.bounding_counter_id != kNullValue) {
        return impl_->start_replay(
            "bounded replay",
            message::BoundedReplayRequest{.recording_id = recording_id,
                                          .position = params.position,
                                          .length = params.length,
                                          .limit_counter_id = params.bounding_counter_id,
                                          .replay_stream_id = stream_id,
                                          .file_io_max_length = params.file_io_max_length,
                                          .replay_token = kNullValue,
                                          .replay_channel = channel},
            params.subscription_registration_id);
    }
    return impl_->start_replay(
        "replay",
        message::ReplayRequest{.recording_id = recording_id,
                               .position = params.position,
                               .length = params.length,
                               .replay_stream_id = stream_id,
                               .file_io_max_length = params.file_io_max_length,
                               .replay_token = kNullValue,
                               .replay_channel = channel},
        params.subscription_registration_id);
}

template <typename Message>
std::int64_t AsyncArchiveClient::Impl::start_replay(const char* name, Message message,
                                                    std::int64_t subscription_id) {
    PendingRequest pending;
    pending.is_replay = true;
    const auto channel = wire::ChannelUri::parse(message.replay_channel);
    if (!channel.has_control_mode(wire::control_mode::kResponse)) {
        return request(name, message, std::move(pending));
    }
    if (subscription_id == kNullValue) {
        throw client::InvalidArgument(
            "archive client: a replay over a response channel needs "
            "ReplayParams::subscription_registration_id");
    }
    const std::int64_t token_request_id =
        request("replay token", message::ReplayTokenRequest{.recording_id = message.recording_id});
    message.control_session_id = control_session_id_;
    message.correlation_id = aeron_.next_correlation_id();
    pending.correlation_id = message.correlation_id;
    pending.name = name;
    pending.deadline_ns = response_deadline();
    pending.is_sent_elsewhere = true;
    try {
        requests_.add(std::move(pending));
    } catch (...) {
        requests_.abandon(token_request_id);
        throw;
    }
    response_replays_.add(
        {.correlation_id = message.correlation_id,
         .token_request_id = token_request_id,
         .request_channel = response_replay_channel(subscription_id),
         .request_stream_id = context_.control_request_stream_id,
         .encode = [message, channel = std::string(message.replay_channel)](std::int64_t token) {
             Message request = message;
             request.replay_channel = channel;
             request.replay_token = token;
             std::vector<std::byte> bytes(wire::encoded_length(request));
             (void)wire::encode(Bytes(bytes), request);
             return bytes;
         }});
    return message.correlation_id;
}

/// The session's request channel, with the replay coming back over it (ARF-14.5 of chapter 40).
std::string AsyncArchiveClient::Impl::response_replay_channel(std::int64_t subscription_id) const {
    return wire::ChannelUri::parse(request_channel_)
        .remove(wire::uri_key::kSessionId)
        .remove(wire::uri_key::kInitialTermId)
        .remove(wire::uri_key::kTermId)
        .remove(wire::uri_key::kTermOffset)
        .put_size(wire::uri_key::kTermLength, context_.control_term_buffer_length)
        .put_bool(wire::uri_key::kSpiesSimulateConnection, false)
        .put_int(wire::uri_key::kResponseCorrelationId, subscription_id)
        .to_string();
}

std::int64_t AsyncArchiveClient::request_replay_token(std::int64_t recording_id) {
    return impl_->request("replay token",
                          message::ReplayTokenRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::stop_replay(std::int64_t replay_session_id) {
    return impl_->request("stop replay",
                          message::StopReplayRequest{.replay_session_id = replay_session_id});
}

std::int64_t AsyncArchiveClient::stop_all_replays(std::int64_t recording_id) {
    return impl_->request("stop all replays",
                          message::StopAllReplaysRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::get_recording_position(std::int64_t recording_id) {
    return impl_->request("get recording position",
                          message::RecordingPositionRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::get_start_position(std::int64_t recording_id) {
    return impl_->request("get start position",
                          message::StartPositionRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::get_stop_position(std::int64_t recording_id) {
    return impl_->request("get stop position",
                          message::StopPositionRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::get_max_recorded_position(std::int64_t recording_id) {
    return impl_->request("get max recorded position",
                          message::MaxRecordedPositionRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::find_last_matching_recording(std::int64_t min_recording_id,
                                                              std::string_view channel_fragment,
                                                              std::int32_t stream_id,
                                                              std::int32_t session_id) {
    return impl_->request("find last matching recording", message::FindLastMatchingRecordingRequest{
                                                              .min_recording_id = min_recording_id,
                                                              .session_id = session_id,
                                                              .stream_id = stream_id,
                                                              .channel = channel_fragment});
}

std::int64_t AsyncArchiveClient::list_recordings(std::int64_t from_recording_id, std::int32_t count,
                                                 DescriptorConsumer consumer) {
    return impl_->request(
        "list recordings",
        message::ListRecordingsRequest{.from_recording_id = from_recording_id,
                                       .record_count = count},
        {.on_descriptor = std::move(consumer), .requested_count = positive(count)});
}

std::int64_t AsyncArchiveClient::list_recordings_for_uri(std::int64_t from_recording_id,
                                                         std::int32_t count,
                                                         std::string_view channel_fragment,
                                                         std::int32_t stream_id,
                                                         DescriptorConsumer consumer) {
    return impl_->request(
        "list recordings for uri",
        message::ListRecordingsForUriRequest{.from_recording_id = from_recording_id,
                                             .record_count = count,
                                             .stream_id = stream_id,
                                             .channel = channel_fragment},
        {.on_descriptor = std::move(consumer), .requested_count = positive(count)});
}

std::int64_t AsyncArchiveClient::list_recording(std::int64_t recording_id,
                                                DescriptorConsumer consumer) {
    return impl_->request("list recording",
                          message::ListRecordingRequest{.recording_id = recording_id},
                          {.on_descriptor = std::move(consumer), .requested_count = 1});
}

std::int64_t AsyncArchiveClient::list_recording_subscriptions(
    std::int32_t pseudo_index, std::int32_t count, std::string_view channel_fragment,
    std::int32_t stream_id, bool apply_stream_id, SubscriptionDescriptorConsumer consumer) {
    return impl_->request(
        "list recording subscriptions",
        message::ListRecordingSubscriptionsRequest{
            .pseudo_index = pseudo_index,
            .subscription_count = count,
            .apply_stream_id = wire::boolean_type(apply_stream_id),
            .stream_id = stream_id,
            .channel = channel_fragment},
        {.on_subscription = std::move(consumer), .requested_count = std::max(count, 0)});
}

std::int64_t AsyncArchiveClient::truncate_recording(std::int64_t recording_id,
                                                    std::int64_t position) {
    return impl_->request(
        "truncate recording",
        message::TruncateRecordingRequest{.recording_id = recording_id, .position = position});
}

std::int64_t AsyncArchiveClient::purge_recording(std::int64_t recording_id) {
    return impl_->request("purge recording",
                          message::PurgeRecordingRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::detach_segments(std::int64_t recording_id,
                                                 std::int64_t new_start_position) {
    return impl_->request("detach segments",
                          message::DetachSegmentsRequest{.recording_id = recording_id,
                                                         .new_start_position = new_start_position});
}

std::int64_t AsyncArchiveClient::delete_detached_segments(std::int64_t recording_id) {
    return impl_->request("delete detached segments",
                          message::DeleteDetachedSegmentsRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::purge_segments(std::int64_t recording_id,
                                                std::int64_t new_start_position) {
    return impl_->request("purge segments",
                          message::PurgeSegmentsRequest{.recording_id = recording_id,
                                                        .new_start_position = new_start_position});
}

std::int64_t AsyncArchiveClient::attach_segments(std::int64_t recording_id) {
    return impl_->request("attach segments",
                          message::AttachSegmentsRequest{.recording_id = recording_id});
}

std::int64_t AsyncArchiveClient::migrate_segments(std::int64_t source_recording_id,
                                                  std::int64_t destination_recording_id) {
    return impl_->request("migrate segments", message::MigrateSegmentsRequest{
                                                  .src_recording_id = source_recording_id,
                                                  .dst_recording_id = destination_recording_id});
}

std::int64_t AsyncArchiveClient::replicate(std::int64_t source_recording_id,
                                           std::int32_t source_control_stream_id,
                                           std::string_view source_control_channel,
                                           const ReplicationParams& params) {
    if (!params.live_destination.empty() && params.replication_session_id != kNullValue) {
        throw client::InvalidArgument(
            "archive client: a replication cannot have both a live destination and a session id");
    }
    return impl_->request("replicate", message::ReplicateRequest2{
                                           .src_recording_id = source_recording_id,
                                           .dst_recording_id = params.destination_recording_id,
                                           .stop_position = params.stop_position,
                                           .channel_tag_id = params.channel_tag_id,
                                           .subscription_tag_id = params.subscription_tag_id,
                                           .src_control_stream_id = source_control_stream_id,
                                           .file_io_max_length = params.file_io_max_length,
                                           .replication_session_id = params.replication_session_id,
                                           .src_control_channel = source_control_channel,
                                           .live_destination = params.live_destination,
                                           .replication_channel = params.replication_channel,
                                           .encoded_credentials = params.encoded_credentials,
                                           .src_response_channel = params.source_response_channel});
}

std::int64_t AsyncArchiveClient::stop_replication(std::int64_t replication_id) {
    return impl_->request("stop replication",
                          message::StopReplicationRequest{.replication_id = replication_id});
}

std::int64_t AsyncArchiveClient::update_channel(std::int64_t recording_id,
                                                std::string_view new_channel) {
    PendingRequest pending;
    pending.takes_listing_turn = true;
    return impl_->request(
        "update channel",
        message::UpdateChannelRequest{.recording_id = recording_id, .channel = new_channel},
        std::move(pending));
}

}  // namespace tern::archive
