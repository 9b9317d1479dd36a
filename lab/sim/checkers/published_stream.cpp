#include "lab/sim/checkers/published_stream.hpp"

#include <fmt/format.h>

namespace tern::sim {

void PublishedStream::begin(std::int64_t position) {
    Messages messages;
    if (!streams_.empty()) {
        for (const Message& message : streams_.back()) {
            if (message.end > position) break;
            messages.push_back(message);
        }
    }
    streams_.push_back(std::move(messages));
    payload_.emplace(key_, last_publication());
}

ConstBytes PublishedStream::next(std::size_t length) {
    return payload_->make(present().size(), length);
}

std::optional<std::string> PublishedStreamReader::on_message(ConstBytes message,
                                                             std::int64_t position) {
    const auto verified = StreamPayload::verify(message);
    if (!verified)
        return fmt::format("a damaged message before {}: {}", position, verified.error());
    const StreamHeader& header = *verified;
    const auto finding = [&](std::string_view what) {
        return fmt::format(
            "message {} of publication {}, which ends at {}, {}; the previous one was message {} "
            "of publication {}, which ended at {}",
            header.sequence, header.session, position, what, static_cast<std::int64_t>(next_) - 1,
            last_ ? static_cast<std::int64_t>(last_->publication) : -1, this->position());
    };
    if (header.stream_key != stream_->key() || header.session >= stream_->publications()) {
        return finding("belongs to another stream");
    }
    const auto& stream = stream_->up_to(header.session);
    const PublishedStream::Message expected{position, header.session};
    if (header.sequence >= stream.size() || stream[header.sequence] != expected) {
        return finding("was not sent at that position");
    }
    if (!may_begin_anywhere_ && header.sequence < next_) return finding("was already delivered");
    if (!may_begin_anywhere_ && header.sequence > next_) return finding("arrived too early");
    if (!may_begin_anywhere_ && !is_of(stream))
        return finding("does not follow the previous message");
    may_begin_anywhere_ = false;
    next_ = header.sequence + 1;
    last_ = expected;
    return std::nullopt;
}

}  // namespace tern::sim
