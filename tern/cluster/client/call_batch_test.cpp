#include "tern/cluster/client/call_batch.hpp"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "tern/cluster/client/extended_call.hpp"

namespace tern::cluster {
namespace {

class CallBatches : public ::testing::Test {
  protected:
    using Kind = CallEnvelope::Kind;
    using Texts = std::vector<std::string>;

    static std::string encode(const CallEnvelope& envelope, std::string_view command,
                              const CallAttributes& attributes = {}) {
        std::string message(CallEnvelope::kLength, '\0');
        ExtendedCall::append(message, attributes);
        message += command;
        const Bytes bytes = std::as_writable_bytes(std::span(message));
        envelope.write(bytes);
        if (!attributes.stamp) return message;
        ExtendedCall::mark_stamped(bytes);
        return message + std::string(8, static_cast<char>(attributes.stamp->elapsed_ms));
    }
    static std::string command(std::uint32_t number, std::string_view text) {
        return encode({.sequence = number, .kind = Kind::command, .unanswered = number - 1}, text);
    }
    static Texts unpack(ConstBytes batch) {
        Texts messages;
        CallBatchReader reader(batch);
        for (ConstBytes message = reader.next(); !message.empty(); message = reader.next())
            messages.emplace_back(as_text(message));
        EXPECT_EQ(messages.size(), reader.count());
        return messages;
    }
    bool add(const std::string& message) { return batch_.add(as_bytes(message)); }

    CallBatch batch_;
};

TEST_F(CallBatches, HaveTheDocumentedBytes) {
    ASSERT_TRUE(add(command(1, "ab")) && add(command(2, std::string(31, 'c'))));
    EXPECT_EQ(as_text(batch_.bytes()),
              encode({.sequence = 1, .version = 2, .kind = Kind::command}, "") +
                  std::string("\2\0ab", 4) + std::string(28, '\0') + std::string("\37\0", 2) +
                  std::string(31, 'c'));
}

/// Each message usually follows the previous one, and sometimes differs from that in one field.
TEST_F(CallBatches, ReturnExactlyWhatTheyHaveAccepted) {
    std::mt19937 random(71);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
    const auto draw = [&](std::uint32_t end) { return static_cast<std::uint32_t>(random() % end); };
    const auto slip = [&] { return draw(60) == 0 ? 1U : 0U; };
    std::size_t longest = 0;
    for (int round = 0; round < 2000; ++round) {
        const Kind kind = std::array{Kind::command, Kind::applied, Kind::cancel}.at(draw(3));
        const std::string key(kind == Kind::cancel ? draw(3) * 100 : 0, 'k');
        const bool is_stamped = !key.empty() && draw(2) == 0;
        const std::uint32_t lengths = 1U << draw(12);
        Texts accepted;
        batch_.clear();
        for (std::uint32_t index = 0;; ++index) {
            CallAttributes attributes{.key = key, .key_index = key.empty() ? 0 : index + slip()};
            if (kind == Kind::cancel) attributes.principal = slip() == 0 ? "ada" : "bob";
            if (is_stamped) attributes.stamp = ClusterStamp{1, 5 + slip()};
            const std::string message =
                encode({.sequence = 9 + index + slip(),
                        .kind = kind,
                        .client = slip(),
                        .unanswered = (kind == Kind::applied ? 7 : index) + slip()},
                       std::string(draw(lengths), static_cast<char>(index)), attributes);
            if (!add(message)) break;
            accepted.push_back(message);
        }
        ASSERT_EQ(unpack(batch_.bytes()), accepted) << round;
        longest = std::max(longest, accepted.size());
    }
    EXPECT_EQ(longest, 37U);
}

TEST_F(CallBatches, HoldNothingThatNeedsItsOwnDecision) {
    const CallEnvelope cancel{.sequence = 1, .kind = Kind::cancel};
    EXPECT_FALSE(add(encode(cancel, "")));
    for (std::string message :
         {encode({.kind = Kind::probe}, ""), std::string(40, 'p'),
          encode(cancel, "reports", {.operation = CallOperation::acknowledge}),
          encode(cancel, "command", {.consumer = "reports"})}) {
        EXPECT_FALSE(add(message));
        CallEnvelope::set_version(std::as_writable_bytes(std::span(message)), 2);
        for (int zeros = 0; zeros < 64; ++zeros, message += '\0')
            EXPECT_EQ(unpack(as_bytes(message)), Texts{});
    }
}

TEST_F(CallBatches, CanBeCutOnlyAfterAMessage) {
    const Texts messages{command(1, ""), command(2, std::string(50, 'b')), command(3, "c")};
    for (const std::string& message : messages) ASSERT_TRUE(add(message));
    for (std::size_t length = 0; length < batch_.bytes().size(); ++length) {
        const int count = length == 64 ? 1 : length == 116 ? 2 : 0;
        EXPECT_EQ(unpack(batch_.bytes().first(length)),
                  Texts(messages.begin(), messages.begin() + count));
    }
}

}  // namespace
}  // namespace tern::cluster
