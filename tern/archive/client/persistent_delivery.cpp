// What a persistent subscription delivers, and how it changes from the replay to the live stream
// and back (ARC-10.4, 10.5).

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/archive/client/persistent_subscription_impl.hpp"
#include "tern/archive/error_codes.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/client/fragment_assembler.hpp"

namespace tern::archive {
namespace {

using client::ControlledAction;
using client::Header;
using client::Image;

/// How long a live stream that is not the recorded one is left alone.
constexpr std::int64_t kOtherStreamPauseNs = kNanosPerSecond;

}  // namespace

int PersistentSubscription::Impl::deliver(ControlledHandler handler, int fragment_limit) {
    if (is_closing_) return 0;
    switch (state_) {
        case State::replay:
            if (!replay_.image()) return 0;
            if (is_verifying_) return verify_continuation();
            return deliver(replay_.image(), handler, fragment_limit);
        case State::attempt_switch:
            return deliver_switching(handler, fragment_limit);
        case State::live: {
            live_.discard_others(*live_image_);
            const bool is_over = live_image_->is_closed() || live_image_->is_end_of_stream();
            const int fragments = deliver(live_image_, handler, fragment_limit);
            if (fragments == 0 && is_over) leave_live();
            return fragments;
        }
        default:
            return 0;
    }
}

/// An image may close in the midst of a poll, and then does not know what was read in it. It is
/// kept until the poll is through: the handler may close the subscription.
int PersistentSubscription::Impl::deliver(std::shared_ptr<Image> image, ControlledHandler handler,
                                          int fragment_limit) {
    const int fragments = image->controlled_poll(
        [&](ConstBytes payload, const Header& header) { return consume(handler, payload, header); },
        fragment_limit);
    position_ = std::max(position_, image->position());
    return fragments;
}

ControlledAction PersistentSubscription::Impl::consume(ControlledHandler& handler,
                                                       ConstBytes payload, const Header& header) {
    using Assembler = client::ImageControlledFragmentAssembler<ControlledHandler>;
    try {
        const ControlledAction action = Assembler::handle(handler, builder_, payload, header);
        if (action != ControlledAction::abort) on_delivered_frame(payload, header);
        return action;
    } catch (...) {
        on_delivered_frame(payload, header);
        throw;
    }
}

void PersistentSubscription::Impl::on_delivered_frame(ConstBytes payload, const Header& header) {
    position_ = header.position();
    if ((header.flags() & wire::data_flags::kEnd) != 0) {
        message_begin_ = kNullValue;
        last_frame_.delivered(payload, header);
        is_last_recorded_ = state_ != State::live;
    } else if ((header.flags() & wire::data_flags::kBegin) != 0) {
        message_begin_ = position_ - logbuffer::align_frame(header.frame_length());
    }
}

/// The first frame of the replay is the one that was delivered last, or the recording was extended
/// from below.
int PersistentSubscription::Impl::verify_continuation() {
    bool is_other = false;
    const int fragments = replay_.image()->controlled_poll(
        [&](ConstBytes payload, const Header& header) {
            is_other = !last_frame_.is(payload, header);
            return ControlledAction::break_;
        },
        1);
    if (is_other) {
        fail(PersistentSubscriptionError(
            PersistentSubscriptionError::Reason::invalid_start_position,
            fmt::format("recording {} does not match the data that was delivered up to position={}",
                        context_.recording_id, position_),
            error_code::kInvalidPosition));
    } else if (fragments > 0) {
        is_verifying_ = false;
        is_last_recorded_ = true;
        replayed_from_ = kNullValue;  // that is progress
    }
    return fragments;
}

// From the replay to the live stream.

/// The same position is enough for the session that is being recorded. A publisher that has died
/// may have been there, too, with other messages behind it: of others, frames have to tell.
bool PersistentSubscription::Impl::is_met() const {
    return position_ == live_image_->position() &&
           live_image_->session_id() == recording_->session_id;
}

int PersistentSubscription::Impl::check_switch() {
    if (is_met() || planted(Fault::switch_without_meeting)) {
        join_live();
    } else if (replay_.image()->is_closed()) {
        on_replay_ended();
    } else if (live_image_->is_closed()) {
        drop_live();
    } else if (live_.has_successor(*live_image_, *recording_)) {
        // Nobody may wait for the replay to get to what was not recorded: also a dead publisher's
        // stream ends only once all have read it.
        position_ = std::max(position_, replay_.image()->position());
        stop_sources();
        retry();
    } else {
        return 0;
    }
    return 1;
}

/// Both have the same frames (ARC-10.5): the live image is brought to where the replay is, without
/// delivering; the replay is delivered up to where the live image waits.
int PersistentSubscription::Impl::deliver_switching(ControlledHandler handler, int fragment_limit) {
    // The live image may be of a publisher that has died: the replay gets to it only if its
    // successor is not held up by us.
    live_.discard_others(*live_image_);
    const auto replay = replay_.image();  // kept, as in deliver()
    DeliveredFrame next_live;             // at which the live image waits
    int fragments = live_image_->controlled_poll(
        [&](ConstBytes payload, const Header& header) {
            if (header.position() <= position_) return ControlledAction::continue_;
            next_live.delivered(payload, header);
            return ControlledAction::abort;
        },
        fragment_limit);
    enum class Meeting : std::uint8_t { none, same, other } meeting = Meeting::none;
    fragments += replay->controlled_poll(
        [&](ConstBytes payload, const Header& header) {
            if (!next_live.is_known() || header.position() < next_live.end()) {
                return consume(handler, payload, header);
            }
            meeting = next_live.is(payload, header) ? Meeting::same : Meeting::other;
            return ControlledAction::abort;
        },
        fragment_limit);
    position_ = std::max(position_, replay->position());
    if (meeting == Meeting::same) {
        join_live();
    } else if (meeting == Meeting::other) {
        on_other_live_stream();
    }
    return fragments;
}

void PersistentSubscription::Impl::join_live() {
    replay_.stop();
    position_refusals_ = 0;
    if (max_position_id_ != kNullValue && archive_.is_connected()) {
        archive_.client().abandon(max_position_id_);
    }
    max_position_id_ = kNullValue;
    if (planted(Fault::switch_forgets_fragments)) builder_.reset();
    is_gap_reported_ = false;
    counters_.increment(PersistentCounters::Id::live_joined);
    set_state(State::live);
    if (context_.listener.on_live_joined) context_.listener.on_live_joined();
}

/// As of a publisher that has died, and whose last messages were not recorded.
void PersistentSubscription::Impl::on_other_live_stream() {
    report(Error(fmt::format("the live stream differs from recording {} after position={}",
                             context_.recording_id, position_),
                 kGenericError, Severity::warn));
    next_live_ns_ = clock_.nano_time() + kOtherStreamPauseNs;
    drop_live();
}

/// The replay goes on without it.
void PersistentSubscription::Impl::drop_live() {
    live_image_.reset();
    live_.stop();
    max_position_ = kNullValue;
    set_join_difference(kNotJoined);
    set_state(State::replay);
}

void PersistentSubscription::Impl::leave_live() {
    // Of a message that is not whole nothing was delivered: it need not be recorded either.
    if (message_begin_ != kNullValue) position_ = message_begin_;
    live_position_ = position_;
    live_image_.reset();
    live_.stop();
    counters_.increment(PersistentCounters::Id::live_left);
    set_join_difference(kNotJoined);
    look_at_recording_again();
    if (context_.listener.on_live_left) context_.listener.on_live_left();
}

}  // namespace tern::archive
