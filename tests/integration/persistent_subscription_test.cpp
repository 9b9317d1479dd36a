// Persistent subscriptions, on the production driver and archive in a simulated host (ARC-10):
// every message of the stream once, in order, whatever becomes of publisher, recording, archive and
// live stream.

#include "tern/archive/client/persistent_subscription.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/archive/error_codes.hpp"
#include "tern/memory/counter_types.hpp"
#include "tests/support/archive_world.hpp"
#include "tests/support/persistent_reader.hpp"

namespace tern::testing_support {
namespace {

using archive::PersistentSubscription;
using archive::PersistentSubscriptionContext;
using Reason = archive::PersistentSubscriptionError::Reason;
using State = PersistentSubscription::State;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr const char* kLiveChannel = "aeron:udp?endpoint=127.0.0.1:24000";

class PersistentSubscriptions : public ArchiveWorld {
  protected:
    void SetUp() override { publisher_ = &start_all(); }

    [[nodiscard]] PersistentSubscriptionContext context_of(std::int64_t recording_id) {
        PersistentSubscriptionContext context;
        context.recording_id = recording_id;
        context.start_position = PersistentSubscription::kFromStart;
        context.live_channel = kLiveChannel;
        context.live_stream_id = kStream;
        context.replay_channel = "aeron:ipc";
        context.replay_stream_id = kReplayStream;
        context.archive = client_context("persistent");
        return context;
    }

    /// In a process of its own.
    std::unique_ptr<PersistentReader> read(const PersistentSubscriptionContext& context,
                                           int first = 0) {
        auto& reader = add_client();
        current_ = publisher_;
        return std::make_unique<PersistentReader>(context, *reader.aeron,
                                                  reader.process->platform(), first);
    }

    template <typename Condition>
    void poll_until(PersistentReader& reader, Condition&& condition, const std::string& what,
                    std::int64_t patience_ns = 60 * kNanosPerSecond) {
        try {
            await(
                [&] {
                    reader.poll();
                    return condition() || HasFailure();
                },
                what, patience_ns);
        } catch (const TimeoutError& error) {
            FAIL() << error.what() << "; " << reader.describe();
        }
    }
    void poll_until_read(PersistentReader& reader, int count) {
        poll_until(
            reader, [&] { return reader.next() >= count; }, fmt::format("message {}", count));
        EXPECT_EQ(reader.next(), count) << reader.describe();
    }
    void poll_until_live(PersistentReader& reader) {
        poll_until(
            reader, [&] { return reader->is_live(); }, "the live stream");
    }
    void poll_until_failed(PersistentReader& reader) {
        poll_until(
            reader, [&] { return reader->has_failed(); }, "the failure");
    }
    /// Polls the reader between messages.
    void offer_to(PersistentReader& reader, client::ExclusivePublication& publication, int first,
                  int count) {
        for (int i = first; i < first + count; ++i) {
            const auto message = stream_message(i);
            poll_until(
                reader, [&] { return publication.offer(message) > 0; }, fmt::format("offer {}", i));
        }
    }
    void close(PersistentReader& reader) {
        reader->begin_close();
        poll_until(
            reader, [&] { return reader->is_closed(); }, "the end");
    }
    std::int64_t replays() { return counter(memory::counter_type::kArchiveReplaySessions); }

    Client* publisher_ = nullptr;
};

TEST_F(PersistentSubscriptions, ReplayFromTheStartAndGoLiveWithoutGapOrRepetition) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 100);
    auto reader = read(context_of(live.id));
    offer_to(*reader, *live.publication, 100, 300);
    poll_until_read(*reader, 400);
    poll_until_live(*reader);
    EXPECT_EQ(reader->joined(), 1);
    EXPECT_GE((*reader)->join_difference(), INT64_MIN + 1);
    EXPECT_EQ(counter(memory::counter_type::kPersistentSubscriptionState), 16);
    EXPECT_EQ(counter(memory::counter_type::kPersistentSubscriptionLiveJoined), 1);
    EXPECT_EQ(counter(memory::counter_type::kPersistentSubscriptionLiveLeft), 0);
    offer_to(*reader, *live.publication, 400, 50);
    poll_until_read(*reader, 450);
    await([&] { return replays() == 0; }, "the replay's end at the archive");
    close(*reader);
    EXPECT_EQ(archive_->event_log().abnormal_session_ends(), 0);
    EXPECT_THAT(archive_errors(), IsEmpty());
    await([&] { return counter(memory::counter_type::kPersistentSubscriptionState) == -1; },
          "its counters to go");
}

TEST_F(PersistentSubscriptions, StartFromLiveWithoutWhatWasBefore) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 50);
    auto context = context_of(live.id);
    context.start_position = PersistentSubscription::kFromLive;
    auto reader = read(context, 50);
    poll_until_live(*reader);
    EXPECT_EQ((*reader)->join_difference(), 0);
    offer_to(*reader, *live.publication, 50, 50);
    poll_until_read(*reader, 100);
}

TEST_F(PersistentSubscriptions, StartAtAnyPosition) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 30);
    auto context = context_of(live.id);
    context.start_position = live.publication->position();
    offer(*live.publication, 30, 30);
    auto reader = read(context, 30);
    poll_until_read(*reader, 60);
    poll_until_live(*reader);
}

TEST_F(PersistentSubscriptions, GiveTheReplayAPortOfItsOwn) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 100);
    auto context = context_of(live.id);
    context.replay_channel = "aeron:udp?endpoint=127.0.0.1:0";
    context.archive.control_request_channel = context_.control_channel;
    context.archive.control_response_channel = "aeron:udp?endpoint=127.0.0.1:0";
    auto reader = read(context);
    poll_until_read(*reader, 100);
    poll_until_live(*reader);
    offer_to(*reader, *live.publication, 100, 100);
    poll_until_read(*reader, 200);
}

TEST_F(PersistentSubscriptions, HaveTheReplayOverAResponseChannel) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 100);
    for (const bool is_ipc : {false, true}) {
        auto context = context_of(live.id);
        context.replay_channel = "aeron:ipc?control-mode=response";
        if (!is_ipc) {
            context.replay_channel = "aeron:udp?control-mode=response|control=127.0.0.1:24001";
            context.archive.control_request_channel = context_.control_channel;
            context.archive.control_response_channel = "aeron:udp?endpoint=127.0.0.1:0";
        }
        auto reader = read(context);
        poll_until_read(*reader, 100);
        poll_until_live(*reader);
        await([&] { return replays() == 0; }, "the replay's end at the archive");
        close(*reader);
    }
    EXPECT_EQ(archive_->event_log().abnormal_session_ends(), 0);
    EXPECT_THAT(archive_errors(), IsEmpty());
}

/// At every fragment of a message the change-over has to come out right.
TEST_F(PersistentSubscriptions, ChangeOverInTheMidstOfAMessage) {
    auto live = publish_recorded(kPublished);
    int offered = 20;
    offer(*live.publication, 0, offered);
    for (int round = 0; round < 12; ++round) {
        auto reader = read(context_of(live.id));
        int aborted = -1;
        while (!(*reader)->is_live() && !HasFailure()) {
            step();
            if (reader->next() + 3 > offered &&
                live.publication->offer(stream_message(offered)) > 0) {
                ++offered;
            }
            // Few fragments at a time; every third message is asked for twice.
            (*reader)->controlled_poll(
                [&](ConstBytes message, const client::Header&) {
                    if (reader->next() % 3 == 0 && aborted != reader->next()) {
                        aborted = reader->next();
                        return client::ControlledAction::abort;
                    }
                    reader->check()(message);
                    return client::ControlledAction::continue_;
                },
                1 + round % 3);
        }
        poll_until_read(*reader, offered);
        close(*reader);
    }
}

TEST_F(PersistentSubscriptions, LetTheHandlersErrorsOutAndGoOn) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 40);
    auto reader = read(context_of(live.id));
    int thrown = 0;
    while (reader->next() < 40 && !HasFailure()) {
        step();
        try {
            (*reader)->poll(
                [&](ConstBytes message, const client::Header&) {
                    reader->check()(message);
                    if (reader->next() % 4 == 0) throw Error("the handler's own");
                },
                10);
        } catch (const Error& error) {
            EXPECT_STREQ(error.what(), "the handler's own");
            ++thrown;
        }
    }
    EXPECT_EQ(thrown, 10);
    EXPECT_FALSE((*reader)->has_failed());
}

TEST_F(PersistentSubscriptions, FollowAPublisherThatRestarts) {
    auto live = publish_recorded(kPublished);
    const auto id = live.id;
    offer(*live.publication, 0, 50);
    auto reader = read(context_of(id));
    poll_until_live(*reader);
    poll_until_read(*reader, 50);
    for (int round = 0; round < 3; ++round) {
        stop_recording(live);
        live.publication.reset();
        poll_until(
            *reader, [&] { return reader->left() == round + 1; }, "live to be left");
        live = extend_live(kPublished, id);
        offer_to(*reader, *live.publication, 50 + 40 * round, 40);
        poll_until_read(*reader, 90 + 40 * round);
        poll_until_live(*reader);
    }
    EXPECT_THAT(reader->errors(), IsEmpty());
}

/// It is not of the recording, and is not held up by who waits for the one that is.
TEST_F(PersistentSubscriptions, LetAnotherPublisherGoOnWhereTheyWait) {
    const std::string published = "aeron:ipc?term-length=64k";
    auto live = publish_recorded(published);
    const auto id = live.id;
    offer(*live.publication, 0, 50);
    auto context = context_of(id);
    context.live_channel = "aeron:ipc";
    auto reader = read(context);
    poll_until_live(*reader);
    poll_until_read(*reader, 50);
    stop_recording(live);
    live.publication.reset();
    poll_until(
        *reader, [&] { return reader->left() == 1; }, "live to be left");
    const auto other = publish_recorded(published);
    ASSERT_NE(other.id, id);
    offer_to(*reader, *other.publication, 0, 200);
    EXPECT_EQ((*reader)->state(), State::await_live);
    live = extend_live(published, id);
    offer_to(*reader, *live.publication, 50, 50);
    poll_until_read(*reader, 100);
}

/// Nor is one that begins where the recording began, as those with a fixed initial term do.
TEST_F(PersistentSubscriptions, LetAPublisherGoOnThatBeginsAnew) {
    auto uri = wire::ChannelUri::parse("aeron:ipc");
    uri.put_initial_position(0, 7, kTermLength);
    auto live = publish_recorded(uri.to_string());
    offer(*live.publication, 0, 50);
    auto context = context_of(live.id);
    context.live_channel = "aeron:ipc";
    auto reader = read(context);
    poll_until_live(*reader);
    poll_until_read(*reader, 50);
    stop_recording(live);
    live.publication.reset();
    poll_until(
        *reader, [&] { return reader->left() == 1; }, "live to be left");
    const auto other = aeron().add_exclusive_publication(uri.to_string(), kStream);
    offer_to(*reader, *other, 0, 200);
    EXPECT_EQ(reader->next(), 50);
}

/// Who joins a stream begins where its slowest reader is.
TEST_F(PersistentSubscriptions, JoinBehindTheEndOfARecordingWhosePublisherGoesOn) {
    auto live = publish_recorded("aeron:ipc?term-length=64k");
    auto slow = add_client().aeron->add_subscription("aeron:ipc", kStream);
    current_ = publisher_;
    await([&] { return slow->is_connected(); }, "the slow reader");
    offer(*live.publication, 0, 10);
    stop_recording(live);
    auto context = context_of(live.id);
    context.start_position = live.publication->position();
    context.live_channel = "aeron:ipc";
    auto reader = read(context, 10);
    poll_until_live(*reader);
    slow.reset();
    offer_to(*reader, *live.publication, 10, 100);
    poll_until_read(*reader, 110);
    EXPECT_THAT(reader->errors(), IsEmpty());
}

TEST_F(PersistentSubscriptions, AreClosedByTheirHandlers) {
    auto live = publish_recorded(kPublished);
    int offered = 50;
    offer(*live.publication, 0, offered);
    // False where it went live without a message in that state.
    const auto close_in = [&](State wanted) {
        auto reader = read(context_of(live.id));
        bool was_there = false;
        await(
            [&] {
                const bool is_near = reader->next() + 3 > offered;
                if (is_near && live.publication->offer(stream_message(offered)) > 0) ++offered;
                (*reader)->poll(
                    [&](ConstBytes message, const client::Header&) {
                        reader->check()(message);
                        was_there |= (*reader)->state() == wanted;
                        if (was_there || (*reader)->is_live()) (*reader)->begin_close();
                    },
                    2);
                return (*reader)->is_closed();
            },
            fmt::format("the close in state {}", static_cast<int>(wanted)));
        EXPECT_THAT(reader->errors(), IsEmpty());
        return was_there;
    };
    for (const State wanted : {State::replay, State::attempt_switch, State::live}) {
        for (int attempts = 1; !close_in(wanted); ++attempts) ASSERT_LT(attempts, 20);
    }
}

/// The archive describes the recording as live and then refuses the replay, as nothing follows.
/// That passes, also the next time.
TEST_F(PersistentSubscriptions, GoOnWhereARecordingStopsBeforeItsReplayBegins) {
    auto live = publish_recorded(kPublished);
    const auto id = live.id;
    offer(*live.publication, 0, 20);
    auto context = context_of(id);
    context.start_position = PersistentSubscription::kFromLive;
    auto reader = read(context, 20);
    for (int round = 0; round < 2; ++round) {
        poll_until_live(*reader);
        const auto joined_ns = now_ns();
        poll_until(
            *reader, [&] { return now_ns() - joined_ns > 30 * kNanosPerSecond; }, "some time");
        archive_process_->pause();
        live.publication.reset();
        poll_until(
            *reader, [&] { return (*reader)->state() == State::await_list_recording_response; },
            "the question about the recording");
        archive_process_->resume();
        poll_until(
            *reader, [&] { return (*reader)->state() == State::send_replay_request; },
            "the recording to be found live");
        await([&] { return archive_client().get_stop_position(id) >= 0; }, "its end");
        poll_until(
            *reader, [&] { return (*reader)->state() == State::await_live; }, "its end to be seen");
        live = extend_live(kPublished, id);
    }
    offer_to(*reader, *live.publication, 20, 20);
    poll_until_read(*reader, 40);
}

/// Pain 1821, with nothing but the recording.
TEST_F(PersistentSubscriptions, pain_1821_FollowARecordingThatIsStoppedAndExtended) {
    auto live = publish_recorded(kPublished);
    const auto id = live.id;
    offer(*live.publication, 0, 50);
    auto context = context_of(id);
    context.live_channel.clear();
    auto reader = read(context);
    poll_until_read(*reader, 50);
    EXPECT_EQ((*reader)->state(), State::replay);
    for (int round = 0; round < 3; ++round) {
        stop_recording(live);
        live.publication.reset();
        poll_until(
            *reader, [&] { return (*reader)->state() == State::await_live; },
            "the recording's end to be seen");
        live = extend_live(kPublished, id);
        offer_to(*reader, *live.publication, 50 + 40 * round, 40);
        poll_until_read(*reader, 90 + 40 * round);
    }
    EXPECT_THAT(reader->errors(), IsEmpty());
}

/// The same where the live stream cannot be reached.
TEST_F(PersistentSubscriptions, pain_1821_FollowWithoutReachingTheLiveStream) {
    auto live = publish_recorded(kPublished);
    const auto id = live.id;
    offer(*live.publication, 0, 50);
    auto context = context_of(id);
    context.live_channel = "aeron:udp?endpoint=127.0.0.1:24999";
    auto reader = read(context);
    poll_until_read(*reader, 50);
    stop_recording(live);
    live.publication.reset();
    poll_until(
        *reader, [&] { return !reader->errors().empty(); }, "the listener to be told");
    EXPECT_THAT(reader->errors(), Contains(HasSubstr("No image became available")));
    live = extend_live(kPublished, id);
    offer_to(*reader, *live.publication, 50, 40);
    poll_until_read(*reader, 90);
    EXPECT_EQ(reader->joined(), 0);
}

TEST_F(PersistentSubscriptions, SurviveARestartOfTheArchiveWhileLive) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 50);
    auto reader = read(context_of(live.id));
    poll_until_live(*reader);
    kill_archive();
    offer_to(*reader, *live.publication, 50, 50);
    poll_until_read(*reader, 100);
    EXPECT_TRUE((*reader)->is_live());
    EXPECT_EQ(reader->left(), 0);
}

TEST_F(PersistentSubscriptions, SurviveAKilledArchiveWhileReplaying) {
    auto live = publish_recorded(kPublished);
    const auto id = live.id;
    offer(*live.publication, 0, 400);
    const auto end = live.publication->position();
    await_recorded(id, end);
    auto context = context_of(id);
    context.live_channel = "aeron:udp?endpoint=127.0.0.1:24999";
    auto reader = read(context);
    poll_until(
        *reader, [&] { return reader->next() > 50; }, "some of the replay");
    kill_archive();
    live.publication.reset();
    poll_until(
        *reader, [&] { return (*reader)->state() == State::await_archive_connection; },
        "the loss of the archive to be seen");
    pass(20 * kNanosPerSecond);
    start_archive();
    connect(*publisher_);
    EXPECT_EQ(archive_client().get_stop_position(id), end);
    poll_until_read(*reader, 400);
    live = extend_live(kPublished, id);
    offer_to(*reader, *live.publication, 400, 20);
    poll_until_read(*reader, 420);
}

/// The archive is away when it begins, too.
TEST_F(PersistentSubscriptions, WaitForAnArchive) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 20);
    await_recorded(live.id, live.publication->position());
    kill_archive();
    live.publication.reset();
    auto reader = read(context_of(live.id));
    poll_until(
        *reader, [&] { return reader->errors().size() == 2; }, "two attempts");
    EXPECT_THAT(reader->errors(), Contains(HasSubstr("archive connect timeout")));
    EXPECT_EQ((*reader)->state(), State::await_archive_connection);
    pass(20 * kNanosPerSecond);
    start_archive();
    poll_until_read(*reader, 20);
}

/// The publisher does not wait for it; it is put off the live stream, and catches up by a replay.
TEST_F(PersistentSubscriptions, CatchUpAfterBeingTooSlowForTheLiveStream) {
    const std::string published = "aeron:ipc?term-length=64k";
    auto live = publish_recorded(published);
    offer(*live.publication, 0, 20);
    auto context = context_of(live.id);
    context.live_channel =
        "aeron:ipc?tether=false|untethered-window-limit-timeout=1s|"
        "untethered-resting-timeout=1s";
    auto reader = read(context);
    poll_until_live(*reader);
    poll_until_read(*reader, 20);
    offer(*live.publication, 20, 200);  // without polling
    poll_until(
        *reader, [&] { return reader->left() == 1; }, "live to be left");
    poll_until_read(*reader, 220);
    poll_until_live(*reader);
    EXPECT_EQ(reader->joined(), 2);
    offer_to(*reader, *live.publication, 220, 20);
    poll_until_read(*reader, 240);
}

TEST_F(PersistentSubscriptions, FailWhereTheRecordingIsNotWhatWasAskedFor) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 20);
    await_recorded(live.id, live.publication->position());
    const auto expect_failure = [&](const PersistentSubscriptionContext& context, Reason reason,
                                    std::int32_t code, const std::string& text) {
        auto reader = read(context);
        poll_until_failed(*reader);
        ASSERT_NE((*reader)->failure(), nullptr);
        EXPECT_EQ((*reader)->failure()->reason(), reason);
        EXPECT_EQ((*reader)->failure()->code(), code);
        EXPECT_THAT((*reader)->failure()->what(), HasSubstr(text));
        EXPECT_THAT(reader->errors(), Contains(HasSubstr(text)));
        close(*reader);
    };
    auto context = context_of(live.id + 7);
    expect_failure(context, Reason::recording_not_found, archive::error_code::kUnknownRecording,
                   fmt::format("unknown recording id: {}", live.id + 7));
    context = context_of(live.id);
    context.live_stream_id = kStream + 1;
    expect_failure(context, Reason::stream_id_mismatch, kGenericError,
                   "does not match stream ID: 1001");
    context = context_of(live.id);
    context.start_position = live.publication->position() + 1024;
    expect_failure(context, Reason::invalid_start_position, archive::error_code::kInvalidPosition,
                   "replay request failed: requested replay start position=");
    stop_recording(live);
    expect_failure(context, Reason::invalid_start_position, archive::error_code::kInvalidPosition,
                   "must be less than the limit position=");
    EXPECT_EQ(archive_->event_log().abnormal_session_ends(), 0);
}

/// What was delivered is not in the recording: nothing that follows would continue it.
TEST_F(PersistentSubscriptions, FailWhereTheRecordingEndedBeforeWhatWasDelivered) {
    auto live = publish_recorded(kPublished);
    offer(*live.publication, 0, 20);
    auto reader = read(context_of(live.id));
    poll_until_live(*reader);
    stop_recording(live);
    offer_to(*reader, *live.publication, 20, 5);
    poll_until_read(*reader, 25);
    live.publication.reset();
    poll_until_failed(*reader);
    EXPECT_THAT((*reader)->failure()->what(),
                HasSubstr("earlier than last observed live position="));
}

/// Here it does not end, but goes on with something else: positions alone do not tell.
TEST_F(PersistentSubscriptions, FailWhereTheRecordingWasExtendedByAnotherStream) {
    auto live = publish_recorded(kPublished);
    const auto id = live.id;
    offer(*live.publication, 0, 20);
    auto reader = read(context_of(id));
    poll_until_live(*reader);
    poll_until_read(*reader, 20);
    stop_recording(live);
    offer_to(*reader, *live.publication, 20, 5);
    poll_until_read(*reader, 25);
    live.publication.reset();
    live = extend_live(kPublished, id);
    offer(*live.publication, 100, 8);
    poll_until_failed(*reader);
    EXPECT_EQ(reader->next(), 25);
    EXPECT_EQ((*reader)->failure()->reason(), Reason::invalid_start_position);
    EXPECT_THAT((*reader)->failure()->what(),
                testing::AnyOf(HasSubstr("does not match the data that was delivered"),
                               HasSubstr("does not point to a valid frame")));
}

/// A part of a message is not delivered, and need not be recorded.
TEST_F(PersistentSubscriptions, GoOnWhereAPublisherDiedInTheMidstOfAMessage) {
    auto live = publish_recorded(kPublished);
    const auto id = live.id;
    offer(*live.publication, 0, 20);
    auto reader = read(context_of(id));
    poll_until_live(*reader);
    poll_until_read(*reader, 20);
    stop_recording(live);
    // The last fragment of the next message is not polled.
    ASSERT_GT(live.publication->offer(std::vector<std::byte>(4'000)), 0);
    pass(100'000'000);
    (*reader)->poll([](ConstBytes, const client::Header&) {}, 2);
    live.publication->revoke();  // its images are taken away, read or not
    live.publication.reset();
    pass(12 * kNanosPerSecond);
    live = extend_live(kPublished, id);
    offer(*live.publication, 20, 8);
    poll_until_read(*reader, 28);
    EXPECT_FALSE((*reader)->has_failed());
}

TEST_F(PersistentSubscriptions, AreNotMadeOfIncompleteContexts) {
    const auto expect_refused = [&](auto change, const std::string& text) {
        auto context = context_of(0);
        change(context);
        try {
            read(context);
            FAIL() << "accepted without " << text;
        } catch (const ConfigurationError& error) {
            EXPECT_THAT(error.what(), HasSubstr(text));
        }
    };
    expect_refused([](auto& c) { c.recording_id = -1; }, "recording_id");
    expect_refused([](auto& c) { c.start_position = -3; }, "invalid start_position -3");
    expect_refused([](auto& c) { c.live_stream_id = -1; }, "live_stream_id");
    expect_refused([](auto& c) { c.replay_channel.clear(); }, "replay_channel");
    expect_refused([](auto& c) { c.replay_stream_id = -1; }, "replay_stream_id");
    expect_refused([](auto& c) { c.archive.control_request_channel.clear(); },
                   "control_request_channel");
    expect_refused(
        [](auto& c) {
            c.live_channel.clear();
            c.start_position = PersistentSubscription::kFromLive;
        },
        "live_channel");
}

}  // namespace
}  // namespace tern::testing_support
