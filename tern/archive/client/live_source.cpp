#include "tern/archive/client/live_source.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tern::archive {
namespace {

void discard(client::Image& image, std::int64_t limit = INT64_MAX) {
    constexpr int kFragments = 100;
    image.bounded_poll([](ConstBytes, const client::Header&) {}, limit, kFragments);
}

/// Positions of others are not those of the recording.
bool is_of(const client::Image& image, const RecordingDescriptor& recording) {
    return image.initial_term_id() == recording.initial_term_id &&
           image.term_buffer_length() == recording.term_buffer_length;
}

}  // namespace

void LiveSource::begin() {
    stop();
    is_begun_ = true;
    is_absence_reported_ = false;
    next_attempt_ns_ = clock_.nano_time();
}

int LiveSource::do_work() {
    if (!is_begun_ || subscription_.get() != nullptr) return 0;
    if (subscription_.is_idle()) return add();
    try {
        if (subscription_.poll() == nullptr) return 0;
    } catch (const client::RegistrationException& refused) {
        if (refused.severity() != Severity::warn) throw;
        report(refused);
        next_attempt_ns_ = clock_.nano_time() + pause_.next(clock_.nano_time());
        return 1;
    }
    image_deadline_ns_ = clock_.nano_time() + context_.archive.message_timeout_ns;
    return 1;
}

int LiveSource::add() {
    if (clock_.nano_time() - next_attempt_ns_ < 0) return 0;
    subscription_.begin(
        aeron_, aeron_.async_add_subscription(context_.live_channel, context_.live_stream_id));
    return 1;
}

std::shared_ptr<client::Image> LiveSource::find_image(const RecordingDescriptor& recording,
                                                      std::int64_t from) {
    if (subscription_.get() == nullptr) return nullptr;
    std::shared_ptr<client::Image> best;
    int best_rank = 0;
    subscription_.get()->for_each_image([&](const std::shared_ptr<client::Image>& image) {
        // Of another publisher it is another stream, if it begins where the recording already was.
        const bool continues =
            image->join_position() >= from || image->session_id() == recording.session_id;
        if (!is_of(*image, recording) || !continues) return discard(*image);
        const std::int64_t position = image->position();
        if (position < from) return discard(*image, from);
        const int rank =
            1 + (position == from ? 2 : 0) + (image->session_id() == recording.session_id ? 1 : 0);
        if (rank > best_rank) best = image;
        best_rank = std::max(rank, best_rank);
    });
    if (!best) on_no_image();
    return best;
}

bool LiveSource::has_successor(const client::Image& followed,
                               const RecordingDescriptor& recording) const {
    if (subscription_.get() == nullptr) return false;
    bool is_any = false;
    subscription_.get()->for_each_image([&](const std::shared_ptr<client::Image>& image) {
        is_any = is_any || (image.get() != &followed && is_of(*image, recording));
    });
    return is_any;
}

void LiveSource::discard_others(const client::Image& followed) {
    if (subscription_.get() == nullptr || subscription_.get()->image_count() < 2) return;
    subscription_.get()->for_each_image([&](const std::shared_ptr<client::Image>& image) {
        if (image.get() != &followed) discard(*image);
    });
}

void LiveSource::on_no_image() {
    if (is_absence_reported_ || clock_.nano_time() - image_deadline_ns_ < 0) return;
    is_absence_reported_ = true;
    report(Error(
        fmt::format("No image became available on the live stream in {}. Check that its publisher "
                    "is running, that both ends use the same channel and stream id, and that the "
                    "network lets UDP through.",
                    format_duration_ns(context_.archive.message_timeout_ns)),
        kGenericError, Severity::warn));
}

void LiveSource::report(const Error& error) const {
    if (context_.listener.on_error) context_.listener.on_error(error);
}

void LiveSource::stop() noexcept {
    is_begun_ = false;
    subscription_.close();
}

}  // namespace tern::archive
