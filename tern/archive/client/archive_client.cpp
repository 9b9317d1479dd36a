#include "tern/archive/client/archive_client.hpp"

#include <fmt/format.h>

#include "tern/archive/error_codes.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::archive {

ArchiveClient::ArchiveClient(ArchiveClientContext context, std::unique_ptr<client::Aeron> owned,
                             client::Aeron& aeron, platform::Platform platform, Idle idle)
    : owned_aeron_(std::move(owned)),
      aeron_(aeron),
      clock_(platform.clock),
      message_timeout_ns_(context.message_timeout_ns),
      idle_(std::move(idle)),
      async_(counting_signals(std::move(context)), aeron, platform) {
    if (!idle_) {
        std::shared_ptr<platform::IdleStrategy> backoff = platform::make_idle_strategy("backoff");
        idle_ = [backoff](int work_count) { backoff->idle(work_count); };
    }
}

ArchiveClientContext ArchiveClient::counting_signals(ArchiveClientContext context) {
    context.on_signal = [this,
                         consumer = std::move(context.on_signal)](const RecordingSignal& signal) {
        ++signals_;
        if (consumer) consumer(signal);
    };
    return context;
}

std::unique_ptr<ArchiveClient> ArchiveClient::connect(ArchiveClientContext context,
                                                      client::Aeron& aeron,
                                                      platform::Platform platform, Idle idle) {
    std::unique_ptr<ArchiveClient> archive(
        new ArchiveClient(std::move(context), nullptr, aeron, platform, std::move(idle)));
    archive->await_connected();
    return archive;
}

std::unique_ptr<ArchiveClient> ArchiveClient::connect(ArchiveClientContext context,
                                                      platform::Platform platform, Idle idle) {
    client::Context own;
    own.aeron_directory = context.aeron_directory;
    own.client_name = context.client_name;
    own.error_handler = context.error_handler;
    auto aeron = client::Aeron::connect(std::move(own), platform);
    client::Aeron& borrowed = *aeron;
    std::unique_ptr<ArchiveClient> archive(new ArchiveClient(std::move(context), std::move(aeron),
                                                             borrowed, platform, std::move(idle)));
    archive->await_connected();
    return archive;
}

ArchiveClient::~ArchiveClient() {
    try {
        close();
    } catch (...) {  // of idle_: the members close without waiting
    }
}

AsyncArchiveClient& ArchiveClient::requests() {
    if (async_.is_working()) {
        throw Error(
            "archive client: blocking calls are not allowed in the client's callbacks; use async() "
            "instead");
    }
    return async_;
}

int ArchiveClient::work() {
    const int work = aeron_.do_work();
    return work + async_.do_work();
}

void ArchiveClient::step() { idle_(work()); }

void ArchiveClient::await_connected() {
    while (!async_.is_connected()) {
        if (async_.is_failed()) (void)value_of(kNullValue, async_.failure());
        step();
    }
}

void ArchiveClient::close() {
    async_.begin_close();
    while (!async_.is_closed() && !aeron_.is_closed()) step();
    if (owned_aeron_) owned_aeron_->close();
}

Outcome ArchiveClient::await_outcome(std::int64_t correlation_id) {
    try {
        std::optional<Outcome> outcome;
        while (!(outcome = async_.take_outcome(correlation_id))) step();
        return *std::move(outcome);
    } catch (...) {  // a listing's consumer may refer to what the caller is about to leave
        async_.abandon_replay(correlation_id);
        throw;
    }
}

std::int64_t ArchiveClient::value_of(std::int64_t correlation_id, const Outcome& outcome) {
    switch (outcome.status) {
        case Outcome::Status::ok:
            return outcome.relevant_id;
        case Outcome::Status::timed_out:
            throw TimeoutError(outcome.message);
        case Outcome::Status::disconnected:
            throw Error(outcome.message);
        case Outcome::Status::unknown:
            throw ArchiveError(fmt::format("unknown recording id: {}", outcome.relevant_id),
                               error_code::kUnknownRecording, correlation_id);
        case Outcome::Status::error:
            break;
    }
    throw ArchiveError(outcome.message, static_cast<std::int32_t>(outcome.relevant_id),
                       correlation_id);
}

std::int64_t ArchiveClient::await(std::int64_t correlation_id) {
    return value_of(correlation_id, await_outcome(correlation_id));
}

bool ArchiveClient::try_await(std::int64_t correlation_id, std::int32_t not_there) {
    const Outcome outcome = await_outcome(correlation_id);
    if (outcome.status == Outcome::Status::error && outcome.relevant_id == not_there) return false;
    (void)value_of(correlation_id, outcome);
    return true;
}

std::int64_t ArchiveClient::start_recording(std::string_view channel, std::int32_t stream_id,
                                            SourceLocation source, bool auto_stop) {
    return await(requests().start_recording(channel, stream_id, source, auto_stop));
}

std::int64_t ArchiveClient::extend_recording(std::int64_t recording_id, std::string_view channel,
                                             std::int32_t stream_id, SourceLocation source,
                                             bool auto_stop) {
    return await(requests().extend_recording(recording_id, channel, stream_id, source, auto_stop));
}

void ArchiveClient::stop_recording(std::string_view channel, std::int32_t stream_id) {
    (void)await(requests().stop_recording(channel, stream_id));
}

void ArchiveClient::stop_recording(std::int64_t subscription_id) {
    (void)await(requests().stop_recording(subscription_id));
}

void ArchiveClient::stop_recording(const client::PublicationBase& publication) {
    stop_recording(wire::add_session_id(publication.channel(), publication.session_id()),
                   publication.stream_id());
}

bool ArchiveClient::try_stop_recording(std::string_view channel, std::int32_t stream_id) {
    return try_await(requests().stop_recording(channel, stream_id),
                     error_code::kUnknownSubscription);
}

bool ArchiveClient::try_stop_recording(std::int64_t subscription_id) {
    return try_await(requests().stop_recording(subscription_id), error_code::kUnknownSubscription);
}

bool ArchiveClient::try_stop_recording_by_identity(std::int64_t recording_id) {
    return await(requests().stop_recording_by_identity(recording_id)) != 0;
}

std::unique_ptr<client::Publication> ArchiveClient::add_recorded_publication(
    std::string_view channel, std::int32_t stream_id) {
    auto publication = aeron_.add_publication(channel, stream_id);
    if (!publication->is_original()) {
        throw Error(fmt::format("publication already added for channel={} streamId={}", channel,
                                stream_id));
    }
    return recorded(std::move(publication));
}

std::unique_ptr<client::ExclusivePublication> ArchiveClient::add_recorded_exclusive_publication(
    std::string_view channel, std::int32_t stream_id) {
    return recorded(aeron_.add_exclusive_publication(channel, stream_id));
}

template <typename Publication>
std::unique_ptr<Publication> ArchiveClient::recorded(std::unique_ptr<Publication> publication) {
    start_recording(wire::add_session_id(publication->channel(), publication->session_id()),
                    publication->stream_id(), SourceLocation::local);
    return publication;
}

std::int64_t ArchiveClient::start_replay(std::int64_t recording_id, std::string_view channel,
                                         std::int32_t stream_id, const ReplayParams& params) {
    return await(requests().start_replay(recording_id, channel, stream_id, params));
}

std::unique_ptr<client::Subscription> ArchiveClient::replay(std::int64_t recording_id,
                                                            std::string_view channel,
                                                            std::int32_t stream_id,
                                                            const ReplayParams& params) {
    const auto uri = wire::ChannelUri::parse(channel);
    if (uri.has_control_mode(wire::control_mode::kResponse)) {
        return replay_in_response(recording_id, channel, stream_id, params);
    }
    const std::int64_t session = start_replay(recording_id, channel, stream_id, params);
    try {
        return aeron_.add_subscription(
            wire::add_session_id(channel, static_cast<std::int32_t>(session)), stream_id);
    } catch (...) {
        async_.abandon(async_.stop_replay(session));
        throw;
    }
}

std::unique_ptr<client::Subscription> ArchiveClient::replay_in_response(std::int64_t recording_id,
                                                                        std::string_view channel,
                                                                        std::int32_t stream_id,
                                                                        ReplayParams params) {
    auto subscription = aeron_.add_subscription(channel, stream_id);
    params.subscription_registration_id = subscription->registration_id();
    const std::int64_t session = start_replay(recording_id, channel, stream_id, params);
    const std::int64_t deadline_ns = clock_.nano_time() + message_timeout_ns_;
    while (!subscription->is_connected()) {
        if (clock_.nano_time() - deadline_ns >= 0) {
            async_.abandon(async_.stop_replay(session));
            throw TimeoutError(
                fmt::format("awaiting the replay of recording {} on {}", recording_id, channel));
        }
        step();
    }
    return subscription;
}

std::int64_t ArchiveClient::request_replay_token(std::int64_t recording_id) {
    return await(requests().request_replay_token(recording_id));
}

void ArchiveClient::stop_replay(std::int64_t replay_session_id) {
    (void)await(requests().stop_replay(replay_session_id));
}

void ArchiveClient::stop_all_replays(std::int64_t recording_id) {
    (void)await(requests().stop_all_replays(recording_id));
}

std::int64_t ArchiveClient::get_recording_position(std::int64_t recording_id) {
    return await(requests().get_recording_position(recording_id));
}

std::int64_t ArchiveClient::get_start_position(std::int64_t recording_id) {
    return await(requests().get_start_position(recording_id));
}

std::int64_t ArchiveClient::get_stop_position(std::int64_t recording_id) {
    return await(requests().get_stop_position(recording_id));
}

std::int64_t ArchiveClient::get_max_recorded_position(std::int64_t recording_id) {
    return await(requests().get_max_recorded_position(recording_id));
}

std::int64_t ArchiveClient::find_last_matching_recording(std::int64_t min_recording_id,
                                                         std::string_view channel_fragment,
                                                         std::int32_t stream_id,
                                                         std::int32_t session_id) {
    return await(requests().find_last_matching_recording(min_recording_id, channel_fragment,
                                                         stream_id, session_id));
}

std::int64_t ArchiveClient::list_recordings(std::int64_t from_recording_id, std::int32_t count,
                                            DescriptorConsumer consumer) {
    return await(requests().list_recordings(from_recording_id, count, std::move(consumer)));
}

std::int64_t ArchiveClient::list_recordings_for_uri(std::int64_t from_recording_id,
                                                    std::int32_t count,
                                                    std::string_view channel_fragment,
                                                    std::int32_t stream_id,
                                                    DescriptorConsumer consumer) {
    return await(requests().list_recordings_for_uri(from_recording_id, count, channel_fragment,
                                                    stream_id, std::move(consumer)));
}

std::optional<RecordingDescriptor> ArchiveClient::list_recording(std::int64_t recording_id) {
    std::optional<RecordingDescriptor> found;
    (void)await(requests().list_recording(
        recording_id, [&](const RecordingDescriptor& descriptor) { found = descriptor; }));
    return found;
}

std::int64_t ArchiveClient::list_recording_subscriptions(
    std::int32_t pseudo_index, std::int32_t count, std::string_view channel_fragment,
    std::int32_t stream_id, bool apply_stream_id, SubscriptionDescriptorConsumer consumer) {
    return await(requests().list_recording_subscriptions(
        pseudo_index, count, channel_fragment, stream_id, apply_stream_id, std::move(consumer)));
}

std::int64_t ArchiveClient::truncate_recording(std::int64_t recording_id, std::int64_t position) {
    return await(requests().truncate_recording(recording_id, position));
}

std::int64_t ArchiveClient::purge_recording(std::int64_t recording_id) {
    return await(requests().purge_recording(recording_id));
}

void ArchiveClient::detach_segments(std::int64_t recording_id, std::int64_t new_start_position) {
    (void)await(requests().detach_segments(recording_id, new_start_position));
}

std::int64_t ArchiveClient::delete_detached_segments(std::int64_t recording_id) {
    return await(requests().delete_detached_segments(recording_id));
}

std::int64_t ArchiveClient::purge_segments(std::int64_t recording_id,
                                           std::int64_t new_start_position) {
    return await(requests().purge_segments(recording_id, new_start_position));
}

std::int64_t ArchiveClient::attach_segments(std::int64_t recording_id) {
    return await(requests().attach_segments(recording_id));
}

std::int64_t ArchiveClient::migrate_segments(std::int64_t source_recording_id,
                                             std::int64_t destination_recording_id) {
    return await(requests().migrate_segments(source_recording_id, destination_recording_id));
}

std::int64_t ArchiveClient::segment_file_base_position(std::int64_t start_position,
                                                       std::int64_t position,
                                                       std::int32_t term_buffer_length,
                                                       std::int32_t segment_file_length) noexcept {
    return SegmentGeometry{.start_position = start_position,
                           .term_length = term_buffer_length,
                           .segment_length = segment_file_length}
        .segment_base(position);
}

std::optional<ErrorResponse> ArchiveClient::poll_for_error_response() {
    (void)work();
    if (auto error = async_.take_error()) return error;
    if (!async_.is_failed()) return std::nullopt;
    return ErrorResponse{.message = "not connected"};
}

void ArchiveClient::check_for_error_response() {
    const auto error = poll_for_error_response();
    if (!error) return;
    if (error->correlation_id == kNullValue) throw Error(error->message);
    throw ArchiveError(error->message, error->code, error->correlation_id);
}

int ArchiveClient::poll_for_recording_signals() {
    const int before = signals_;
    check_for_error_response();
    return signals_ - before;
}

std::int64_t ArchiveClient::replicate(std::int64_t source_recording_id,
                                      std::int32_t source_control_stream_id,
                                      std::string_view source_control_channel,
                                      const ReplicationParams& params) {
    return await(requests().replicate(source_recording_id, source_control_stream_id,
                                      source_control_channel, params));
}

void ArchiveClient::stop_replication(std::int64_t replication_id) {
    (void)await(requests().stop_replication(replication_id));
}

bool ArchiveClient::try_stop_replication(std::int64_t replication_id) {
    return try_await(requests().stop_replication(replication_id), error_code::kUnknownReplication);
}

void ArchiveClient::update_channel(std::int64_t recording_id, std::string_view new_channel) {
    (void)await(requests().update_channel(recording_id, new_channel));
}

}  // namespace tern::archive
