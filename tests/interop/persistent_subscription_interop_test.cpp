// Persistent subscriptions and replay merges over real sockets: our client on our archive and
// driver, on our archive with upstream's driver, and on upstream's archive and driver.

#include "archive_interop.hpp"
#include "tern/archive/client/replay_merge.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/persistent_reader.hpp"

namespace tern::interop {
namespace {

using archive::ArchiveThreadingMode;
using archive::PersistentSubscription;
using archive::ReplayMerge;
using testing_support::PersistentReader;
using testing_support::StreamCheck;

class LiveAndRecorded : public ArchiveFixture, public ::testing::WithParamInterface<ArchiveSetup> {
  protected:
    void SetUp() override {
        start(GetParam());
        const auto endpoint = free_endpoint(platform_);
        live_channel_ = "aeron:udp?endpoint=" + endpoint;
        published_ = live_channel_ + "|ssc=true|term-length=64k|linger=0";
    }

    [[nodiscard]] archive::ArchiveClientContext archive_context() const {
        archive::ArchiveClientContext context;
        if (setup_.udp_control) {
            context.control_request_channel = control_channel_;
            context.control_response_channel = "aeron:udp?endpoint=localhost:0";
        }
        return context;
    }
    [[nodiscard]] archive::PersistentSubscriptionContext context_of(std::int64_t recording_id) {
        archive::PersistentSubscriptionContext context;
        context.recording_id = recording_id;
        context.start_position = PersistentSubscription::kFromStart;
        context.live_channel = live_channel_;
        context.live_stream_id = kStream;
        context.replay_channel =
            setup_.udp_control ? "aeron:udp?endpoint=localhost:0" : "aeron:ipc";
        context.replay_stream_id = kReplayStream;
        context.archive = archive_context();
        return context;
    }
    template <typename Condition>
    void poll_until(PersistentReader& reader, Condition&& condition, const std::string& what) {
        try {
            await(
                [&] {
                    reader.poll();
                    return condition() || HasFailure();
                },
                what);
        } catch (const TimeoutError& error) {
            FAIL() << error.what() << "; " << reader.describe();
        }
    }
    void poll_until_read(PersistentReader& reader, int count) {
        poll_until(
            reader, [&] { return reader.next() >= count; }, fmt::format("message {}", count));
        EXPECT_EQ(reader.next(), count) << reader.describe();
    }
    void offer_to(PersistentReader& reader, client::ExclusivePublication& publication, int first,
                  int count) {
        for (int i = first; i < first + count; ++i) {
            const auto message = testing_support::stream_message(i);
            poll_until(
                reader, [&] { return publication.offer(message) > 0; }, fmt::format("offer {}", i));
        }
    }

    std::string live_channel_;
    std::string published_;
};

TEST_P(LiveAndRecorded, PersistentSubscriptionReplaysAndGoesLive) {
    // Half a term holds all messages: else the live image may be left behind at once (DSR-3.6).
    auto live = publish_recorded(live_channel_ + "|ssc=true|term-length=4m|linger=0");
    offer(*live.publication, 0, 100);
    PersistentReader reader(context_of(live.id), *aeron_, platform_);
    offer_to(reader, *live.publication, 100, 500);
    poll_until_read(reader, 600);
    poll_until(
        reader, [&] { return reader->is_live(); }, "the live stream");
    offer_to(reader, *live.publication, 600, 100);
    poll_until_read(reader, 700);
    EXPECT_EQ(reader.joined(), 1);
    reader->begin_close();
    poll_until(
        reader, [&] { return reader->is_closed(); }, "the end");
    EXPECT_THAT(reader.errors(), testing::IsEmpty());
}

TEST_P(LiveAndRecorded, PersistentSubscriptionReplaysOverAResponseChannel) {
    auto live = publish_recorded(published_);
    offer(*live.publication, 0, 300);
    auto context = context_of(live.id);
    context.replay_channel =
        setup_.udp_control ? "aeron:udp?control-mode=response|control=" + free_endpoint(platform_)
                           : "aeron:ipc?control-mode=response";
    PersistentReader reader(context, *aeron_, platform_);
    poll_until_read(reader, 300);
    poll_until(
        reader, [&] { return reader->is_live(); }, "the live stream");
    offer_to(reader, *live.publication, 300, 100);
    poll_until_read(reader, 400);
    reader->begin_close();
    poll_until(
        reader, [&] { return reader->is_closed(); }, "the end");
    EXPECT_THAT(reader.errors(), testing::IsEmpty());
}

TEST_P(LiveAndRecorded, PersistentSubscriptionFollowsAPublisherThatRestarts) {
    auto live = publish_recorded(published_);
    const auto id = live.id;
    offer(*live.publication, 0, 50);
    PersistentReader reader(context_of(id), *aeron_, platform_);
    poll_until_read(reader, 50);
    poll_until(
        reader, [&] { return reader->is_live(); }, "the live stream");
    stop_recording(live);
    live.publication.reset();
    poll_until(
        reader, [&] { return reader.left() == 1; }, "live to be left");
    live = extend_live(published_, id);
    offer_to(reader, *live.publication, 50, 200);
    poll_until_read(reader, 250);
    poll_until(
        reader, [&] { return reader->is_live(); }, "the live stream");
}

TEST_P(LiveAndRecorded, PersistentSubscriptionFollowsARecordingThatIsExtended) {
    auto live = publish_recorded(published_);
    const auto id = live.id;
    offer(*live.publication, 0, 50);
    auto context = context_of(id);
    context.live_channel.clear();
    PersistentReader reader(context, *aeron_, platform_);
    poll_until_read(reader, 50);
    stop_recording(live);
    live.publication.reset();
    poll_until(
        reader, [&] { return reader->state() == PersistentSubscription::State::await_live; },
        "the recording's end to be seen");
    live = extend_live(published_, id);
    offer_to(reader, *live.publication, 50, 100);
    poll_until_read(reader, 150);
}

TEST_P(LiveAndRecorded, PersistentSubscriptionFailsAtAnUnknownRecording) {
    PersistentReader reader(context_of(1'000'000), *aeron_, platform_);
    poll_until(
        reader, [&] { return reader->has_failed(); }, "the failure");
    ASSERT_NE(reader->failure(), nullptr);
    EXPECT_EQ(reader->failure()->reason(),
              archive::PersistentSubscriptionError::Reason::recording_not_found);
}

TEST_P(LiveAndRecorded, PersistentSubscriptionFailsAtAPositionThatIsNotRecorded) {
    auto live = publish_recorded(published_);
    offer(*live.publication, 0, 10);
    auto context = context_of(live.id);
    context.start_position = live.publication->position() + 64 * 1024;
    PersistentReader reader(context, *aeron_, platform_);
    poll_until(
        reader, [&] { return reader->has_failed(); }, "the failure");
    ASSERT_NE(reader->failure(), nullptr);
    using Reason = archive::PersistentSubscriptionError::Reason;
    // Before 1.51, Aeron's archive has no error code for an invalid position.
    const bool has_code = setup_.stack != Stack::java || support::aeron_minor_version() >= 51;
    EXPECT_EQ(reader->failure()->reason(),
              has_code ? Reason::invalid_start_position : Reason::generic);
    EXPECT_THAT(reader->failure()->what(), testing::HasSubstr("position"));
}

TEST_P(LiveAndRecorded, ReplayMergeGoesLive) {
    auto live = publish_recorded(published_);
    offer(*live.publication, 0, 200);
    auto subscription = aeron_->add_subscription("aeron:udp?control-mode=manual", kStream);
    StreamCheck check;
    client::ImageFragmentAssembler<> assembler(
        [&](ConstBytes message, const client::Header&) { check(message); });
    ReplayMerge merge(
        *subscription, client_->async(), *aeron_, platform_,
        {.replay_channel = fmt::format("aeron:udp?session-id={}", live.publication->session_id()),
         .replay_destination = "aeron:udp?endpoint=localhost:0",
         .live_destination = live_channel_,
         .recording_id = live.id});
    int offered = 200;
    await(
        [&] {
            merge.poll(assembler, 10);
            if (check.next == offered) offer(*live.publication, offered++, 1);
            return merge.is_merged() || merge.has_failed() || HasFailure();
        },
        "the merge");
    ASSERT_TRUE(merge.is_merged()) << merge.error();
    const auto image = merge.image();
    merge.close();
    const int end = offered + 200;
    await(
        [&] {
            image->poll(assembler, 10);
            const bool is_more = offered < end;
            if (is_more && live.publication->offer(testing_support::stream_message(offered)) > 0) {
                ++offered;
            }
            return check.next == end || HasFailure();
        },
        "the live stream");
    EXPECT_FALSE(image->is_closed());
}

INSTANTIATE_TEST_SUITE_P(
    On, LiveAndRecorded,
    ::testing::Values(ArchiveSetup{Stack::tern, ArchiveThreadingMode::shared, false},
                      ArchiveSetup{Stack::tern, ArchiveThreadingMode::dedicated, true},
                      ArchiveSetup{Stack::tern_archive_on_java_driver, ArchiveThreadingMode::shared,
                                   true},
                      ArchiveSetup{Stack::java, ArchiveThreadingMode::shared, false},
                      ArchiveSetup{Stack::java, ArchiveThreadingMode::shared, true}),
    [](const auto& test) { return name_of(test.param); });

}  // namespace
}  // namespace tern::interop
