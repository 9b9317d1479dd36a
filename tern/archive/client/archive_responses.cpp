// What the archive says to an AsyncArchiveClient. Nothing of it is trusted: what does not decode is
// reported, what nobody asked for is ignored.

#include <utility>

#include "tern/archive/client/async_archive_client_impl.hpp"
#include "tern/archive/damage_report.hpp"

namespace tern::archive {
namespace {

RecordingDescriptor to_descriptor(const message::RecordingDescriptor& message) {
    return {.recording_id = message.recording_id,
            .start_timestamp_ms = message.start_timestamp,
            .stop_timestamp_ms = message.stop_timestamp,
            .start_position = message.start_position,
            .stop_position = message.stop_position,
            .initial_term_id = message.initial_term_id,
            .segment_file_length = message.segment_file_length,
            .term_buffer_length = message.term_buffer_length,
            .mtu_length = message.mtu_length,
            .session_id = message.session_id,
            .stream_id = message.stream_id,
            .stripped_channel = std::string(message.stripped_channel),
            .original_channel = std::string(message.original_channel),
            .source_identity = std::string(message.source_identity)};
}

}  // namespace

int AsyncArchiveClient::Impl::poll_responses() {
    return subscription_->poll(assembler_, kFragmentLimit);
}

void AsyncArchiveClient::Impl::on_message(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->schema_id != message::kSchema.id) {
        report(Error(
            "archive client: received a message with an unexpected schema on the response stream"));
        return;
    }
    const auto deliver = [&]<typename Message>(void (Impl::*handler)(const Message&)) {
        const auto decoded = wire::decode<Message>(message);
        if (!decoded) {
            report(Error(
                fmt::format("archive client: malformed response: {}", to_string(decoded.error()))));
        } else {
            (this->*handler)(*decoded);
        }
    };
    switch (header->template_id) {
        case message::ControlResponse::kId:
            return deliver(&Impl::on_control_response);
        case message::Challenge::kId:
            return deliver(&Impl::on_challenge);
        case message::RecordingDescriptor::kId:
            return deliver(&Impl::on_descriptor);
        case message::RecordingSubscriptionDescriptor::kId:
            return deliver(&Impl::on_subscription_descriptor);
        case message::RecordingSignalEvent::kId:
            return deliver(&Impl::on_signal);
        default:
            return;  // pings, and what later archives may say
    }
}

void AsyncArchiveClient::Impl::on_control_response(const message::ControlResponse& response) {
    if (state_ != State::connected && state_ != State::finish_requests) {
        return on_connect_response(response);
    }
    if (response.control_session_id != control_session_id_) return;
    PendingRequest* request = requests_.find_awaiting(response.correlation_id);
    if (request == nullptr) {
        if (response.code == message::ControlResponseCode::error) keep_error(response);
        return;
    }
    Outcome outcome{Outcome::Status::ok, response.relevant_id, std::string(response.error_message)};
    switch (response.code) {
        case message::ControlResponseCode::ok:
            break;
        case message::ControlResponseCode::recording_unknown:
        case message::ControlResponseCode::subscription_unknown:
            if (request->is_listing()) {
                outcome.relevant_id = request->delivered_count;  // the normal end of a listing
            } else {
                outcome.status = Outcome::Status::unknown;
            }
            break;
        default:
            outcome.status = Outcome::Status::error;
    }
    if (request->takes_turn()) requests_.restart_turns(response_deadline());
    const bool is_unwanted = request->is_replay_unwanted && outcome.ok();
    const std::int64_t replay_session_id = outcome.relevant_id;
    requests_.complete(*request, std::move(outcome));
    if (is_unwanted) stop_unwanted_replay(replay_session_id);
}

void AsyncArchiveClient::Impl::stop_unwanted_replay(std::int64_t replay_session_id) {
    PendingRequest pending;
    pending.is_abandoned = true;
    try {
        (void)queue("stop replay",
                    message::StopReplayRequest{.replay_session_id = replay_session_id},
                    std::move(pending));
    } catch (const client::ClientClosedException&) {
        // The replay ends with its subscriber.
    }
}

void AsyncArchiveClient::Impl::abandon_replay(std::int64_t correlation_id) {
    PendingRequest* request = requests_.find(correlation_id);
    if (request == nullptr) return;
    request->is_replay_unwanted = request->is_replay;
    const bool has_begun = request->is_replay && request->outcome && request->outcome->ok();
    const std::int64_t replay_session_id = has_begun ? request->outcome->relevant_id : kNullValue;
    requests_.abandon(correlation_id);
    if (has_begun && state_ == State::connected) stop_unwanted_replay(replay_session_id);
}

void AsyncArchiveClient::Impl::keep_error(const message::ControlResponse& response) {
    // A subscriber may leave a replay at any time. Aeron 1.47 reports that only if it happens
    // during a read, and later releases never do.
    if (response.error_message.starts_with("stream closed before replay complete")) return;
    const auto code = static_cast<std::int32_t>(response.relevant_id);
    if (reports_damage(response.error_message)) {
        damaged_replay_ = {response.correlation_id, code, std::string(response.error_message)};
    }
    if (context_.error_handler) {
        report(ArchiveError(fmt::format("response for correlationId={}, error: {}",
                                        response.correlation_id, response.error_message),
                            code, response.correlation_id));
        return;
    }
    if (kept_errors_.size() == kMaxKeptErrors) kept_errors_.pop_front();
    kept_errors_.push_back({response.correlation_id, code, std::string(response.error_message)});
}

std::optional<ErrorResponse> AsyncArchiveClient::Impl::take_error() {
    if (kept_errors_.empty()) return std::nullopt;
    std::optional<ErrorResponse> oldest = std::move(kept_errors_.front());
    kept_errors_.pop_front();
    return oldest;
}

void AsyncArchiveClient::Impl::on_descriptor(const message::RecordingDescriptor& message) {
    if (message.control_session_id != control_session_id_) return;
    deliver(message.correlation_id, &PendingRequest::on_descriptor, to_descriptor(message));
}

void AsyncArchiveClient::Impl::on_subscription_descriptor(
    const message::RecordingSubscriptionDescriptor& message) {
    if (message.control_session_id != control_session_id_) return;
    deliver(message.correlation_id, &PendingRequest::on_subscription,
            SubscriptionDescriptor{.subscription_id = message.subscription_id,
                                   .stream_id = message.stream_id,
                                   .stripped_channel = std::string(message.stripped_channel)});
}

template <typename Consumer, typename Descriptor>
void AsyncArchiveClient::Impl::deliver(std::int64_t correlation_id,
                                       Consumer PendingRequest::*consumer,
                                       const Descriptor& descriptor) {
    PendingRequest* listing = requests_.find_awaiting(correlation_id);
    if (listing == nullptr || !(listing->*consumer)) return;
    // Whoever abandoned the listing may be gone, and with it what the consumer refers to.
    if (!listing->is_abandoned) {
        // What the consumer does on this client may end the listing.
        Consumer call = std::exchange(listing->*consumer, {});
        call_back([&] { call(descriptor); });
        listing = requests_.find_awaiting(correlation_id);
        if (listing == nullptr) return;
        listing->*consumer = std::move(call);
    }
    on_delivered(*listing);
}

void AsyncArchiveClient::Impl::on_delivered(PendingRequest& listing) {
    requests_.restart_turns(response_deadline());
    if (++listing.delivered_count >= listing.requested_count) {
        requests_.complete(listing, {Outcome::Status::ok, listing.delivered_count, {}});
    }
}

void AsyncArchiveClient::Impl::on_signal(const message::RecordingSignalEvent& event) {
    if (event.control_session_id != control_session_id_ || !context_.on_signal) return;
    call_back([&] {
        context_.on_signal({.correlation_id = event.correlation_id,
                            .recording_id = event.recording_id,
                            .subscription_id = event.subscription_id,
                            .position = event.position,
                            .signal = static_cast<std::int32_t>(event.signal)});
    });
}

}  // namespace tern::archive
