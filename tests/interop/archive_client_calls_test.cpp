// Every call of our archive client, what it answers and how it is refused, on our archive and on
// upstream's.

#include "archive_interop.hpp"
#include "tern/archive/client/recording_events_adapter.hpp"
#include "tern/archive/error_codes.hpp"
#include "tests/support/free_endpoint.hpp"

namespace tern::interop {
namespace {

using archive::ArchiveError;
using archive::ArchiveThreadingMode;
using archive::SourceLocation;
using testing::ElementsAre;
using testing::HasSubstr;
namespace error_code = archive::error_code;

constexpr std::int64_t kNoRecording = 98765;
constexpr std::int32_t kSegmentLength = 128 * 1024;

class ArchiveClientCalls : public ArchiveFixture,
                           public ::testing::WithParamInterface<ArchiveSetup> {
  protected:
    void SetUp() override { start(GetParam()); }

    /// The code that the archive refuses with, or -1.
    template <typename Call>
    static std::int32_t refusal(Call&& call) {
        try {
            call();
        } catch (const ArchiveError& error) {
            EXPECT_STRNE(error.what(), "");
            EXPECT_GE(error.correlation_id(), 0);
            return error.code();
        }
        return -1;
    }

    /// What the call returns once the archive has deleted what an earlier one told it to; until
    /// then it refuses.
    template <typename Call>
    std::int64_t after_deletion(Call&& call) {
        std::int64_t result = -1;
        await(
            [&] {
                try {
                    result = call();
                    return true;
                } catch (const ArchiveError& error) {
                    if (error.code() != error_code::kGeneric) throw;
                    return false;
                }
            },
            "the end of the deletion");
        return result;
    }

    /// Aeron has had a code for an invalid position since 1.51.
    [[nodiscard]] std::int32_t invalid_position_code() const {
        const bool has_code =
            GetParam().stack != Stack::java || support::aeron_minor_version() >= 51;
        return has_code ? error_code::kInvalidPosition : error_code::kGeneric;
    }

    /// With the media of the control channel, whose archive may be elsewhere.
    [[nodiscard]] std::string response_channel() {
        if (!GetParam().udp_control) return "aeron:ipc?control-mode=response";
        return "aeron:udp?control-mode=response|control=" + free_endpoint(platform_);
    }

    void expect_replay(client::Subscription& subscription, int messages) {
        testing_support::StreamCheck check;
        expect_messages(subscription, check, messages);
    }

    /// Many segments long.
    archive::RecordingDescriptor record_segments(int messages = 250) {
        const auto descriptor = client_->list_recording(record(messages).id);
        EXPECT_EQ(descriptor->segment_file_length, kSegmentLength);
        EXPECT_GT(descriptor->stop_position, 3 * kSegmentLength);
        return *descriptor;
    }
    static std::int64_t segment_base(const archive::RecordingDescriptor& recording,
                                     std::int64_t position) {
        return archive::ArchiveClient::segment_file_base_position(
            recording.start_position, position, recording.term_buffer_length,
            recording.segment_file_length);
    }
};

constexpr ArchiveSetup kCallSetups[] = {
    {Stack::tern, ArchiveThreadingMode::shared, false},
    {Stack::tern, ArchiveThreadingMode::dedicated, true},
    {Stack::tern_archive_on_java_driver, ArchiveThreadingMode::shared, true},
    {Stack::java, ArchiveThreadingMode::shared, false},
    {Stack::java, ArchiveThreadingMode::shared, true},
};

TEST_P(ArchiveClientCalls, RecordPublications) {
    auto exclusive = client_->add_recorded_exclusive_publication("aeron:ipc", kStream);
    auto shared = client_->add_recorded_publication("aeron:ipc", kStream + 1);
    EXPECT_THROW((void)client_->add_recorded_publication("aeron:ipc", kStream + 1), Error)
        << "somebody may have written to it already";
    await([&] { return exclusive->is_connected() && shared->is_connected(); }, "the recorders");
    offer(*exclusive, 0, 20);
    const auto id = find(*exclusive);
    await_recorded(id, exclusive->position());
    std::vector<std::int32_t> streams;
    const auto count = client_->list_recording_subscriptions(
        0, 100, "ipc", kStream + 1, true,
        [&](const archive::SubscriptionDescriptor& d) { streams.push_back(d.stream_id); });
    EXPECT_EQ(count, 1);
    EXPECT_THAT(streams, ElementsAre(kStream + 1));
    EXPECT_GE(client_->list_recording_subscriptions(0, 100, "", 0, false, [](const auto&) {}), 2);

    client_->stop_recording(*exclusive);
    client_->stop_recording(*shared);
    await([&] { return client_->get_stop_position(id) == exclusive->position(); }, "the stop");
    EXPECT_EQ(refusal([&] { client_->stop_recording(*exclusive); }),
              error_code::kUnknownSubscription);
    const auto replayed = client_->replay(id, "aeron:ipc", kReplayStream);
    expect_replay(*replayed, 20);
}

TEST_P(ArchiveClientCalls, TryToStop) {
    EXPECT_FALSE(client_->try_stop_recording("aeron:ipc", kStream + 7));
    EXPECT_FALSE(client_->try_stop_recording(999'999));
    EXPECT_FALSE(client_->try_stop_replication(999'999));
    const auto start = [&] {
        return client_->start_recording("aeron:ipc", kStream + 7, SourceLocation::local);
    };
    start();
    EXPECT_EQ(refusal(start), error_code::kActiveSubscription);
    EXPECT_TRUE(client_->try_stop_recording("aeron:ipc", kStream + 7));
    EXPECT_TRUE(client_->try_stop_recording(start()));
    const auto live = start_recording();
    EXPECT_TRUE(client_->try_stop_recording_by_identity(live.id));
    EXPECT_FALSE(client_->try_stop_recording_by_identity(live.id));
}

TEST_P(ArchiveClientCalls, RefuseRecordingsThatAreNotThere) {
    auto& c = *client_;
    const std::function<void()> calls[] = {
        [&] { c.extend_recording(kNoRecording, "aeron:ipc", kStream, SourceLocation::local); },
        [&] { c.try_stop_recording_by_identity(kNoRecording); },
        [&] { c.start_replay(kNoRecording, "aeron:ipc", kReplayStream); },
        [&] { (void)c.replay(kNoRecording, "aeron:ipc", kReplayStream); },
        [&] { (void)c.replay(kNoRecording, response_channel(), kReplayStream); },
        [&] { c.get_start_position(kNoRecording); },
        [&] { c.get_stop_position(kNoRecording); },
        [&] { c.get_recording_position(kNoRecording); },
        [&] { c.get_max_recorded_position(kNoRecording); },
        [&] { c.truncate_recording(kNoRecording, 0); },
        [&] { c.purge_recording(kNoRecording); },
        [&] { c.detach_segments(kNoRecording, 0); },
        [&] { c.delete_detached_segments(kNoRecording); },
        [&] { c.purge_segments(kNoRecording, 0); },
        [&] { c.attach_segments(kNoRecording); },
        [&] { c.migrate_segments(kNoRecording, kNoRecording + 1); },
    };
    int number = 0;
    for (const auto& call : calls) {
        EXPECT_EQ(refusal(call), error_code::kUnknownRecording) << "call " << number;
        ++number;
    }
    EXPECT_EQ(c.list_recordings(kNoRecording, 10, [](const auto&) {}), 0);
    EXPECT_FALSE(c.list_recording(kNoRecording));
    c.stop_replay(999'999);  // answered well, upstream too
    c.stop_all_replays(kNoRecording);
    EXPECT_EQ(refusal([&] { c.find_last_matching_recording(-1, "ipc", 1, 1); }),
              error_code::kUnknownRecording);
}

TEST_P(ArchiveClientCalls, RefuseToUpdateTheChannelOfAnUnknownRecording) {
    if (GetParam().stack == Stack::java) {
        TERN_SKIP_BEFORE_AERON(49, "UpdateChannelRequest");
    }
    EXPECT_EQ(refusal([&] { client_->update_channel(kNoRecording, "aeron:ipc"); }),
              error_code::kUnknownRecording);
}

TEST_P(ArchiveClientCalls, ReplayAllAndStop) {
    if (GetParam().stack == Stack::java) {
        TERN_SKIP_BEFORE_AERON(49, "the replay length -2");
    }
    const auto all =
        client_->replay(record(40).id, "aeron:ipc", kReplayStream, {.position = 0, .length = -2});
    expect_replay(*all, 40);
}

TEST_P(ArchiveClientCalls, ReplayBoundsAndPositions) {
    const auto recorded = record(40);
    const auto all = client_->replay(recorded.id, "aeron:ipc", kReplayStream,
                                     {.position = 0, .file_io_max_length = 4096});
    expect_replay(*all, 40);
    auto bound = aeron_->add_counter(10'001, {}, "bound");
    bound->set(recorded.stop);
    const auto bounded = client_->replay(recorded.id, "aeron:ipc", kReplayStream,
                                         {.position = 0, .bounding_counter_id = bound->id()});
    expect_replay(*bounded, 40);
    EXPECT_EQ(refusal([&] {
                  client_->start_replay(recorded.id, "aeron:ipc", kReplayStream,
                                        {.position = recorded.stop + 32});
              }),
              invalid_position_code());
    EXPECT_EQ(refusal([&] {
                  client_->start_replay(recorded.id, "aeron:ipc", kReplayStream,
                                        {.position = 0, .file_io_max_length = 32});
              }),
              error_code::kGeneric);
}

TEST_P(ArchiveClientCalls, ReplayOverResponseChannels) {
    const auto recorded = record(60);
    EXPECT_NE(client_->request_replay_token(recorded.id), -1);
    const auto channel = response_channel();
    EXPECT_THROW(client_->start_replay(recorded.id, channel, kReplayStream),
                 client::InvalidArgument);
    const auto replayed = client_->replay(recorded.id, channel, kReplayStream);
    expect_replay(*replayed, 60);
    // The driver of Aeron 1.47 treats an IPC response subscription as an ordinary one. If it stayed
    // open, it would receive the next replay as well and block it.
    const bool is_ordinary = is_archive_of_aeron_147() && !GetParam().udp_control;
    if (is_ordinary) replayed->close();
    auto bound = aeron_->add_counter(10'001, {}, "bound");
    bound->set(recorded.stop);
    const auto bounded = client_->replay(recorded.id, response_channel(), kReplayStream,
                                         {.position = 0, .bounding_counter_id = bound->id()});
    expect_replay(*bounded, 60);
    if (is_ordinary) bounded->close();
    EXPECT_EQ(refusal([&] {
                  (void)client_->replay(recorded.id, response_channel(), kReplayStream,
                                        {.position = recorded.stop + 32});
              }),
              invalid_position_code());
    replay(recorded.id, 60);  // the session is as it was
}

TEST_P(ArchiveClientCalls, DetachDeleteAttachAndPurgeSegments) {
    const auto recording = record_segments();
    const auto second = segment_base(recording, kSegmentLength + 1);
    EXPECT_EQ(second, kSegmentLength);
    const auto third = segment_base(recording, 2 * kSegmentLength);
    const auto id = recording.recording_id;
    EXPECT_EQ(refusal([&] { client_->detach_segments(id, second + 32); }), error_code::kGeneric);
    client_->detach_segments(id, second);
    EXPECT_EQ(client_->get_start_position(id), second);
    EXPECT_EQ(client_->attach_segments(id), 1);
    EXPECT_EQ(client_->get_start_position(id), 0);
    client_->detach_segments(id, second);
    EXPECT_EQ(client_->delete_detached_segments(id), 1);
    EXPECT_EQ(after_deletion([&] { return client_->delete_detached_segments(id); }), 0);
    EXPECT_EQ(after_deletion([&] { return client_->purge_segments(id, third); }), 1);
    EXPECT_EQ(client_->get_start_position(id), third);
    await([&] { return has_signal(testing_support::kSignalDelete, id); }, "the signal");
}

TEST_P(ArchiveClientCalls, MigrateSegments) {
    const auto first = record_segments();
    const auto seam = segment_base(first, first.stop_position);
    // The rest of the stream, from the last segment on, as a recording of its own.
    auto uri = wire::ChannelUri::parse("aeron:ipc");
    uri.put_initial_position(seam, first.initial_term_id, first.term_buffer_length);
    auto publication = client_->add_recorded_exclusive_publication(uri.to_string(), kStream);
    await([&] { return publication->is_connected(); }, "the recorder");
    const auto second = find(*publication);
    offer(*publication, 0, 10);
    await_recorded(second, publication->position());
    client_->stop_recording(*publication);
    await([&] { return client_->get_stop_position(second) == publication->position(); },
          "the stop position");
    EXPECT_EQ(refusal([&] { client_->migrate_segments(first.recording_id, second); }),
              error_code::kGeneric)
        << "they overlap";
    client_->truncate_recording(first.recording_id, seam);
    EXPECT_GT(after_deletion([&] { return client_->migrate_segments(first.recording_id, second); }),
              0);
    EXPECT_EQ(client_->get_start_position(second), 0);
    EXPECT_EQ(client_->get_stop_position(first.recording_id), 0) << "nothing is left";
}

TEST_P(ArchiveClientCalls, DeleteAndSignal) {
    auto recorded = record(30);
    const auto stop = extend(recorded, 30, 200);
    EXPECT_GT(stop, 3 * kSegmentLength);
    EXPECT_GT(client_->truncate_recording(recorded.id, recorded.stop), 0);
    await([&] { return has_signal(testing_support::kSignalDelete, recorded.id); }, "DELETE");
    EXPECT_EQ(client_->get_stop_position(recorded.id), recorded.stop);
    purge(recorded.id);
    EXPECT_FALSE(client_->list_recording(recorded.id));
}

TEST_P(ArchiveClientCalls, PollSignalsWithoutACall) {
    auto publication = client_->add_recorded_exclusive_publication("aeron:ipc", kStream);
    await([&] { return publication->is_connected(); }, "the recorder");
    const auto id = find(*publication);
    publication.reset();  // and nothing is asked any more
    await(
        [&] {
            (void)client_->poll_for_recording_signals();
            return has_signal(testing_support::kSignalStop, id);
        },
        "STOP");
    EXPECT_FALSE(client_->poll_for_error_response());
    client_->check_for_error_response();
}

TEST_P(ArchiveClientCalls, FollowRecordingEvents) {
    const auto subscription = aeron_->add_subscription(kEventsChannel, kEventsStream);
    await([&] { return subscription->is_connected(); }, "the events");
    std::int64_t id = -1;
    std::int64_t progress = -1;
    std::int64_t stopped = -1;
    std::int32_t session_id = 0;
    archive::RecordingEventsAdapter events(
        *subscription, {.on_start =
                            [&](const archive::RecordingStarted& event) {
                                EXPECT_EQ(event.stream_id, kStream);
                                EXPECT_EQ(event.start_position, 0);
                                EXPECT_THAT(std::string(event.channel), HasSubstr("aeron:ipc"));
                                EXPECT_EQ(event.source_identity, "aeron:ipc");
                                session_id = event.session_id;
                                id = event.recording_id;
                            },
                        .on_progress =
                            [&](const archive::RecordingProgress& event) {
                                EXPECT_EQ(event.recording_id, id);
                                EXPECT_GE(event.position, progress);
                                progress = event.position;
                            },
                        .on_stop =
                            [&](const archive::RecordingStopped& event) {
                                EXPECT_EQ(event.recording_id, id);
                                stopped = event.stop_position;
                            }});
    const auto recorded = record(5);
    await(
        [&] {
            events.poll();
            return stopped >= 0;
        },
        "the last event");
    EXPECT_EQ(id, recorded.id);
    EXPECT_EQ(session_id, recorded.session_id);
    EXPECT_EQ(stopped, recorded.stop);
    EXPECT_GT(progress, 0);
}

TEST_P(ArchiveClientCalls, ConnectInOtherWays) {
    archive::ArchiveClientContext context;
    context.aeron_directory = aeron_directory_;
    {
        const auto own = archive::ArchiveClient::connect(context, platform_);
        EXPECT_EQ(own->archive_id(), client_->archive_id());
        EXPECT_NE(own->control_session_id(), client_->control_session_id());
        EXPECT_NE(own->aeron().client_id(), aeron_->client_id());
    }
    if (GetParam().udp_control) context.control_request_channel = control_channel_;
    context.control_response_channel = response_channel();
    const auto over_response = archive::ArchiveClient::connect(context, *aeron_, platform_);
    EXPECT_EQ(over_response->archive_id(), client_->archive_id());
    const auto recorded = record(10);
    EXPECT_EQ(over_response->get_stop_position(recorded.id), recorded.stop);
    const auto replayed = over_response->replay(recorded.id, response_channel(), kReplayStream);
    expect_replay(*replayed, 10);
}

INSTANTIATE_TEST_SUITE_P(Archives, ArchiveClientCalls, testing::ValuesIn(kCallSetups),
                         [](const auto& setup) { return name_of(setup.param); });

}  // namespace
}  // namespace tern::interop
