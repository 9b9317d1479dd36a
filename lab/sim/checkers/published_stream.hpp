#pragma once
// One stream that several publications continue, one after the other, and what readers get of it.
//
// Each publication begins where the recording of those before has ended. What they had sent behind
// that point is not of the stream any more: readers that have had some of it live have no way on,
// and whatever they get next is wrong.
//
// Positions in bytes. Findings are one line each. No thread safety.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lab/sim/checkers/stream_payload.hpp"

namespace tern::sim {

class PublishedStream {
  public:
    struct Message {
        std::int64_t end;           ///< position behind it
        std::uint32_t publication;  ///< that sent it: 0, 1, ...
        friend bool operator==(const Message&, const Message&) = default;
    };
    using Messages = std::vector<Message>;

    explicit PublishedStream(std::uint64_t key) : key_(key) {}

    /// A publication goes on from here.
    void begin(std::int64_t position);
    /// The next message to offer; the same one until it is accepted.
    [[nodiscard]] ConstBytes next(std::size_t length);
    void accepted(std::int64_t end) { present().push_back({end, last_publication()}); }

    [[nodiscard]] std::uint64_t key() const noexcept { return key_; }
    [[nodiscard]] std::size_t publications() const noexcept { return streams_.size(); }
    /// The stream as it is when this publication has sent its last message.
    [[nodiscard]] const Messages& up_to(std::uint32_t publication) const {
        return streams_[publication];
    }
    /// As it is now.
    [[nodiscard]] const Messages& now() const { return streams_.back(); }

  private:
    [[nodiscard]] Messages& present() { return streams_.back(); }
    [[nodiscard]] std::uint32_t last_publication() const {
        return static_cast<std::uint32_t>(streams_.size() - 1);
    }

    std::uint64_t key_;
    std::vector<Messages> streams_;
    std::optional<StreamPayload> payload_;
};

class PublishedStreamReader {
  public:
    enum class From : std::uint8_t { start, anywhere };
    /// `stream` outlives the reader.
    explicit PublishedStreamReader(const PublishedStream& stream, From from = From::start)
        : stream_(&stream), may_begin_anywhere_(from == From::anywhere) {}

    /// A whole message, and the position behind it.
    [[nodiscard]] std::optional<std::string> on_message(ConstBytes message, std::int64_t position);

    /// The number of the next message.
    [[nodiscard]] std::size_t next() const noexcept { return next_; }
    /// Behind the last message that it has had; -1: none.
    [[nodiscard]] std::int64_t position() const noexcept { return last_ ? last_->end : -1; }
    /// What it has had is of the stream as it is now.
    [[nodiscard]] bool is_on_the_way() const { return is_of(stream_->now()); }
    /// It has had everything, to the last message.
    [[nodiscard]] bool is_complete() const {
        return next_ == stream_->now().size() && is_on_the_way();
    }

  private:
    [[nodiscard]] bool is_of(const PublishedStream::Messages& stream) const {
        return !last_ || (next_ <= stream.size() && stream[next_ - 1] == *last_);
    }

    const PublishedStream* stream_;
    bool may_begin_anywhere_;
    std::size_t next_ = 0;
    std::optional<PublishedStream::Message> last_;
};

}  // namespace tern::sim
