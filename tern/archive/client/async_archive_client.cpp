#include "tern/archive/client/async_archive_client.hpp"

#include "tern/archive/client/async_archive_client_impl.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::archive {

AsyncArchiveClient::Impl::Impl(ArchiveClientContext context, client::Aeron& aeron,
                               platform::Platform platform)
    : context_(std::move(context)),
      aeron_(aeron),
      clock_(platform.clock),
      system_(platform.system) {
    context_.validate();
    deadline_ns_ = clock_.nano_time() + context_.message_timeout_ns;
    begin_connect();
}

AsyncArchiveClient::Impl::~Impl() {
    if (state_ != State::closed) {
        const bool is_skipped = planted(Fault::skip_archive_client_close) ||
                                planted(Fault::skip_snapshot_archive_client_close);
        if (may_send_close_session() && !is_skipped) (void)offer_close_session();
        release();
    }
}

int AsyncArchiveClient::Impl::do_work() {
    if (is_working_)
        throw Error("archive client: do_work() must not be called from the client's callbacks");
    struct Working {
        bool& flag;
        explicit Working(bool& is_working) : flag(is_working) { flag = true; }
        ~Working() { flag = false; }
    };
    int work = 0;
    {
        const Working working(is_working_);
        work = aeron_.is_closed() ? on_aeron_closed() : do_state();
    }
    if (is_close_wanted_) begin_close();
    if (is_closing_ && state_ != State::closed && is_left_alone()) release();
    return work;
}

int AsyncArchiveClient::Impl::do_state() {
    switch (state_) {
        case State::connected:
            return do_connected_work();
        case State::disconnected:
        case State::connect_failed:
        case State::closed:
            return 0;
        case State::finish_requests:
            return finish_requests();
        case State::send_close_session:
            return send_close_session();
        case State::await_session_closed:
            return await_session_closed();
        default: {
            const int work = do_connect_step();
            if (is_closing_ && state_ == State::connect_failed) release();
            return work;
        }
    }
}

/// Nothing can be asked or told any more.
int AsyncArchiveClient::Impl::on_aeron_closed() {
    if (state_ == State::disconnected || state_ == State::connect_failed ||
        state_ == State::closed) {
        return 0;
    }
    const std::string why = "archive client: the Aeron client is closed";
    if (is_closing_) {
        release();
    } else if (state_ == State::connected) {
        disconnect(why);
    } else {
        fail({Outcome::Status::disconnected, 0, why});
    }
    return 1;
}

int AsyncArchiveClient::Impl::do_connected_work() {
    int work = send_requests();
    work += poll_responses();
    work += response_replays_.do_work();
    work += requests_.expire(clock_.nano_time(), context_.message_timeout_ns);
    if (state_ == State::connected && !subscription_->is_connected()) {
        disconnect(
            fmt::format("response channel from archive is not connected, channel={}, streamId={}",
                        response_channel_, context_.control_response_stream_id));
    }
    return work;
}

int AsyncArchiveClient::Impl::send_requests() {
    int sent = 0;
    while (PendingRequest* request = requests_.next_to_send()) {
        const SendResult result = classify(publication_->offer(ConstBytes(request->message)));
        if (result == SendResult::again) break;
        if (result == SendResult::lost) {
            disconnect("connection to the archive is no longer available");
            break;
        }
        request->is_sent = true;
        request->message = {};
        ++sent;
    }
    return sent;
}

void AsyncArchiveClient::Impl::fail(Outcome failure) {
    failure_ = std::move(failure);
    set_state(State::connect_failed);
}

void AsyncArchiveClient::Impl::disconnect(const std::string& why) {
    failure_ = {Outcome::Status::disconnected, 0, why};
    set_state(State::disconnected);
    requests_.disconnect(why);
}

// The public face.

AsyncArchiveClient::AsyncArchiveClient(ArchiveClientContext context, client::Aeron& aeron,
                                       platform::Platform platform)
    : impl_(std::make_unique<Impl>(std::move(context), aeron, platform)) {}
AsyncArchiveClient::~AsyncArchiveClient() = default;

int AsyncArchiveClient::do_work() { return impl_->do_work(); }
bool AsyncArchiveClient::is_working() const noexcept { return impl_->is_working(); }
AsyncArchiveClient::State AsyncArchiveClient::state() const noexcept { return impl_->state(); }
bool AsyncArchiveClient::is_failed() const noexcept {
    return state() == State::disconnected || state() == State::connect_failed;
}
const Outcome& AsyncArchiveClient::failure() const noexcept { return impl_->failure(); }
const std::string& AsyncArchiveClient::error() const noexcept { return failure().message; }
std::int32_t AsyncArchiveClient::error_code() const noexcept {
    return static_cast<std::int32_t>(failure().relevant_id);
}
std::int64_t AsyncArchiveClient::control_session_id() const noexcept {
    return impl_->control_session_id();
}
std::int64_t AsyncArchiveClient::archive_id() const noexcept { return impl_->archive_id(); }
void AsyncArchiveClient::begin_close() { impl_->begin_close(); }

std::optional<Outcome> AsyncArchiveClient::take_outcome(std::int64_t correlation_id) {
    return impl_->requests().take(correlation_id);
}

std::optional<ErrorResponse> AsyncArchiveClient::take_error() { return impl_->take_error(); }

const std::optional<ErrorResponse>& AsyncArchiveClient::damaged_replay() const noexcept {
    return impl_->damaged_replay();
}

void AsyncArchiveClient::abandon(std::int64_t correlation_id) {
    impl_->requests().abandon(correlation_id);
}
void AsyncArchiveClient::abandon_replay(std::int64_t correlation_id) {
    impl_->abandon_replay(correlation_id);
}

}  // namespace tern::archive
