#include "tern/archive/replication_session.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "tern/archive/error_codes.hpp"
#include "tern/base/math.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::archive {
namespace {

constexpr std::int32_t kMaxSegmentLength = 1 << 30;
constexpr std::int32_t kLiveTransports = 2;  // the replay's and the live stream's

/// Upstream's; it has no state between the extension and the replay.
std::string_view name_of(ReplicationSession::State state) {
    using State = ReplicationSession::State;
    switch (state) {
        case State::connect:
            return "CONNECT";
        case State::describe:
            return "REPLICATE_DESCRIPTOR";
        case State::source_position:
            return "SRC_RECORDING_POSITION";
        case State::extend:
        case State::add_destination:
            return "EXTEND";
        case State::replay:
            return "REPLAY";
        case State::await_image:
            return "AWAIT_IMAGE";
        case State::replicate:
            return "REPLICATE";
        case State::catch_up:
            return "CATCHUP";
        case State::join_live:
            return "ATTEMPT_LIVE_JOIN";
        case State::closing:
        case State::closed:
            break;
    }
    return "DONE";
}

/// What a source says goes into our catalog: why it may not; empty when it may.
std::string why_implausible(const RecordingDescriptor& d) {
    const bool is_segment =
        std::has_single_bit(static_cast<std::uint32_t>(d.segment_file_length)) &&
        d.segment_file_length >= d.term_buffer_length && d.segment_file_length <= kMaxSegmentLength;
    const auto is_position = [](std::int64_t position) {
        return position >= 0 && is_aligned(position, std::int64_t{logbuffer::kFrameAlignment});
    };
    if (!logbuffer::is_term_length(d.term_buffer_length)) return "term buffer length";
    if (!is_segment) return "segment file length";
    if (d.mtu_length < logbuffer::kFrameAlignment || d.mtu_length > d.term_buffer_length)
        return "MTU";
    if (!is_position(d.start_position)) return "start position";
    if (d.stop_position != kNullValue &&
        (!is_position(d.stop_position) || d.stop_position < d.start_position)) {
        return "stop position";
    }
    return {};
}

}  // namespace

ReplicationSession::ReplicationSession(ReplicationRequest request, std::int64_t replication_id,
                                       std::int64_t control_session_id, ArchiveServices& services,
                                       ControlSessions& sessions, Recordings& recordings)
    : request_(std::move(request)),
      replication_id_(replication_id),
      control_session_id_(control_session_id),
      services_(services),
      sessions_(sessions),
      recordings_(recordings),
      source_(std::make_unique<AsyncArchiveClient>(source_context(), services.aeron,
                                                   services.platform)) {
    set_state(State::connect);
}

ArchiveClientContext ReplicationSession::source_context() {
    const auto& archive = services_.context;
    ArchiveClientContext context;
    context.control_request_channel = request_.source_control_channel;
    context.control_request_stream_id = request_.source_control_stream_id;
    context.control_response_channel = source_response_channel(archive, request_);
    context.control_response_stream_id = archive.control_response_stream_id;
    context.control_term_buffer_length = archive.control_term_buffer_length;
    context.control_mtu_length = archive.control_mtu_length;
    context.control_term_buffer_sparse = archive.control_term_buffer_sparse;
    context.message_timeout_ns = archive.message_timeout_ns;
    context.client_name = fmt::format("archive archiveId={} replicationSessionId={}",
                                      services_.archive_id, replication_id_);
    context.credentials.encoded_credentials = [this] { return request_.credentials; };
    context.credentials.on_challenge = [this](ConstBytes) {
        source_error_ = "Replication does not support challenge/response authentication";
        return std::vector<std::byte>{};
    };
    context.error_handler = [this](const std::exception& error) { source_error_ = error.what(); };
    return context;
}

void ReplicationSession::set_state(State state, std::string_view reason) {
    services_.archive_events.on_change(
        ArchiveEvent::replication_session_state_change, name_of(state_), name_of(state), reason,
        [&] {
            return fmt::format("replicationId={} srcRecordingId={} dstRecordingId={} position={}",
                               replication_id_, request_.source_recording_id, recording_id_,
                               recorded_ ? recorded_->position() : kNullValue);
        });
    state_ = state;
    deadline_ns_ = services_.now_ns() + services_.context.message_timeout_ns;
}

int ReplicationSession::do_work() {
    int work = source_->do_work();
    if (state_ == State::closing) {
        if (source_->is_closed()) state_ = State::closed;
        return work;
    }
    try {
        work += step();
    } catch (const std::exception& error) {
        fail(error);
        ++work;
    }
    return work;
}

int ReplicationSession::step() {
    if (!source_error_.empty()) throw Error(source_error_);
    if (state_ != State::connect && source_->is_failed()) throw Error(source_->error());
    switch (state_) {
        case State::connect:
            return connect();
        case State::describe:
            return describe();
        case State::source_position:
            return ask_source_position();
        case State::extend:
            return extend();
        case State::add_destination:
            return add_destination();
        case State::replay:
            return replay();
        case State::await_image:
            return await_image();
        case State::replicate:
            return replicate();
        case State::catch_up:
            return catch_up();
        case State::join_live:
            return join_live();
        case State::closing:
        case State::closed:
            break;
    }
    return 0;
}

// ---- Answers and ends --------------------------------------------------------------------------

template <typename Ask>
std::optional<Outcome> ReplicationSession::answer(Ask&& ask) {
    if (pending_ == kNullValue) pending_ = ask();
    auto outcome = source_->take_outcome(pending_);
    if (outcome) pending_ = kNullValue;
    return outcome;
}

template <typename Ask>
std::optional<std::int64_t> ReplicationSession::result(std::string_view what, Ask&& ask) {
    const auto outcome = answer(std::forward<Ask>(ask));
    if (!outcome) return std::nullopt;
    if (outcome->ok()) return outcome->relevant_id;
    if (outcome->status == Outcome::Status::timed_out) {
        throw Error(fmt::format("failed to get {}: {}", what, outcome->message));
    }
    throw Error(outcome->message.empty() ? fmt::format("no {}", what) : outcome->message);
}

void ReplicationSession::check_deadline(const std::string& text) const {
    if (services_.now_ns() - deadline_ns_ >= 0) throw TimeoutError(text);
}

void ReplicationSession::refuse(std::int64_t code, const std::string& text) {
    sessions_.send_error(control_session_id_, replication_id_, code, text);
    end();
}

void ReplicationSession::fail(const std::exception& error) {
    services_.report(Error(fmt::format("replication {} of recording {} from {}: {}",
                                       replication_id_, request_.source_recording_id,
                                       request_.source_control_channel, error.what())));
    refuse(error_code::kGeneric, fmt::format("ERROR - {}", error.what()));
}

void ReplicationSession::signal(Signal signal, std::int64_t position) {
    sessions_.send_signal(control_session_id_, signal, replication_id_, recording_id_,
                          subscription_id_, position);
}

void ReplicationSession::end() {
    if (has_ended()) return;
    image_.reset();
    if (operation_ != kNullValue) services_.aeron.abandon(std::exchange(operation_, kNullValue));
    if (!is_merged_) recordings_.end_subscription(subscription_id_);
    if (state_ == State::replay && pending_ != kNullValue) {
        source_->abandon_replay(pending_);
    } else if (replay_session_id_ != kNullValue && !replay_has_ended_ && source_->is_connected() &&
               !services_.aeron.is_closed()) {
        source_->abandon(source_->stop_replay(replay_session_id_));
    }
    if (!planted(Fault::replication_end_untold)) {
        sessions_.send_signal(control_session_id_, Signal::replicate_end, replication_id_,
                              recording_id_, kNullValue, kNullValue);
    }
    source_->begin_close();
    tell_of_end();
    set_state(State::closing, is_merged_ ? "merge" : "");
}

void ReplicationSession::tell_of_end() const {
    services_.archive_events.tell(ArchiveEvent::replication_session_done, [&] {
        const auto position = recorded_ ? recorded_->position() : kNullValue;
        const auto source_stop = descriptor_ ? descriptor_->stop_position : kNullValue;
        const auto copy = services_.catalog.find(recording_id_);
        return fmt::format(
            "controlSessionId={} replicationId={} srcRecordingId={} replayPosition={} "
            "srcStopPosition={} dstRecordingId={} dstStopPosition={} position={} isClosed={} "
            "isEndOfStream={} isSynced={}",
            control_session_id_, replication_id_, request_.source_recording_id, replay_position_,
            source_stop, recording_id_, copy ? copy->stop_position : kNullValue, position,
            recorded_ && recorded_->ended(), replay_has_ended_,
            source_stop != kNullValue && position >= source_stop);
    });
}

// ---- The source's recording --------------------------------------------------------------------

int ReplicationSession::connect() {
    if (source_->is_failed()) {
        refuse(error_code::kReplicationConnectionFailure,
               "Replication connection failed=" + source_->error());
        return 1;
    }
    if (!source_->is_connected()) return 0;
    set_state(State::describe);
    return 1;
}

int ReplicationSession::describe() {
    const auto outcome = answer([this] {
        return source_->list_recording(
            request_.source_recording_id,
            [this](const RecordingDescriptor& descriptor) { descriptor_ = descriptor; });
    });
    if (!outcome) return 0;
    if (outcome->status == Outcome::Status::timed_out) {
        throw Error("failed to fetch remote recording descriptor");
    }
    if (outcome->status != Outcome::Status::ok) throw Error(outcome->message);
    if (!descriptor_) {
        refuse(error_code::kUnknownRecording,
               fmt::format("unknown src recording id {}", request_.source_recording_id));
        return 1;
    }
    if (const auto flaw = why_implausible(*descriptor_); !flaw.empty()) {
        throw Error(fmt::format("the source's recording {} has an invalid {}",
                                request_.source_recording_id, flaw));
    }
    on_descriptor();
    return 1;
}

void ReplicationSession::on_descriptor() {
    const auto& source = *descriptor_;
    if (request_.file_io_max_length != kNullValue &&
        request_.file_io_max_length < source.mtu_length) {
        return refuse(error_code::kGeneric,
                      fmt::format("Replication fileIoMaxLength ({}) is less than than the "
                                  "recording mtuLength ({})",
                                  request_.file_io_max_length, source.mtu_length));
    }
    if (request_.session_id == kNullValue || request_.is_live()) {
        request_.session_id = source.session_id;
    }
    create_destination();
    if (request_.is_live() && source.stop_position != kNullValue) {
        return refuse(error_code::kGeneric, "cannot live merge without active source recording");
    }
    const auto reached = services_.catalog.find(recording_id_)->stop_position;
    if (source.start_position == source.stop_position || source.stop_position == reached) {
        signal(Signal::sync, source.stop_position);
        return end();
    }
    set_state(request_.is_live() ? State::source_position : State::extend);
}

/// Ours: a new one, or the empty or begun one that was asked for.
void ReplicationSession::create_destination() {
    auto descriptor = *descriptor_;
    replay_position_ = descriptor.start_position;
    descriptor.stop_position = descriptor.start_position;
    descriptor.stop_timestamp_ms = descriptor.start_timestamp_ms;
    if (request_.destination_recording_id == kNullValue) {
        recording_id_ = services_.catalog.add_recording(descriptor);
        return signal(Signal::replicate, replay_position_);
    }
    recording_id_ = request_.destination_recording_id;
    const auto begun = services_.catalog.find(recording_id_);
    if (!begun || begun->is_live() || recordings_.is_active(recording_id_)) {
        throw Error(
            fmt::format("destination recording {} was purged or became active while the "
                        "replication was starting",
                        recording_id_));
    }
    const bool keeps_position =
        wire::ChannelUri::parse(request_.channel).get_bool(kKeepPositionKey).value_or(false);
    const bool is_replaced = begun->start_position == begun->stop_position &&
                             (!keeps_position || begun->start_position == replay_position_);
    if (is_replaced || planted(Fault::replica_begun_anew)) {
        descriptor.recording_id = recording_id_;
        services_.catalog.replace_recording(descriptor);
    } else {
        replay_position_ = begun->stop_position;
    }
}

int ReplicationSession::ask_source_position() {
    const auto position = result("recording position", [this] {
        return source_->get_recording_position(request_.source_recording_id);
    });
    if (!position) return 0;
    if (*position == kNullValue) {
        throw Error("cannot live merge without active source recording");
    }
    source_position_ = *position;
    set_state(State::extend);
    return 1;
}

// ---- The recording and the replay --------------------------------------------------------------

client::Subscription* ReplicationSession::subscription() {
    const auto* recording = recordings_.find_subscription(subscription_id_);
    if (recording != nullptr && recording->listed) return recording->subscription.get();
    // Refused, which its client was told, or stopped by somebody; or all of it was recorded before
    // the source's answer came.
    const auto replica = services_.catalog.find(recording_id_);
    const auto source_stop = descriptor_->stop_position;
    if (source_stop != kNullValue && replica && replica->stop_position >= source_stop) {
        signal(Signal::sync, replica->stop_position);
    }
    end();
    return nullptr;
}

int ReplicationSession::extend() {
    if (subscription_id_ == kNullValue) {
        auto channel =
            replication_subscription_channel(request_, replication_id_, request_.session_id);
        if (const auto& frees_pages = services_.context.frees_pages; frees_pages && frees_pages())
            channel = wire::ChannelUri::parse(channel)
                          .put_bool(wire::uri_key::kFreePages, true)
                          .to_string();
        subscription_id_ =
            recordings_.extend(control_session_id_, {.correlation_id = replication_id_,
                                                     .recording_id = recording_id_,
                                                     .stream_id = descriptor_->stream_id,
                                                     .is_local = false,
                                                     .auto_stop = true,
                                                     .channel = channel});
        if (subscription_id_ == kNullValue) end();
        return 1;
    }
    if (subscription() == nullptr) return 0;
    set_state(request_.uses_destinations() ? State::add_destination : State::replay);
    return 1;
}

bool ReplicationSession::is_operation_over(std::int64_t& operation) {
    if (operation == kNullValue) return true;
    if (!services_.aeron.is_operation_complete(operation)) return false;
    operation = kNullValue;
    return true;
}

int ReplicationSession::add_destination() {
    auto* const recording = subscription();
    if (recording == nullptr) return 0;
    if (operation_ == kNullValue) {
        operation_ = recording->async_add_destination(replay_destination(request_));
        return 1;
    }
    if (!is_operation_over(operation_)) return 0;
    set_state(State::replay);
    return 1;
}

int ReplicationSession::replay() {
    auto* const recording = subscription();
    if (recording == nullptr) return 0;
    const auto endpoint = recording->resolved_endpoint();
    if (endpoint.empty() && wire::ChannelUri::parse(request_.channel).is_udp()) {
        check_deadline(fmt::format("failed to resolve subscription endpoint: channel={}",
                                   recording->channel()));
        return 0;
    }
    const auto stop =
        planted(Fault::replication_stop_unheeded) ? kNullValue : request_.stop_position;
    const auto id = result("acknowledgement of replay request", [&] {
        const ReplayParams params{
            .position = replay_position_,
            .length = stop == kNullValue ? kNullValue : stop - replay_position_,
            .file_io_max_length = request_.file_io_max_length,
            .subscription_registration_id = subscription_id_};
        return source_->start_replay(
            request_.source_recording_id,
            source_replay_channel(request_, endpoint, request_.session_id, subscription_id_),
            descriptor_->stream_id, params);
    });
    if (!id) return 0;
    replay_session_id_ = *id;
    set_state(State::await_image);
    return 1;
}

int ReplicationSession::await_image() {
    auto* const recording = subscription();
    if (recording == nullptr) return 0;
    const auto session_id = static_cast<std::int32_t>(replay_session_id_);
    if (!image_) image_ = recording->image_by_session_id(session_id);
    recorded_ = recordings_.recorded(recording_id_);
    if (image_ && recorded_) {
        set_state(request_.is_live() ? State::catch_up : State::replicate);
        return 1;
    }
    check_deadline(fmt::format("failed get replay image for sessionId={} on channel={}", session_id,
                               recording->channel()));
    return 0;
}

int ReplicationSession::replicate() {
    const bool has_ended = recorded_->ended();  // before the position, which is final then
    const auto position = recorded_->position();
    const auto source_stop = descriptor_->stop_position;
    const auto whole = planted(Fault::sync_told_at_first_byte) ? replay_position_ + 1 : source_stop;
    const bool is_in_sync = source_stop != kNullValue && position >= whole;
    const bool is_at_stop = request_.stop_position != kNullValue &&
                            position >= request_.stop_position &&
                            !planted(Fault::replication_stop_unheeded);
    if (!has_ended && !is_in_sync && !is_at_stop) return 0;
    if (is_in_sync) signal(Signal::sync, position);
    replay_has_ended_ = true;
    end();
    return 1;
}

// ---- The live stream ---------------------------------------------------------------------------

int ReplicationSession::catch_up() {
    if (recorded_->ended()) throw Error("replication image closed unexpectedly");
    if (recorded_->position() < source_position_) return 0;
    position_attempts_ = 0;
    set_state(State::join_live);
    return 1;
}

int ReplicationSession::join_live() {
    auto* const recording = subscription();
    if (recording == nullptr) return 0;
    if (recorded_->ended()) throw Error("replication image closed unexpectedly");
    if (!is_operation_over(operation_) || services_.now_ns() < next_position_ns_) return 0;
    const auto outcome = answer([this] {
        ++position_attempts_;
        return source_->get_recording_position(request_.source_recording_id);
    });
    if (!outcome) return 0;
    if (!outcome->ok()) {
        if (outcome->status == Outcome::Status::timed_out &&
            position_attempts_ < kLivePositionAttempts) {
            return 1;
        }
        throw Error("failed to get recording position");
    }
    if (outcome->relevant_id == kNullValue) {
        throw Error("cannot live merge without active source recording");
    }
    position_attempts_ = 0;
    next_position_ns_ = services_.now_ns() + kLivePositionIntervalNs;
    source_position_ = outcome->relevant_id;
    const auto position = recorded_->position();
    const auto distance = source_position_ - position;
    const auto near =
        std::min<std::int64_t>(descriptor_->term_buffer_length / 4, kMaxLiveJoinDistance);
    if (!is_live_added_ && distance <= near) {
        operation_ = recording->async_add_destination(request_.live_destination);
        is_live_added_ = true;
    } else if (is_live_added_ && distance <= 0 &&
               image_->active_transport_count() >= kLiveTransports) {
        merge(*recording, position);
    }
    return 1;
}

void ReplicationSession::merge(client::Subscription& subscription, std::int64_t position) {
    (void)subscription.async_remove_destination(replay_destination(request_));
    is_merged_ = true;
    signal(Signal::merge, position);
    end();
}

}  // namespace tern::archive
