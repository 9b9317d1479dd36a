// However our archive client closes, and whatever is under way when it does, nothing of it is in
// the archive's error log: upstream's archive and ours.

#include "archive_interop.hpp"
#include "tests/support/free_endpoint.hpp"

namespace tern::interop {
namespace {

using archive::ArchiveThreadingMode;
using archive::AsyncArchiveClient;
using archive::SourceLocation;
using State = AsyncArchiveClient::State;

constexpr std::int32_t kNobodysStream = 7777;

class ArchiveClientCloses : public ArchiveFixture,
                            public ::testing::WithParamInterface<ArchiveSetup> {
  protected:
    void SetUp() override {
        // Upstream's archive on a busy machine takes its time.
        connect_timeout_ns_ = (GetParam().stack == Stack::java ? 4 : 1) * kNanosPerSecond;
        start(GetParam());
    }

    /// The Java archive, and with it its error log, is shared by the tests of the suite.
    void TearDown() override {
        if (!has_left_warnings_) return;
        stop();
        java_archive_.reset();
    }
    bool has_left_warnings_ = false;

    /// The time-outs of all sessions and replays that came before have passed when the archive
    /// gives up a replay that nobody takes, which it tells its error log, too.
    std::vector<std::string> errors_after_timeouts() {
        const auto id = record(1).id;
        const auto nobody = "aeron:udp?endpoint=" + free_endpoint(platform_);
        client_->start_replay(id, nobody, kNobodysStream);
        std::optional<archive::ErrorResponse> error;
        await([&] { return (error = client_->poll_for_error_response()).has_value(); },
              "the replay to be given up");
        EXPECT_THAT(error->message, testing::HasSubstr("no connection established"));
        auto errors = archive_errors();
        const auto given_up = fmt::format("replayStreamId={}", kNobodysStream);
        std::erase_if(errors, [&](const auto& text) { return text.contains(given_up); });
        return errors;
    }
    void expect_no_errors() { EXPECT_THAT(errors_after_timeouts(), testing::IsEmpty()); }

    std::unique_ptr<AsyncArchiveClient> begin_connect() {
        return std::make_unique<AsyncArchiveClient>(client_context(), *aeron_, platform_);
    }
    void await_connected(AsyncArchiveClient& client) {
        await_with(
            client, [&] { return client.is_connected(); }, "a connection");
    }
    void close(AsyncArchiveClient& client) {
        client.begin_close();
        await_with(
            client, [&] { return client.is_closed(); }, "the close");
    }
    template <typename Condition>
    void await_with(AsyncArchiveClient& client, Condition&& condition, const char* what) {
        await(
            [&] {
                client.do_work();
                return condition();
            },
            what);
    }

    using Request = std::function<std::int64_t(AsyncArchiveClient&)>;
    /// One of each kind, some of which are refused; none changes what others ask for.
    std::vector<Request> requests() {
        const auto id = record(30).id;
        const auto purged = record(1).id;
        const auto other = record(1).id;
        const auto udp = "aeron:udp?endpoint=" + free_endpoint(platform_);
        const auto none = [](const auto&) {};
        const auto start = [](AsyncArchiveClient& c) {
            return c.start_recording("aeron:ipc", 5001, SourceLocation::local, true);
        };
        return {
            start,
            start,
            [=](auto& c) {
                return c.extend_recording(id, "aeron:ipc", 5002, SourceLocation::local, true);
            },
            [=](auto& c) { return c.stop_recording("aeron:ipc", 5001); },
            [=](auto& c) { return c.stop_recording(12345); },
            [=](auto& c) { return c.stop_recording_by_identity(id); },
            [=](auto& c) { return c.start_replay(id, "aeron:ipc", 5003, {}); },
            [=](auto& c) { return c.start_replay(id, udp, 5004, {}); },
            [=](auto& c) { return c.start_replay(98765, udp, 5004, {}); },
            [=](auto& c) { return c.request_replay_token(id); },
            [=](auto& c) { return c.stop_replay(12345); },
            [=](auto& c) { return c.stop_all_replays(id); },
            [=](auto& c) { return c.get_recording_position(id); },
            [=](auto& c) { return c.get_start_position(98765); },
            [=](auto& c) { return c.get_stop_position(id); },
            [=](auto& c) { return c.get_max_recorded_position(id); },
            [=](auto& c) { return c.find_last_matching_recording(0, "ipc", kStream, 1); },
            [=](auto& c) { return c.list_recordings(0, INT32_MAX, none); },
            [=](auto& c) { return c.list_recordings_for_uri(0, 1000, "ipc", kStream, none); },
            [=](auto& c) { return c.list_recording(id, none); },
            [=](auto& c) { return c.list_recording_subscriptions(0, 9, "", 0, false, none); },
            [=](auto& c) { return c.update_channel(other, "aeron:ipc?alias=other"); },
            [=](auto& c) { return c.truncate_recording(other, 0); },
            [=](auto& c) { return c.purge_recording(purged); },
            [=](auto& c) { return c.detach_segments(id, 128 * 1024); },
            [=](auto& c) { return c.delete_detached_segments(id); },
            [=](auto& c) { return c.purge_segments(id, 128 * 1024); },
            [=](auto& c) { return c.attach_segments(id); },
            [=](auto& c) { return c.migrate_segments(id, other); },
            [=](auto& c) { return c.stop_replication(12345); },
        };
    }
};

TEST_P(ArchiveClientCloses, WhileItConnects) {
    for (int state = 0; state <= static_cast<int>(State::connected); ++state) {
        const auto reach = [&] {
            auto client = begin_connect();
            await_with(
                *client, [&] { return static_cast<int>(client->state()) >= state; },
                "a state of connecting");
            return client;
        };
        close(*reach());
    }
    expect_no_errors();
}

TEST_P(ArchiveClientCloses, WhileARequestIsUnderWay) {
    for (const Request& request : requests()) {
        auto client = begin_connect();
        await_connected(*client);
        (void)request(*client);
        close(*client);
    }
    expect_no_errors();
}

TEST_P(ArchiveClientCloses, WhileEverythingIsUnderWay) {
    const auto all = requests();
    for (int pause = 0; pause < 20; ++pause) {
        auto client = begin_connect();
        await_connected(*client);
        for (const Request& request : all) (void)request(*client);
        for (int i = 0; i < pause; ++i) {
            client->do_work();
            step();
        }
        close(*client);
    }
    expect_no_errors();
}

/// The outcome of the first, which may be there too, is not taken.
TEST_P(ArchiveClientCloses, OnceALaterRequestWasAnswered) {
    const auto id = record(1).id;
    for (const Request& request : requests()) {
        auto client = begin_connect();
        await_connected(*client);
        (void)request(*client);
        const auto later = client->get_stop_position(id);
        await_with(
            *client, [&] { return client->take_outcome(later).has_value(); }, "the answer");
        close(*client);
    }
    expect_no_errors();
}

TEST_P(ArchiveClientCloses, WithReplaysThatGoOn) {
    const auto recorded = record(30);
    const bool udp = GetParam().udp_control;
    const auto response =
        udp ? "aeron:udp?control-mode=response|control=" + free_endpoint(platform_)
            : "aeron:ipc?control-mode=response";
    for (const auto& channel : {std::string("aeron:ipc"), response}) {
        for (const bool replay_first : {true, false}) {
            auto client = connect();
            auto replayed = client->replay(recorded.id, channel, kReplayStream,
                                           {.position = 0, .length = INT64_MAX});
            testing_support::StreamCheck check;
            expect_messages(*replayed, check, 30);
            if (replay_first) replayed.reset();
            client->close();
        }
    }
    // Over the response channel, the request still on its way.
    for (int pause = 0; pause < 30; ++pause) {
        auto subscription = aeron_->add_subscription(response, kReplayStream);
        auto client = begin_connect();
        await_connected(*client);
        (void)client->start_replay(
            recorded.id, response, kReplayStream,
            {.subscription_registration_id = subscription->registration_id()});
        for (int i = 0; i < pause; ++i) {
            client->do_work();
            step();
        }
        close(*client);
    }
    expect_no_errors();
}

TEST_P(ArchiveClientCloses, WithAListingOpen) {
    record(1);
    record(1);
    for (int after = 0; after < 5; ++after) {
        auto client = begin_connect();
        await_connected(*client);
        int seen = 0;
        // From within the listing, too, and more listings wait behind it.
        for (int i = 0; i < 3; ++i) {
            (void)client->list_recordings(0, 1000, [&](const auto&) {
                if (++seen == after) client->begin_close();
            });
        }
        if (after == 0) client->begin_close();
        await_with(
            *client, [&] { return seen >= after || client->is_closed(); }, "a descriptor");
        close(*client);
    }
    expect_no_errors();
}

TEST_P(ArchiveClientCloses, AfterItsAeronClient) {
    client::Context context;
    context.aeron_directory = aeron_directory_;
    for (int i = 0; i < 3; ++i) {
        auto aeron = client::Aeron::connect(context, platform_);
        auto client = archive::ArchiveClient::connect(client_context(), *aeron, platform_);
        (void)client->async().list_recordings(0, 1000, [](const auto&) {});
        aeron->close();
        client->close();
    }
    auto errors = errors_after_timeouts();
    if (is_archive_of_aeron_147()) {
        has_left_warnings_ = true;
        // It warns about every client that disappears, and these could not send a close request.
        EXPECT_LE(std::erase_if(errors,
                                [](const auto& text) {
                                    return text.contains("WARN - controlSessionId=") &&
                                           text.contains(" terminated: ");
                                }),
                  3U);
    }
    EXPECT_THAT(errors, testing::IsEmpty());
}

constexpr ArchiveSetup kCloseSetups[] = {
    {Stack::tern, ArchiveThreadingMode::shared, false},
    {Stack::tern, ArchiveThreadingMode::dedicated, true},
    {Stack::java, ArchiveThreadingMode::shared, false},
    {Stack::java, ArchiveThreadingMode::shared, true},
};
INSTANTIATE_TEST_SUITE_P(Archives, ArchiveClientCloses, testing::ValuesIn(kCloseSetups),
                         [](const auto& setup) { return name_of(setup.param); });

}  // namespace
}  // namespace tern::interop
