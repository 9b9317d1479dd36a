// Recordings and replays of the archive, in virtual time: limits, independence, patience, damage.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>

#include "tern/archive/catalog.hpp"
#include "tern/archive/segment_file.hpp"
#include "tests/support/archive_world.hpp"

namespace tern::testing_support {
namespace {

using testing::HasSubstr;

class ArchiveRecordings : public ArchiveWorld {
  protected:
    template <typename Request>
    std::int32_t error_code(Request&& request) {
        try {
            request();
        } catch (const archive::ArchiveError& error) {
            return error.code();
        }
        return -1;
    }
    /// Anew, with errors that answer no call going to `told`.
    void connect_telling(std::vector<std::string>& told) {
        auto context = client_context();
        context.error_handler = [&](const std::exception& error) {
            told.emplace_back(error.what());
        };
        connect(*current_, std::move(context));
    }
};

TEST_F(ArchiveRecordings, SubscriptionsAreListedWhileTheyRecord) {
    auto& client = start_all();
    const auto live = start_recording();
    const auto list = [&](std::int32_t stream_id) {
        std::vector<archive::SubscriptionDescriptor> seen;
        client.archive->await(client.archive->async().list_recording_subscriptions(
            0, 10, "ipc", stream_id, true, [&](const auto& d) { seen.push_back(d); }));
        return seen;
    };
    const auto seen = list(kStream);
    ASSERT_EQ(seen.size(), 1U);
    EXPECT_EQ(seen[0].subscription_id, live.subscription_id);
    EXPECT_EQ(seen[0].stream_id, kStream);
    EXPECT_TRUE(list(kStream + 1).empty());
    EXPECT_TRUE(client.archive->try_stop_recording_by_identity(live.id));
    await([&] { return list(kStream).empty(); }, "the subscription to go");
    EXPECT_FALSE(client.archive->try_stop_recording_by_identity(live.id))
        << "not recorded any more";
}

/// It waits for a segment file that was taken away.
TEST_F(ArchiveRecordings, AReplayThatIsStoppedBeforeItStartedIsAnswered) {
    start_all();
    const auto recorded = record(20);
    auto& vandal = host_.start("vandal");
    ASSERT_TRUE(vandal.platform().storage.remove(
        platform::join_path(kArchiveDirectory, archive::segment_file_name(recorded.id, 0))));
    auto& async = archive_client().async();
    const auto replay = async.start_replay(recorded.id, "aeron:ipc", kReplayStream, {});
    pass(kNanosPerSecond);
    EXPECT_FALSE(async.take_outcome(replay));
    archive_client().stop_all_replays(recorded.id);
    std::optional<archive::Outcome> outcome;
    await([&] { return (outcome = async.take_outcome(replay)).has_value(); }, "an answer",
          kNanosPerSecond);
    EXPECT_THAT(outcome->message, HasSubstr("replay was stopped before it started"));
    EXPECT_TRUE(archive_errors().empty());
}

TEST_F(ArchiveRecordings, LimitsAreToldWithTheirCodes) {
    context_.max_concurrent_recordings = 1;
    context_.max_concurrent_replays = 1;
    start_all();
    const auto recorded = record(3);
    const auto live = start_recording();
    EXPECT_EQ(error_code([&] {
                  archive_client().start_recording("aeron:ipc", kStream + 1,
                                                   archive::SourceLocation::local);
              }),
              8);
    EXPECT_EQ(error_code([&] {
                  archive_client().extend_recording(recorded.id, "aeron:ipc", kStream,
                                                    archive::SourceLocation::local);
              }),
              8);
    archive_client().start_replay(recorded.id, "aeron:ipc", kReplayStream);
    EXPECT_EQ(error_code([&] {
                  archive_client().start_replay(recorded.id, "aeron:ipc", kReplayStream + 1);
              }),
              7);
}

/// Those whose publishers are still to come count, too: they would all be recorded.
TEST_F(ArchiveRecordings, TheLimitCountsWhatWasGranted) {
    context_.max_concurrent_recordings = 2;
    start_all();
    const auto start = [&](std::int32_t stream_id) {
        return error_code([&] {
            archive_client().start_recording("aeron:ipc", stream_id,
                                             archive::SourceLocation::local);
        });
    };
    EXPECT_EQ(start(2001), -1);
    EXPECT_EQ(start(2002), -1);
    EXPECT_EQ(start(2003), 8);
    const auto publication = aeron().add_exclusive_publication("aeron:ipc", 2001);
    await([&] { return publication->is_connected(); }, "the recorder");
    EXPECT_EQ(start(2003), 8) << "one that has begun counts once";
    archive_client().stop_recording("aeron:ipc", 2002);
    EXPECT_EQ(start(2003), -1) << "a place is given back";
    EXPECT_EQ(start(2004), 8);
}

/// Applications know upstream's texts by their beginnings.
TEST_F(ArchiveRecordings, WhatTheDriverRefusesIsToldWithItsCategory) {
    start_all();
    try {
        archive_client().start_recording("aeron:udp?endpoint=no.such.host.invalid:9999", kStream,
                                         archive::SourceLocation::remote);
        FAIL() << "recorded";
    } catch (const archive::ArchiveError& error) {
        EXPECT_EQ(error.code(), 0);
        EXPECT_THAT(error.what(), HasSubstr("ERROR - "));
        EXPECT_THAT(error.what(), HasSubstr("no.such.host.invalid"));
    }
}

/// Pain 1719: two recordings of one channel, with different streams, extended at once.
TEST_F(ArchiveRecordings, pain_1719_ExtendingTwoStreamsOfOneChannel) {
    start_all();
    struct Stream {
        std::int32_t stream_id;
        int first;
        std::unique_ptr<client::ExclusivePublication> publication;
        std::int64_t id = -1;
        std::int64_t stop = -1;
    };
    std::array<Stream, 2> streams{Stream{2001, 0, nullptr}, Stream{2002, 100, nullptr}};
    for (auto& s : streams) {
        archive_client().start_recording("aeron:ipc", s.stream_id, archive::SourceLocation::local);
        s.publication = aeron().add_exclusive_publication("aeron:ipc", s.stream_id);
    }
    for (auto& s : streams) {
        await([&] { return s.publication->is_connected(); }, "the recorder");
        offer(*s.publication, s.first, 10);
        await(
            [&] {
                s.id = archive_client().find_last_matching_recording(0, "ipc", s.stream_id,
                                                                     s.publication->session_id());
                return s.id >= 0;
            },
            "the recording");
        await_recorded(s.id, s.publication->position());
        s.stop = s.publication->position();
    }
    for (auto& s : streams) archive_client().stop_recording("aeron:ipc", s.stream_id);
    for (auto& s : streams) {
        auto uri = wire::ChannelUri::parse("aeron:ipc");
        uri.put_initial_position(s.stop, s.publication->initial_term_id(), kTermLength);
        s.publication.reset();
        await([&] { return archive_client().get_stop_position(s.id) == s.stop; }, "the stop");
        archive_client().extend_recording(s.id, "aeron:ipc", s.stream_id,
                                          archive::SourceLocation::local);
        s.publication = aeron().add_exclusive_publication(uri.to_string(), s.stream_id);
    }
    for (auto& s : streams) {
        await([&] { return s.publication->is_connected(); }, "the recorder again");
        offer(*s.publication, s.first + 10, 10);
        await_recorded(s.id, s.publication->position());
    }
    for (auto& s : streams) {
        auto replayed = subscribe_replay(
            archive_client().start_replay(s.id, "aeron:ipc", kReplayStream,
                                          {.position = 0, .length = s.publication->position()}));
        StreamCheck check{s.first};
        expect_messages(*replayed, check, s.first + 20);
    }
}

/// Whoever is told that a recording is extended is not told its old stop position afterwards.
TEST_F(ArchiveRecordings, AnExtensionIsLiveOnceTheCatalogSaysSo) {
    start_all();
    const auto recorded = record(5);
    archive_client().extend_recording(recorded.id, "aeron:ipc", kStream,
                                      archive::SourceLocation::local);
    auto uri = wire::ChannelUri::parse("aeron:ipc");
    uri.put_initial_position(recorded.stop, recorded.initial_term_id, kTermLength);
    const auto publication = aeron().async_add_exclusive_publication(uri.to_string(), kStream);
    struct Questions {
        std::int64_t position;
        std::int64_t stop;
    };
    auto& archive = archive_client().async();
    std::vector<Questions> asked;
    const auto answer = [&](std::int64_t question) {
        std::optional<archive::Outcome> outcome;
        await([&] { return (outcome = archive.take_outcome(question)).has_value(); }, "an answer");
        return outcome->relevant_id;
    };
    for (int i = 0; i < 100; ++i) {
        const auto position = archive.get_recording_position(recorded.id);
        asked.push_back({position, archive.get_stop_position(recorded.id)});
        step();
    }
    std::int64_t position = -1;
    for (const auto& questions : asked) {
        position = answer(questions.position);
        const auto stop = answer(questions.stop);
        EXPECT_TRUE(position < 0 || stop < 0) << position << " and " << stop;
    }
    EXPECT_EQ(position, recorded.stop);
    EXPECT_NE(aeron().find_exclusive_publication(publication), nullptr);
}

/// The bound is within a frame, and moves.
TEST_F(ArchiveRecordings, ABoundThatMovesOnTakesItsReplayToTheEnd) {
    start_all();
    const auto recorded = record(20);
    for (const std::int64_t within : {1, 31, 100}) {
        auto bound = aeron().add_counter(1001, {}, "bound");
        bound->set(within);
        auto subscription = subscribe_replay(archive_client().start_replay(
            recorded.id, "aeron:ipc", kReplayStream, {.bounding_counter_id = bound->id()}));
        StreamCheck check;
        client::FragmentAssembler<> assembler(
            [&](ConstBytes message, const client::Header&) { check(message); });
        await([&] { return subscription->is_connected(); }, "the replay");
        bound->set(recorded.stop / 2 + within);
        await(
            [&] {
                subscription->poll(assembler, 10);
                return check.next > 5;
            },
            "the first half");
        bound->set(recorded.stop + within);
        await(
            [&] {
                subscription->poll(assembler, 10);
                return check.next == 20 || HasFailure();
            },
            "the rest");
    }
}

/// It is final where its owner has left it, though the replay had not come to look.
TEST_F(ArchiveRecordings, ABoundThatIsClosedStillTakesItsReplayToTheEnd) {
    start_all();
    const auto recorded = record(200);
    for (const bool is_reused : {false, true}) {
        auto bound = aeron().add_counter(1001, {}, "bound");
        bound->set(recorded.stop / 2);
        auto subscription = subscribe_replay(archive_client().start_replay(
            recorded.id, "aeron:ipc", kReplayStream, {.bounding_counter_id = bound->id()}));
        await([&] { return subscription->is_connected(); }, "the replay");
        bound->set(recorded.stop);
        if (is_reused) pass(kNanosPerSecond);
        bound.reset();
        pass(5 * kNanosPerSecond);
        std::vector<std::unique_ptr<client::Counter>> others;
        for (int i = 0; is_reused && i < 10; ++i) {
            others.push_back(aeron().add_counter(1001, {}, "another"));
        }
        StreamCheck check;
        expect_messages(*subscription, check, 200);
    }
}

/// The bound was gone before the recorder had come to it.
TEST_F(ArchiveRecordings, AClosedBoundAheadOfALiveRecordingIsReached) {
    start_all();
    auto live = start_recording();
    offer(*live.publication, 0, 20);
    const auto half = live.publication->position();
    await_recorded(live.id, half);
    auto bound = aeron().add_counter(1001, {}, "bound");
    bound->set(2 * half);
    auto subscription = subscribe_replay(archive_client().start_replay(
        live.id, "aeron:ipc", kReplayStream, {.bounding_counter_id = bound->id()}));
    StreamCheck check;
    expect_messages(*subscription, check, 20);
    bound.reset();
    pass(5 * kNanosPerSecond);
    EXPECT_TRUE(subscription->is_connected());
    offer(*live.publication, 20, 80);
    std::int64_t last = 0;
    await(
        [&] {
            subscription->poll(
                [&](ConstBytes, const client::Header& header) { last = header.position(); }, 10);
            return !subscription->is_connected();
        },
        "the replay's end");
    EXPECT_LE(last, 2 * half);
    EXPECT_GT(last, 2 * half - 1408) << "the bound may be within a frame";
}

/// A consumer that takes a fragment every half minute slows its replay, and never loses it
/// (gsrxyz/rusteron 8).
TEST_F(ArchiveRecordings, ASlowConsumerSlowsAReplayAndNeverAbortsIt) {
    start_all();
    const auto recorded = record(60);
    auto subscription =
        subscribe_replay(archive_client().start_replay(recorded.id, "aeron:ipc", kReplayStream));
    StreamCheck check;
    client::FragmentAssembler<> assembler(
        [&](ConstBytes message, const client::Header&) { check(message); });
    await([&] { return subscription->is_connected(); }, "the replay");
    for (int i = 0; i < 20; ++i) {
        pass(30 * kNanosPerSecond);
        subscription->poll(assembler, 1);
        ASSERT_TRUE(subscription->is_connected());
    }
    await(
        [&] {
            subscription->poll(assembler, 10);
            return check.next == 60 || HasFailure();
        },
        "the rest");
}

/// Pain 1900: a segment that was lost ends the replay, and the client is told.
TEST_F(ArchiveRecordings, pain_1900_ALostSegmentEndsTheReplayWithAnError) {
    start_driver();
    start_archive();
    auto& client = add_client();
    std::vector<std::string> told;
    auto context = client_context();
    context.error_handler = [&](const std::exception& error) { told.emplace_back(error.what()); };
    connect(client, context);
    const auto recorded = record(200);
    ASSERT_GT(recorded.stop, 2 * context_.segment_file_length);
    auto& vandal = host_.start("vandal");
    ASSERT_TRUE(vandal.platform().storage.remove(platform::join_path(
        kArchiveDirectory, archive::segment_file_name(recorded.id, context_.segment_file_length))));
    auto subscription =
        subscribe_replay(archive_client().start_replay(recorded.id, "aeron:ipc", kReplayStream));
    int messages = 0;
    await([&] { return subscription->is_connected(); }, "the replay");
    await(
        [&] {
            subscription->poll([&](ConstBytes, const client::Header&) { ++messages; }, 10);
            return !subscription->is_connected();
        },
        "the replay's end");
    EXPECT_GT(messages, 0);
    await([&] { return !told.empty(); }, "the client to be told");
    EXPECT_THAT(told.front(), HasSubstr("recording segment not found"));
    const auto errors = archive_errors();
    pass(10 * kNanosPerSecond);
    EXPECT_EQ(archive_errors(), errors) << "told once, not every cycle";
}

/// It would be live for ever, as nobody records it.
TEST_F(ArchiveRecordings, ARecordingThatCannotBeWrittenDownIsNone) {
    context_.catalog_file_sync_level = 2;
    start_all();
    std::vector<std::string> told;
    connect_telling(told);
    host_.disk().fail_next(platform::sim::DiskOperation::sync, "archive.catalog", EIO);
    auto publication = aeron().add_exclusive_publication("aeron:ipc", kStream);
    const auto subscription =
        archive_client().start_recording("aeron:ipc", kStream, archive::SourceLocation::local);
    await([&] { return !told.empty(); }, "the client to be told");
    EXPECT_THAT(told.front(), HasSubstr("Input/output error"));
    EXPECT_EQ(archive_client().list_recordings(0, 10, [](const auto&) {}), 0);
    EXPECT_FALSE(archive_client().try_stop_recording(subscription)) << "nobody holds its publisher";
    publication.reset();
    pass(11 * kNanosPerSecond);
    const auto next = record(20);
    replay(next.id, 20);
}

/// Its client can start it again at once, and the publisher goes on meanwhile.
TEST_F(ArchiveRecordings, OneWithoutACounterLeavesItsPublisherAlone) {
    start_all();
    std::vector<std::string> told;
    connect_telling(told);
    auto publication = aeron().add_exclusive_publication("aeron:ipc", kStream);
    pass(11 * kNanosPerSecond);  // until nothing is left of the session before
    std::vector<std::unique_ptr<client::Counter>> others;
    try {
        for (;;) others.push_back(aeron().add_counter(1001, {}, "of others"));
    } catch (const client::RegistrationException&) {
        others.pop_back();          // for the subscriber's position
        pass(2 * kNanosPerSecond);  // until the driver gives it out again
    }
    archive_client().start_recording("aeron:ipc", kStream, archive::SourceLocation::local);
    await([&] { return !told.empty(); }, "the client to be told");
    await([&] { return !publication->is_connected(); }, "the publisher to be alone");
    EXPECT_EQ(archive_client().list_recordings(0, 10, [](const auto&) {}), 0);
    others.clear();
    pass(2 * kNanosPerSecond);
    archive_client().start_recording("aeron:ipc", kStream, archive::SourceLocation::local);
    await([&] { return publication->is_connected(); }, "the recorder");
    offer(*publication, 0, 20);
    await_recorded(find(*publication), publication->position());
}

/// Stopping one by its identity stops that one, not what the subscription records besides.
TEST_F(ArchiveRecordings, WhoJoinsAfterAStopByIdentityIsRecorded) {
    start_all();
    archive_client().start_recording("aeron:ipc", kStream, archive::SourceLocation::local);
    const auto join = [&] { return aeron().add_exclusive_publication("aeron:ipc", kStream); };
    const auto first = join();
    const auto second = join();
    const auto stopped = find(*first);
    find(*second);
    EXPECT_TRUE(archive_client().try_stop_recording_by_identity(stopped));
    await([&] { return archive_client().get_stop_position(stopped) == 0; }, "the stop");
    const auto third = join();
    const auto joined = find(*third);
    for (const auto* publication : {&first, &second, &third}) offer(**publication, 0, 100);
    await_recorded(joined, third->position());
    EXPECT_FALSE(has_signal(kSignalStop, joined));
}

TEST_F(ArchiveRecordings, AutoStopWaitsForTheLastSession) {
    start_all();
    const auto subscription_id = archive_client().start_recording(
        "aeron:ipc", kStream, archive::SourceLocation::local, /*auto_stop=*/true);
    const auto first = aeron().add_exclusive_publication("aeron:ipc", kStream);
    const auto second = aeron().add_exclusive_publication("aeron:ipc", kStream);
    const auto ended = find(*first);
    const auto continued = find(*second);
    first->close();
    await([&] { return archive_client().get_stop_position(ended) == 0; }, "the first stop");
    offer(*second, 0, 100);
    const auto end = second->position();
    second->close();
    await([&] { return archive_client().get_stop_position(continued) >= 0; }, "the second stop");
    EXPECT_EQ(archive_client().get_stop_position(continued), end);
    EXPECT_NE(error_code([&] { archive_client().stop_recording(subscription_id); }), -1)
        << "the subscription has ended with its last session";
}

TEST_F(ArchiveRecordings, OneThatCannotBeginLeavesTheOthersOfItsSubscriptionAlone) {
    context_.catalog_file_sync_level = 2;
    start_all();
    std::vector<std::string> told;
    connect_telling(told);
    archive_client().start_recording("aeron:ipc", kStream, archive::SourceLocation::local);
    const auto first = aeron().add_exclusive_publication("aeron:ipc", kStream);
    const auto recording = find(*first);
    host_.disk().fail_next(platform::sim::DiskOperation::sync, "archive.catalog", EIO);
    const auto refused = aeron().add_exclusive_publication("aeron:ipc", kStream);
    await([&] { return !told.empty(); }, "the client to be told");
    const auto third = aeron().add_exclusive_publication("aeron:ipc", kStream);
    const auto joined = find(*third);
    for (const auto* publication : {&first, &refused, &third}) offer(**publication, 0, 100);
    await_recorded(recording, first->position());
    await_recorded(joined, third->position());
    EXPECT_EQ(archive_client().list_recordings(0, 10, [](const auto&) {}), 2);
}

TEST_F(ArchiveRecordings, AnExtensionThatIsRefusedHoldsNoPublisherBack) {
    start_all();
    std::vector<std::string> told;
    connect_telling(told);
    const auto recorded = record(5);
    archive_client().extend_recording(recorded.id, "aeron:ipc", kStream,
                                      archive::SourceLocation::local);
    const auto other = aeron().add_exclusive_publication("aeron:ipc", kStream);
    await([&] { return !told.empty(); }, "the client to be told");
    EXPECT_THAT(told.front(), HasSubstr("cannot extend recording"));
    offer(*other, 0, 200);
}

/// An archive that looks through its catalog for a client has work to do, and does not sleep.
TEST_F(ArchiveRecordings, AListingThatFindsNothingIsWork) {
    constexpr int kRecordings = 2000;
    auto& process = host_.start("operator");
    process.platform().storage.create_directories(kArchiveDirectory, platform::Visibility::shared);
    {
        archive::Catalog catalog({.archive_directory = kArchiveDirectory}, process.platform());
        const archive::RecordingDescriptor descriptor{.stop_position = 0,
                                                      .segment_file_length = 128 * 1024,
                                                      .term_buffer_length = kTermLength,
                                                      .mtu_length = 1408,
                                                      .stream_id = kStream,
                                                      .stripped_channel = "aeron:ipc",
                                                      .original_channel = "aeron:ipc",
                                                      .source_identity = "aeron:ipc"};
        for (int i = 0; i < kRecordings; ++i) catalog.add_recording(descriptor);
    }
    start_all();
    const auto count_idle_rounds = [&](std::int32_t stream_id) {
        const auto before = idle_archive_rounds_;
        EXPECT_EQ(
            archive_client().list_recordings_for_uri(0, 1, "ipc", stream_id, [](const auto&) {}),
            stream_id == kStream ? 1 : 0);
        return idle_archive_rounds_ - before;
    };
    const auto when_found_at_once = count_idle_rounds(kStream);
    EXPECT_LE(count_idle_rounds(kStream + 1), when_found_at_once + 2);
}

}  // namespace
}  // namespace tern::testing_support
