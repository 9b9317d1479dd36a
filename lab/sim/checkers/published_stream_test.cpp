#include "lab/sim/checkers/published_stream.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::sim {
namespace {

using testing::HasSubstr;
using testing::Optional;

constexpr std::size_t kLength = 64;

class PublishedStreams : public ::testing::Test {
  protected:
    PublishedStreams() { stream_.begin(0); }
    /// Messages of the present publication; copies, in order.
    std::vector<std::vector<std::byte>> send(int count) {
        std::vector<std::vector<std::byte>> sent;
        for (int i = 0; i < count; ++i) {
            const auto bytes = stream_.next(kLength);
            sent.emplace_back(bytes.begin(), bytes.end());
            stream_.accepted(end_ += kFrame);
        }
        return sent;
    }
    static constexpr std::int64_t kFrame = 96;  // with its header
    std::int64_t end_ = 0;
    PublishedStream stream_{7};
};

TEST_F(PublishedStreams, AreReadInOrderAndOnce) {
    const auto sent = send(3);
    PublishedStreamReader reader(stream_);
    EXPECT_EQ(reader.on_message(sent[0], kFrame), std::nullopt);
    EXPECT_THAT(reader.on_message(sent[0], kFrame), Optional(HasSubstr("was already delivered")));
    EXPECT_THAT(reader.on_message(sent[2], 3 * kFrame), Optional(HasSubstr("arrived too early")));
    EXPECT_THAT(reader.on_message(sent[1], 3 * kFrame),
                Optional(HasSubstr("was not sent at that position")));
    EXPECT_EQ(reader.on_message(sent[1], 2 * kFrame), std::nullopt);
    EXPECT_FALSE(reader.is_complete());
    EXPECT_EQ(reader.on_message(sent[2], 3 * kFrame), std::nullopt);
    EXPECT_TRUE(reader.is_complete());
    auto damaged = sent[0];
    damaged[40] ^= std::byte{1};
    EXPECT_THAT(reader.on_message(damaged, 4 * kFrame), Optional(HasSubstr("damaged")));
}

TEST_F(PublishedStreams, AreContinuedByAnotherPublication) {
    const auto first = send(4);
    end_ = 2 * kFrame;
    stream_.begin(end_);  // two were not recorded
    const auto second = send(3);
    PublishedStreamReader reader(stream_);
    PublishedStreamReader live(stream_);
    for (std::size_t i = 0; i < 2; ++i) {
        const auto end = static_cast<std::int64_t>(i + 1) * kFrame;
        EXPECT_EQ(reader.on_message(first[i], end), std::nullopt);
        EXPECT_EQ(live.on_message(first[i], end), std::nullopt);
    }
    EXPECT_EQ(live.on_message(first[2], 3 * kFrame), std::nullopt);
    EXPECT_FALSE(live.is_on_the_way());
    EXPECT_THAT(live.on_message(second[1], 4 * kFrame), Optional(HasSubstr("does not follow")));
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_EQ(reader.on_message(second[i], static_cast<std::int64_t>(i + 3) * kFrame),
                  std::nullopt);
    }
    EXPECT_TRUE(reader.is_complete());
}

TEST_F(PublishedStreams, MayBeReadFromAnywhere) {
    const auto sent = send(3);
    PublishedStreamReader reader(stream_, PublishedStreamReader::From::anywhere);
    EXPECT_EQ(reader.on_message(sent[1], 2 * kFrame), std::nullopt);
    EXPECT_THAT(reader.on_message(sent[1], 2 * kFrame), Optional(HasSubstr("already delivered")));
    EXPECT_EQ(reader.on_message(sent[2], 3 * kFrame), std::nullopt);
}

}  // namespace
}  // namespace tern::sim
