// How an AsyncArchiveClient ends its session (ARC-2.11 of chapter 41).

#include <algorithm>

#include "tern/archive/client/async_archive_client_impl.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/memory/owner.hpp"

namespace tern::archive {

void AsyncArchiveClient::Impl::begin_close() {
    is_close_wanted_ = is_working_;  // a callback's wish is served once its message is through
    if (is_close_wanted_ || state_ == State::closed || is_closing_) return;
    is_closing_ = true;
    // Nobody will know that they have begun, and the archive would complain of those that nobody
    // takes.
    for (const std::int64_t replay : requests_.replays()) abandon_replay(replay);
    requests_.disconnect_wanted("the archive client is closing");
    if (state_ == State::connected && requests_.has_unanswered()) {
        set_state(State::finish_requests);
    } else {
        close_session();
    }
}

/// Who would answer has gone without a word.
bool AsyncArchiveClient::Impl::is_left_alone() const {
    const bool is_session_being_made =
        state_ == State::await_subscription_connected || state_ == State::await_connect_response;
    return (is_session_being_made && !publication_->is_connected()) || is_driver_gone();
}

/// The Aeron client believes in it for as long as a stalled one may be silent; but of one that was
/// killed the process can be seen to be gone.
bool AsyncArchiveClient::Impl::is_driver_gone() const {
    if (aeron_.is_closed()) return false;  // which is taken up by itself
    const auto& cnc = aeron_.cnc_file();
    return clock_.epoch_ms() - cnc.driver_heartbeat_ms() > memory::kUnseenOwnerTimeoutMs &&
           cnc.pid() > 0 && cnc.pid() != system_.process_id() && !system_.process_alive(cnc.pid());
}

/// Each has its own deadline.
int AsyncArchiveClient::Impl::finish_requests() {
    int work = send_requests();
    if (state_ == State::finish_requests) work += poll_responses();
    if (state_ == State::finish_requests) work += response_replays_.do_work();
    work += requests_.expire(clock_.nano_time(), context_.message_timeout_ns);
    const bool is_lost = state_ != State::finish_requests || !subscription_->is_connected();
    if (is_lost || !requests_.has_unanswered()) close_session();
    return work;
}

void AsyncArchiveClient::Impl::close_session() {
    requests_.disconnect("the archive client is closing");
    deadline_ns_ = clock_.nano_time() + context_.message_timeout_ns;
    if (may_send_close_session()) {
        set_state(State::send_close_session);
        (void)send_close_session();
    } else if (!may_have_unknown_session()) {
        release();
    }
}

/// The archive may have made a session that its answer will tell of: it is awaited, and closed.
bool AsyncArchiveClient::Impl::may_have_unknown_session() const noexcept {
    if (planted(Fault::abandon_session_being_made)) return false;
    return (state_ == State::await_subscription_connected ||
            state_ == State::await_connect_response) &&
           publication_->is_connected();
}

bool AsyncArchiveClient::Impl::may_send_close_session() const noexcept {
    return control_session_id_ != kNullValue && publication_ && publication_->is_connected() &&
           state_ != State::await_session_closed;
}

SendResult AsyncArchiveClient::Impl::offer_close_session() {
    return send(message::CloseSessionRequest{.control_session_id = control_session_id_});
}

int AsyncArchiveClient::Impl::send_close_session() {
    const SendResult sent = offer_close_session();
    if (sent == SendResult::accepted) {
        deadline_ns_ = clock_.nano_time() + context_.message_timeout_ns;
        set_state(State::await_session_closed);
        return 1;
    }
    if (sent == SendResult::again && clock_.nano_time() - deadline_ns_ < 0) return 0;
    report(TimeoutError("archive client: timed out sending CloseSession to the archive"));
    release();
    return 1;
}

/// The archive takes its response image away (ARC-2.11 no. 4).
int AsyncArchiveClient::Impl::await_session_closed() {
    // Nothing is read any more; polling lets the image drain, so that its end is seen, which comes
    // before the driver takes the image away.
    (void)subscription_->poll([](ConstBytes, const client::Header&) {}, kFragmentLimit);
    const bool has_ended = std::ranges::all_of(subscription_->images(), [](const auto& image) {
        return image->is_closed() || image->is_end_of_stream() || image->is_publication_revoked();
    });
    if (!has_ended && clock_.nano_time() - deadline_ns_ < 0) return 0;
    if (planted(Fault::request_after_close_session)) {
        (void)send(message::ArchiveIdRequest{.control_session_id = control_session_id_,
                                             .correlation_id = correlation_id_});
    }
    release();
    return 1;
}

void AsyncArchiveClient::Impl::release() noexcept {
    requests_.disconnect("the archive client is closed");
    if (session_id_request_ != kNullValue) aeron_.abandon(session_id_request_);
    if (publication_id_ != kNullValue) aeron_.abandon(publication_id_);
    response_replays_.close();
    publication_.reset();
    if (subscription_id_ != kNullValue) aeron_.abandon(subscription_id_);
    subscription_.reset();
    set_state(State::closed);
}

}  // namespace tern::archive
