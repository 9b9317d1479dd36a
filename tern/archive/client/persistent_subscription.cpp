#include "tern/archive/client/persistent_subscription.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/archive/client/persistent_subscription_impl.hpp"
#include "tern/archive/error_codes.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::archive {
namespace {

using Reason = PersistentSubscriptionError::Reason;
using client::Image;

/// Of images: the switch brings both to the same position, whichever is ahead.
constexpr std::int64_t kFromAnywhere = -1;
/// How often to ask whether a recording that had ended is extended.
constexpr std::int64_t kExtensionCheckNs = 200 * kNanosPerMilli;

}  // namespace

void PersistentSubscriptionContext::validate() const {
    const auto require = [](bool condition, std::string_view what) {
        if (!condition) throw ConfigurationError(fmt::format("persistent subscription: {}", what));
    };
    require(recording_id >= 0, "recording_id must be set");
    require(start_position >= PersistentSubscription::kFromLive,
            fmt::format("invalid start_position {}", start_position));
    require(live_stream_id != kNullValue, "live_stream_id must be set");
    require(!replay_channel.empty(), "replay_channel must be set");
    require(replay_stream_id != kNullValue, "replay_stream_id must be set");
    require(!live_channel.empty() || start_position != PersistentSubscription::kFromLive,
            "live_channel must be set to start from the live stream");
    archive.validate();
}

namespace {

/// Errors of the archive that no answer carries go to the listener.
ArchiveClientContext with_error_handler(const PersistentSubscriptionContext& context) {
    auto archive = context.archive;
    if (!archive.error_handler) archive.error_handler = context.listener.on_error;
    return archive;
}

}  // namespace

PersistentSubscription::Impl::Impl(PersistentSubscriptionContext context, client::Aeron& aeron,
                                   platform::Platform platform)
    : context_((context.validate(), std::move(context))),
      aeron_(aeron),
      clock_(platform.clock),
      counters_(aeron,
                fmt::format("{} {} {} {}", context_.replay_stream_id, context_.replay_channel,
                            context_.live_stream_id, context_.live_channel)),
      archive_(with_error_handler(context_), aeron, platform,
               [this](const std::exception& error) { report(error); }),
      replay_(context_, archive_, aeron, platform.clock),
      live_(context_, aeron, platform.clock),
      position_(context_.start_position) {
    set_join_difference(kNotJoined);
}

int PersistentSubscription::Impl::poll(ControlledHandler handler, int fragment_limit) {
    int work = 0;
    try {
        work = do_control_work();
    } catch (const PersistentSubscriptionError& error) {
        fail(error);
    } catch (const Error& error) {
        fail(PersistentSubscriptionError(Reason::generic, error.what(), error.code()));
    }
    return work + deliver(handler, fragment_limit);
}

/// All but the messages: so that what their handler throws is not taken for a failure.
int PersistentSubscription::Impl::do_control_work() {
    int work = archive_.do_work();
    if (is_closing_ || state_ == State::failed) return work;
    if (aeron_.is_closed()) {
        throw PersistentSubscriptionError(Reason::generic, "the Aeron client is closed");
    }
    try {
        work += counters_.do_work();
    } catch (const client::RegistrationException& refused) {
        report(refused);
    }
    const bool needs_archive = state_ != State::await_archive_connection &&
                               state_ != State::attempt_switch && state_ != State::live;
    if (needs_archive && !archive_.is_connected()) on_archive_lost();
    return work + step();
}

int PersistentSubscription::Impl::step() {
    switch (state_) {
        case State::await_archive_connection:
            return await_archive_connection();
        case State::send_list_recording_request:
            return send_list_recording_request();
        case State::await_list_recording_response:
            return await_list_recording_response();
        case State::replay:
            return follow_replay();
        case State::attempt_switch:
            return check_switch();
        case State::add_live_subscription:
            if (!context_.live_channel.empty()) live_.begin();
            set_state(State::await_live);
            return 1;
        case State::await_live:
            return await_live();
        case State::live:
        case State::failed:
            return 0;
        default:
            return set_up_replay();
    }
}

// The recording.

int PersistentSubscription::Impl::await_archive_connection() {
    if (!archive_.is_connected()) return 0;
    look_at_recording_again();
    return 1;
}

int PersistentSubscription::Impl::send_list_recording_request() {
    if (clock_.nano_time() - next_look_ns_ < 0) return 0;
    recording_.reset();
    request_description();
    set_state(State::await_list_recording_response);
    return 1;
}

void PersistentSubscription::Impl::request_description() {
    list_id_ = archive_.client().list_recording(
        context_.recording_id,
        [this](const RecordingDescriptor& recording) { recording_ = recording; });
}

int PersistentSubscription::Impl::await_list_recording_response() {
    const auto outcome = archive_.client().take_outcome(list_id_);
    if (!outcome) return 0;
    list_id_ = kNullValue;
    using Status = Outcome::Status;
    if (outcome->status == Status::timed_out || outcome->status == Status::disconnected) {
        look_at_recording_again();
        return 1;
    }
    if (!outcome->ok()) {
        throw PersistentSubscriptionError(
            Reason::generic, fmt::format("list recording request failed: {}", outcome->message),
            static_cast<std::int32_t>(outcome->relevant_id));
    }
    check_recording();
    if (position_ == kFromStart) position_ = recording_->start_position;
    const bool is_at_end = position_ == recording_->stop_position && is_last_recorded_;
    if (position_ == kFromLive || is_at_end) {
        set_state(State::add_live_subscription);
    } else {
        begin_replay();
    }
    return 1;
}

/// Throws when it cannot be what was asked for (ARC-10.3).
void PersistentSubscription::Impl::check_recording() {
    const auto id = context_.recording_id;
    if (!recording_) {
        throw PersistentSubscriptionError(Reason::recording_not_found,
                                          fmt::format("unknown recording id: {}", id),
                                          error_code::kUnknownRecording);
    }
    if (recording_->stream_id != context_.live_stream_id) {
        throw PersistentSubscriptionError(
            Reason::stream_id_mismatch,
            fmt::format("Requested live stream with ID: {} does not match stream ID: {} for "
                        "recording: {}",
                        context_.live_stream_id, recording_->stream_id, id));
    }
    const auto refuse = [](const std::string& text) {
        throw PersistentSubscriptionError(Reason::invalid_start_position, text,
                                          error_code::kInvalidPosition);
    };
    if (position_ < 0) return;
    const std::int64_t stop = recording_->stop_position;
    if (stop != kNullValue && live_position_ > stop) {
        refuse(
            fmt::format("recording {} stopped at position={} which is earlier than last "
                        "observed live position={}",
                        id, stop, live_position_));
    }
    if (position_ < recording_->start_position) {
        refuse(
            fmt::format("requested replay start position={} is less than recording start "
                        "position={} for recording {}",
                        position_, recording_->start_position, id));
    }
    if (stop != kNullValue && position_ > stop) {
        refuse(
            fmt::format("requested replay start position={} must be less than the limit "
                        "position={} for recording {}",
                        position_, stop, id));
    }
}

void PersistentSubscription::Impl::look_at_recording_again(std::int64_t pause_ns) {
    next_look_ns_ = clock_.nano_time() + pause_ns;
    set_state(State::send_list_recording_request);
}

void PersistentSubscription::Impl::retry() {
    look_at_recording_again(pause_.next(clock_.nano_time()));
}

/// Nothing that needs the archive goes on; nor do answers of this session come any more.
void PersistentSubscription::Impl::on_archive_lost() {
    if (replay_.image()) position_ = std::max(position_, replay_.image()->position());
    stop_sources();
    set_state(State::await_archive_connection);
}

// The replay.

void PersistentSubscription::Impl::begin_replay() {
    set_join_difference(kNotJoined);
    max_position_ = kNullValue;
    is_session_known_ = false;
    replayed_from_ = position_;
    is_verifying_ = last_frame_.is_known() && last_frame_.begin() >= recording_->start_position &&
                    !planted(Fault::continuation_not_verified);
    if (!is_verifying_) is_last_recorded_ = true;
    replay_.begin(is_verifying_ ? last_frame_.begin() : position_);
    if (planted(Fault::last_message_delivered_twice)) is_verifying_ = false;
    set_state(replay_.state());
}

int PersistentSubscription::Impl::set_up_replay() {
    const int work = replay_.do_work();
    if (!replay_.is_spent()) {
        if (replay_.state() != state_) set_state(replay_.state());
        return work;
    }
    if (replay_.is_position_refused()) {
        on_position_refused();
    } else {
        position_refusals_ = 0;
    }
    retry();
    return work;
}

/// Right behind the end of the recording: what was delivered live will be recorded yet, and a
/// recording that has just stopped is waited for. Other positions will not be there.
void PersistentSubscription::Impl::on_position_refused() {
    const std::int64_t now_ns = clock_.nano_time();
    if (++position_refusals_ == 1) {
        refused_since_ns_ = now_ns;
        return;
    }
    const std::int64_t patience_ns = 2 * context_.archive.message_timeout_ns;
    if (position_ <= live_position_ && now_ns - refused_since_ns_ < patience_ns) return;
    throw PersistentSubscriptionError(Reason::invalid_start_position, replay_.refusal(),
                                      error_code::kInvalidPosition);
}

int PersistentSubscription::Impl::follow_replay() {
    if (!replay_.image()) return set_up_replay();
    position_refusals_ = 0;
    if (replay_.image()->is_closed()) {
        on_replay_ended();
        return 1;
    }
    if (context_.live_channel.empty() || is_verifying_) return 0;
    if (!live_.is_begun()) {
        if (clock_.nano_time() - next_live_ns_ < 0) return 0;
        if (!is_session_known() || !is_caught_up()) return 0;
        live_.begin();
    }
    const int work = live_.do_work();
    live_image_ = live_.find_image(*recording_, kFromAnywhere);
    if (!live_image_) return work;
    set_join_difference(live_image_->position() - position_);
    set_state(State::attempt_switch);
    return work + 1;
}

/// Whose messages are being recorded is asked once in each replay. A replay ends with the session
/// that it follows; before it began, another may have extended the recording.
bool PersistentSubscription::Impl::is_session_known() {
    if (is_session_known_) return true;
    if (list_id_ == kNullValue) {
        request_description();
        return false;
    }
    const auto outcome = archive_.client().take_outcome(list_id_);
    if (!outcome) return false;
    list_id_ = kNullValue;
    is_session_known_ = outcome->ok();
    return is_session_known_;
}

/// Because the recording was stopped, or by an error, or because the archive is gone.
void PersistentSubscription::Impl::on_replay_ended() {
    position_ = std::max(position_, replay_.image()->position());
    stop_sources();
    position_ > replayed_from_ ? look_at_recording_again() : retry();
}

/// The end of the recording is near; it is asked for when the one that was told is reached.
bool PersistentSubscription::Impl::is_caught_up() {
    if (max_position_id_ == kNullValue) {
        if (position_ < max_position_) return false;
        max_position_id_ = archive_.client().get_max_recorded_position(context_.recording_id);
    }
    const auto outcome = take_max_position();
    if (!outcome) return false;
    if (!outcome->ok()) {
        throw PersistentSubscriptionError(
            Reason::generic,
            fmt::format("Get max recorded position request failed: {}", outcome->message),
            static_cast<std::int32_t>(outcome->relevant_id));
    }
    max_position_ = outcome->relevant_id;
    return position_ >= max_position_ - recording_->term_buffer_length / 4;
}

/// nullopt: not answered yet, or to be asked again.
std::optional<Outcome> PersistentSubscription::Impl::take_max_position() {
    auto outcome = archive_.client().take_outcome(max_position_id_);
    if (!outcome) return std::nullopt;
    max_position_id_ = kNullValue;
    using Status = Outcome::Status;
    const bool is_answered =
        outcome->status != Status::timed_out && outcome->status != Status::disconnected;
    return is_answered ? std::move(outcome) : std::nullopt;
}

// The live stream.

/// The recording has ended where everything was delivered, or the start is from live.
int PersistentSubscription::Impl::await_live() {
    const int work = live_.do_work();
    if (auto image = live_.find_image(*recording_, position_))
        return on_live_image(std::move(image));
    return work + look_for_extension();
}

int PersistentSubscription::Impl::on_live_image(std::shared_ptr<Image> image) {
    const std::int64_t joined_at = image->position();
    if (position_ >= 0 && joined_at > position_) {
        // By now the recording may have been extended; the image may also be of a publisher that
        // has died, and had not been recorded to its end.
        if (!is_gap_reported_) {
            report(Error(fmt::format("live stream joined at position {}, but recording {} stopped "
                                     "at {}; extend the recording to close the gap",
                                     joined_at, context_.recording_id, position_),
                         kGenericError, Severity::warn));
        }
        is_gap_reported_ = true;
        stop_sources();
        retry();
        return 1;
    }
    position_ = joined_at;
    live_image_ = std::move(image);
    set_join_difference(0);
    join_live();
    return 1;
}

int PersistentSubscription::Impl::look_for_extension() {
    if (position_ < 0 || planted(Fault::extension_unnoticed)) return 0;
    if (max_position_id_ == kNullValue) {
        if (clock_.nano_time() - next_look_ns_ < 0) return 0;
        next_look_ns_ = clock_.nano_time() + kExtensionCheckNs;
        max_position_id_ = archive_.client().get_max_recorded_position(context_.recording_id);
        return 1;
    }
    const auto outcome = take_max_position();
    if (!outcome || (outcome->ok() && outcome->relevant_id <= position_)) return 0;
    stop_sources();
    look_at_recording_again();
    return 1;
}

// The end.

void PersistentSubscription::Impl::set_state(State state) noexcept {
    state_ = state;
    counters_.set(PersistentCounters::Id::state, static_cast<std::int64_t>(state));
}

void PersistentSubscription::Impl::set_join_difference(std::int64_t difference) noexcept {
    join_difference_ = difference;
    counters_.set(PersistentCounters::Id::join_difference, difference);
}

void PersistentSubscription::Impl::stop_sources() noexcept {
    live_image_.reset();
    live_.stop();
    replay_.stop();
    if (archive_.is_connected()) {
        if (list_id_ != kNullValue) archive_.client().abandon(list_id_);
        if (max_position_id_ != kNullValue) archive_.client().abandon(max_position_id_);
    }
    list_id_ = max_position_id_ = kNullValue;
}

void PersistentSubscription::Impl::fail(PersistentSubscriptionError error) {
    if (state_ == State::failed) return;
    stop_sources();
    set_state(State::failed);
    archive_.begin_close();
    failure_ = std::move(error);
    report(*failure_);
}

void PersistentSubscription::Impl::report(const std::exception& error) const {
    if (context_.listener.on_error) context_.listener.on_error(error);
}

void PersistentSubscription::Impl::begin_close() {
    if (is_closing_) return;
    is_closing_ = true;
    stop_sources();
    archive_.begin_close();
    counters_.close();
}

// The public face.

PersistentSubscription::PersistentSubscription(PersistentSubscriptionContext context,
                                               client::Aeron& aeron, platform::Platform platform)
    : impl_(std::make_unique<Impl>(std::move(context), aeron, platform)) {}
PersistentSubscription::~PersistentSubscription() = default;

int PersistentSubscription::poll(Handler handler, int fragment_limit) {
    return impl_->poll(
        [&](ConstBytes message, const client::Header& header) {
            handler(message, header);
            return client::ControlledAction::continue_;
        },
        fragment_limit);
}
int PersistentSubscription::controlled_poll(ControlledHandler handler, int fragment_limit) {
    return impl_->poll(handler, fragment_limit);
}
PersistentSubscription::State PersistentSubscription::state() const noexcept {
    return impl_->state();
}
const PersistentSubscriptionError* PersistentSubscription::failure() const noexcept {
    return impl_->failure();
}
std::int64_t PersistentSubscription::join_difference() const noexcept {
    return impl_->join_difference();
}
void PersistentSubscription::begin_close() { impl_->begin_close(); }
bool PersistentSubscription::is_closed() const noexcept { return impl_->is_closed(); }

}  // namespace tern::archive
