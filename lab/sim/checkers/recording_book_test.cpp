#include "lab/sim/checkers/recording_book.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::sim {
namespace {

using ::testing::HasSubstr;
using ::testing::Optional;

constexpr std::int32_t kRecordedSession = 7;

archive::RecordingDescriptor recording_of(std::int32_t stream_id, std::int64_t stop) {
    archive::RecordingDescriptor descriptor;
    descriptor.recording_id = stream_id;
    descriptor.stream_id = stream_id;
    descriptor.session_id = kRecordedSession;
    descriptor.start_position = 0;
    descriptor.stop_position = stop;
    return descriptor;
}

class RecordingBookTest : public ::testing::Test {
  protected:
    void publish(std::int32_t stream_id) {
        const auto writer = std::make_shared<StreamWriter>(1, 2);
        writer->accepted(1'024);
        book_.add_stream(stream_id, kRecordedSession, writer);
    }
    RecordingBook book_;
};

TEST_F(RecordingBookTest, FindsAnotherStopThanBeforeAndAStreamOfNobody) {
    publish(1);
    EXPECT_EQ(book_.seen(recording_of(1, 512)), std::nullopt);
    EXPECT_THAT(book_.seen(recording_of(1, 768)),
                Optional(HasSubstr("stop position 768, but previously had")));
    EXPECT_THAT(book_.seen(recording_of(2, 0)), Optional(HasSubstr("was never published")));
}

TEST_F(RecordingBookTest, RecordingsFromBeforeALossyCrashProveNothingWheneverTheyAreSeen) {
    publish(1);
    publish(2);
    EXPECT_EQ(book_.seen(recording_of(1, 512)), std::nullopt);
    const int epoch = book_.epoch();
    book_.host_crashed(0, 1);
    EXPECT_NE(book_.epoch(), epoch);
    publish(3);
    for (const std::int32_t id : {1, 2, 3}) {
        EXPECT_EQ(book_.seen(recording_of(id, 512)), std::nullopt);
        EXPECT_EQ(book_.find(id)->is_doubtful, id != 3) << id;
    }
    book_.host_crashed(1, 1);
    EXPECT_FALSE(book_.find(3)->is_doubtful) << "all was synced";
}

/// Its bytes may be lost, but not what the catalog had been told of it.
TEST_F(RecordingBookTest, TheCatalogOfALossyCrashIsRightWhereItWasSynced) {
    publish(1);
    EXPECT_EQ(book_.seen(recording_of(1, 512)), std::nullopt);
    book_.host_crashed(0, 1);
    EXPECT_THAT(book_.seen(recording_of(1, 256)),
                Optional(HasSubstr("stop position 256, but previously had")));
    book_.host_crashed(0, 0);
    EXPECT_EQ(book_.seen(recording_of(1, 256)), std::nullopt);
}

TEST_F(RecordingBookTest, APublisherMayLeaveAfterItWasAnnounced) {
    book_.announce(1);
    EXPECT_EQ(book_.seen(recording_of(1, 512)), std::nullopt);
    EXPECT_EQ(book_.find(1), nullptr);
    EXPECT_TRUE(book_.is_of_announced(1));
    EXPECT_FALSE(book_.is_of_announced(2));
}

TEST_F(RecordingBookTest, ARecordingThatGotNoCounterMayBeGone) {
    publish(1);
    publish(2);
    for (const std::int32_t id : {1, 2}) {
        EXPECT_EQ(book_.seen(recording_of(id, 512)), std::nullopt);
    }
    book_.forget_undone("no answer within 10 s to add counter 'rec-pos: 2 7 2 aeron:ipc'");
    book_.forget_undone("no answer within 10 s to add subscription");
    EXPECT_FALSE(book_.find(1)->may_be_gone);
    EXPECT_TRUE(book_.find(2)->may_be_gone);
}

}  // namespace
}  // namespace tern::sim
