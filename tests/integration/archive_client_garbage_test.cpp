// An archive that cannot be trusted: garbage, answers that nobody asked for, answers out of turn,
// and none at all. The client stays what it is, and its proper answers are not mixed up.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "tern/wire/archive_messages.hpp"
#include "tests/support/archive_world.hpp"
#include "tests/support/raw_control.hpp"

namespace tern::testing_support {
namespace {

namespace msg = wire::archive;
using archive::ArchiveError;
using archive::AsyncArchiveClient;
using archive::Outcome;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using Message = std::vector<std::byte>;

constexpr std::int64_t kSession = 4711;
constexpr std::int64_t kNobodys = 0x5555'5555'5555;  // correlation id
constexpr const char* kResponseReplay = "aeron:ipc?control-mode=response";

msg::ControlResponse response(std::int64_t correlation_id, std::int64_t relevant_id = 0,
                              msg::ControlResponseCode code = msg::ControlResponseCode::ok,
                              std::string_view text = {}) {
    return {.control_session_id = kSession,
            .correlation_id = correlation_id,
            .relevant_id = relevant_id,
            .code = code,
            .version = kProtocolVersion,
            .error_message = text};
}

msg::RecordingDescriptor descriptor(std::int64_t correlation_id, std::int64_t recording_id) {
    return {.control_session_id = kSession,
            .correlation_id = correlation_id,
            .recording_id = recording_id,
            .stripped_channel = "aeron:ipc",
            .original_channel = "aeron:ipc",
            .source_identity = "aeron:ipc"};
}

/// Takes an archive's place at its control stream, and says what it is told to.
class FalseArchive {
  public:
    FalseArchive(client::Aeron& aeron, std::function<void()> idle)
        : aeron_(aeron),
          idle_(std::move(idle)),
          requests_(aeron.add_subscription("aeron:ipc", 10)),
          assembler_([this](ConstBytes request, const client::Header&) { on_request(request); }) {}

    void poll() {
        (void)requests_->poll(assembler_, 10);
        if (channel_.empty() || publication_) return;
        publication_ = aeron_.add_exclusive_publication(channel_, stream_id_);
    }
    void say(const Message& message) {
        for (int i = 0; i < 100'000; ++i) {
            if (publication_->offer(message) > 0) return;
            idle_();
        }
        ADD_FAILURE() << "the client does not read";
    }
    template <typename Record>
    void say(const Record& record) {
        say(encoded(record));
    }
    [[nodiscard]] bool is_heard() const { return publication_ && publication_->is_connected(); }
    /// Correlation id of the newest request of a template; -1 when there was none.
    [[nodiscard]] std::int64_t asked(wire::Template wanted) const {
        for (auto i = requests.rbegin(); i != requests.rend(); ++i) {
            if (i->first == wanted.id) return i->second;
        }
        return -1;
    }
    void hang_up() {
        publication_.reset();
        channel_.clear();
    }

    std::vector<std::pair<std::uint16_t, std::int64_t>> requests;

  private:
    void on_request(ConstBytes request) {
        const auto header = wire::MessageHeader::read(request);
        ASSERT_TRUE(header);
        std::int64_t correlation_id = 0;  // CloseSession has none
        if (header->template_id == msg::AuthConnectRequest::kId.id) {
            const auto connect = wire::decode<msg::AuthConnectRequest>(request);
            ASSERT_TRUE(connect);
            channel_ = connect->response_channel;
            stream_id_ = connect->response_stream_id;
            correlation_id = connect->correlation_id;
        } else if (request.size() >= 24) {
            correlation_id = load<std::int64_t>(request.data() + 16);
        }
        requests.emplace_back(header->template_id, correlation_id);
    }

    client::Aeron& aeron_;
    std::function<void()> idle_;
    std::unique_ptr<client::Subscription> requests_;
    std::unique_ptr<client::ExclusivePublication> publication_;
    client::FragmentAssembler<> assembler_;
    std::string channel_;
    std::int32_t stream_id_ = 0;
};

class ArchiveClientGarbage : public ArchiveWorld {
  protected:
    void SetUp() override {
        start_driver();
        auto& place = add_client();
        peer_.emplace(*place.aeron, [this] { rounds(); });
        user_ = &add_client();
    }
    ~ArchiveClientGarbage() override {
        client_.reset();
        peer_.reset();
    }

    archive::ArchiveClientContext context() {
        auto context = client_context();
        context.message_timeout_ns = 5 * kNanosPerSecond;
        context.error_handler = [this](const std::exception& error) {
            errors_.emplace_back(error.what());
        };
        return context;
    }
    void begin(archive::ArchiveClientContext context) {
        client_.reset();
        client_ = std::make_unique<AsyncArchiveClient>(std::move(context), *user_->aeron,
                                                       user_->process->platform());
    }
    void rounds(int count = 1) {
        for (int i = 0; i < count; ++i) {
            step();
            if (client_) client_->do_work();
            peer_->poll();
        }
    }
    template <typename Condition>
    void run_until(Condition&& condition, const char* what) {
        await(
            [&] {
                rounds();
                return condition();
            },
            what);
    }
    void await_asked(wire::Template request) {
        run_until([&] { return peer_->asked(request) != -1; }, "a request");
    }
    /// To where the connect request is to be answered.
    void await_connect_request() {
        run_until(
            [&] { return client_->state() == AsyncArchiveClient::State::await_connect_response; },
            "the connect request");
    }
    void answer_connect() {
        peer_->say(response(peer_->asked(msg::AuthConnectRequest::kId), kSession));
        await_asked(msg::ArchiveIdRequest::kId);
        peer_->say(response(peer_->asked(msg::ArchiveIdRequest::kId), 42));
        run_until([&] { return client_->is_connected(); }, "the connection");
    }
    void connect(archive::ArchiveClientContext context) {
        begin(std::move(context));
        await_connect_request();
        answer_connect();
    }
    void connect() { connect(context()); }
    Outcome outcome_of(std::int64_t id) {
        std::optional<Outcome> outcome;
        run_until([&] { return (outcome = client_->take_outcome(id)).has_value(); }, "an outcome");
        return *outcome;
    }
    /// Asks for a replay over a response channel; the archive is asked for a token.
    std::int64_t start_response_replay(const client::Subscription& subscription) {
        peer_->requests.clear();
        const auto id =
            client_->start_replay(1, subscription.channel(), subscription.stream_id(),
                                  {.subscription_registration_id = subscription.registration_id()});
        await_asked(msg::ReplayTokenRequest::kId);
        return id;
    }
    /// What every client must still be able to do.
    void expect_works() {
        const auto id = client_->get_start_position(1);
        rounds(3);
        peer_->say(response(id, 160));
        rounds(3);
        const auto outcome = client_->take_outcome(id);
        ASSERT_TRUE(outcome);
        EXPECT_TRUE(outcome->ok());
        EXPECT_EQ(outcome->relevant_id, 160);
    }

    Client* user_ = nullptr;
    std::optional<FalseArchive> peer_;
    std::unique_ptr<AsyncArchiveClient> client_;
    std::vector<std::string> errors_;
};

/// Everything an archive says, to be spoiled.
std::vector<Message> sayings() {
    return {encoded(response(kNobodys)),
            encoded(response(kNobodys, 5, msg::ControlResponseCode::error, "an error")),
            encoded(msg::Challenge{.control_session_id = kSession,
                                   .correlation_id = kNobodys,
                                   .encoded_challenge = as_bytes(std::string_view("who?"))}),
            encoded(descriptor(kNobodys, 1)),
            encoded(msg::RecordingSubscriptionDescriptor{.control_session_id = kSession,
                                                         .correlation_id = kNobodys,
                                                         .subscription_id = 3,
                                                         .stream_id = 4,
                                                         .stripped_channel = "aeron:ipc"}),
            encoded(msg::RecordingSignalEvent{.control_session_id = kSession,
                                              .correlation_id = kNobodys,
                                              .recording_id = 1,
                                              .subscription_id = 2,
                                              .position = 3,
                                              .signal = msg::RecordingSignal::start}),
            encoded(msg::Ping{.control_session_id = kSession})};
}

/// Whose client is told as much of it as an answer holds.
TEST_F(ArchiveClientGarbage, OfAnyLengthEndsAReplication) {
    context_.local_control_stream_id = 12;
    start_archive();
    auto replicator = context();
    replicator.control_request_channel = context_.control_channel;
    replicator.control_response_channel = "aeron:udp?endpoint=127.0.0.1:0";
    auto& client = add_client();
    ArchiveWorld::connect(client, std::move(replicator));
    client.archive->replicate(0, 10, "aeron:ipc", {});
    await_asked(msg::AuthConnectRequest::kId);
    run_until([&] { return peer_->is_heard(); }, "the replication's client");
    peer_->say(response(peer_->asked(msg::AuthConnectRequest::kId), kSession));
    await_asked(msg::ArchiveIdRequest::kId);
    peer_->say(response(peer_->asked(msg::ArchiveIdRequest::kId), 42));
    await_asked(msg::ListRecordingRequest::kId);
    peer_->say(response(kNobodys, 0, msg::ControlResponseCode::error, std::string(8'140, 'x')));
    constexpr int kReplicateEnd = 7;
    run_until([&] { return has_signal(kReplicateEnd, -1); }, "the replication's end");
    EXPECT_THAT(errors_, ElementsAre(HasSubstr("xxx")));
}

TEST_F(ArchiveClientGarbage, IsReportedOrIgnored) {
    const auto spoil = [&](std::mt19937& random) {
        auto all = sayings();
        Message message = all[random() % all.size()];
        switch (random() % 4) {
            case 0:
                message.resize(random() % (message.size() + 1));
                break;
            case 1:
                message.resize(message.size() + random() % 64);
                break;
            case 2:
                for (std::byte& byte : message) byte = static_cast<std::byte>(random());
                break;
            default:
                for (auto flips = 1 + random() % 8; flips > 0; --flips) {
                    const auto at = random() % message.size();
                    message[at] ^= static_cast<std::byte>(1 << random() % 8);
                }
        }
        return message;
    };
    std::mt19937 random(7);
    begin(context());
    await_connect_request();
    for (int i = 0; i < 500; ++i) peer_->say(spoil(random));
    answer_connect();
    const auto request = client_->get_stop_position(1);
    const auto listing = client_->list_recordings(
        0, 10, [](const auto&) { ADD_FAILURE() << "a descriptor of somebody else's"; });
    for (int i = 0; i < 5000; ++i) peer_->say(spoil(random));
    rounds(50);
    EXPECT_TRUE(client_->is_connected()) << client_->error();
    EXPECT_FALSE(client_->take_outcome(request));
    EXPECT_FALSE(client_->take_outcome(listing));
    EXPECT_THAT(errors_, testing::Contains(HasSubstr("malformed response")));
    EXPECT_THAT(errors_, testing::Contains(HasSubstr("unexpected schema")));
    expect_works();
}

TEST_F(ArchiveClientGarbage, OthersAnswersAreNotOnes) {
    connect();
    int seen = 0;
    const auto listing = client_->list_recordings(0, 2, [&](const auto&) { ++seen; });
    const auto position = client_->get_start_position(1);
    rounds(3);
    auto foreign = response(position, 5);
    foreign.control_session_id = kSession + 1;
    peer_->say(foreign);
    auto foreign_descriptor = descriptor(listing, 1);
    foreign_descriptor.control_session_id = kSession + 1;
    peer_->say(foreign_descriptor);
    peer_->say(descriptor(position, 1));  // of what is no listing
    peer_->say(response(kNobodys, 5));
    peer_->say(msg::Challenge{.control_session_id = kSession + 1,
                              .correlation_id = peer_->asked(msg::ArchiveIdRequest::kId)});
    rounds(5);
    EXPECT_EQ(seen, 0);
    EXPECT_FALSE(client_->take_outcome(position));
    EXPECT_TRUE(client_->is_connected());
    EXPECT_EQ(client_->control_session_id(), kSession);

    // More than were asked for, and an end after the end.
    for (int id = 0; id < 5; ++id) peer_->say(descriptor(listing, id));
    peer_->say(response(listing, 9, msg::ControlResponseCode::recording_unknown));
    peer_->say(response(position, 5));
    peer_->say(response(position, 6));
    rounds(5);
    EXPECT_EQ(seen, 2);
    EXPECT_EQ(client_->take_outcome(listing)->relevant_id, 2);
    EXPECT_EQ(client_->take_outcome(position)->relevant_id, 5);
    EXPECT_FALSE(client_->take_outcome(position));
    expect_works();
}

TEST_F(ArchiveClientGarbage, AnswersOfTheWrongKind) {
    connect();
    const auto list = [&](msg::ControlResponseCode code) {
        const auto id = client_->list_recordings(0, 2, [](const auto&) {});
        rounds(3);
        peer_->say(response(id, 1, code, "text"));
        rounds(3);
        return client_->take_outcome(id)->status;
    };
    EXPECT_EQ(list(msg::ControlResponseCode::error), Outcome::Status::error);
    EXPECT_EQ(list(msg::ControlResponseCode::ok), Outcome::Status::ok);
    const auto id = client_->get_start_position(1);
    rounds(3);
    peer_->say(response(id, 1, msg::ControlResponseCode::subscription_unknown));
    rounds(3);
    EXPECT_EQ(client_->take_outcome(id)->status, Outcome::Status::unknown);
    expect_works();
}

TEST_F(ArchiveClientGarbage, ARefusalIsFinal) {
    begin(context());
    await_connect_request();
    const auto id = peer_->asked(msg::AuthConnectRequest::kId);
    peer_->say(response(id, 10, msg::ControlResponseCode::error, "authentication rejected"));
    peer_->say(response(id, kSession));
    peer_->say(msg::Challenge{.control_session_id = kSession, .correlation_id = id});
    rounds(10);
    EXPECT_TRUE(client_->is_failed());
    EXPECT_EQ(client_->error_code(), 10);
    EXPECT_EQ(peer_->asked(msg::ArchiveIdRequest::kId), -1);
    client_->begin_close();
    await_asked(msg::CloseSessionRequest::kId);
    peer_->hang_up();
    run_until([&] { return client_->is_closed(); }, "the close");
}

TEST_F(ArchiveClientGarbage, ChallengesWithoutEndEndAtTheTimeOut) {
    begin(context());
    await_connect_request();
    std::int64_t asked = peer_->asked(msg::AuthConnectRequest::kId);
    while (!client_->is_failed()) {
        peer_->say(msg::Challenge{.control_session_id = kSession, .correlation_id = asked});
        pass(100 * kNanosPerMilli);
        rounds(5);
        ASSERT_GT(peer_->asked(msg::ChallengeResponse::kId), 0);
        asked = peer_->asked(msg::ChallengeResponse::kId);
    }
    EXPECT_THAT(client_->error(), HasSubstr("archive connect timeout"));
    EXPECT_EQ(client_->error_code(), 0) << "it is not the archive's";
}

/// Also with the code that says nothing.
TEST_F(ArchiveClientGarbage, ARefusalIsToldAsTheArchives) {
    const auto answer = [&](int) {
        rounds();
        const auto id = peer_->asked(msg::AuthConnectRequest::kId);
        if (id == -1 || !peer_->is_heard()) return;
        peer_->say(response(id, 0, msg::ControlResponseCode::error, "invalid client version"));
    };
    try {
        (void)archive::ArchiveClient::connect(context(), *user_->aeron, user_->process->platform(),
                                              answer);
        FAIL() << "let in";
    } catch (const ArchiveError& refused) {
        EXPECT_EQ(refused.code(), 0);
        EXPECT_STREQ(refused.what(), "invalid client version");
    }
}

TEST_F(ArchiveClientGarbage, ErrorsThatNobodyTakesAreBounded) {
    auto quiet = context();
    quiet.error_handler = {};
    connect(std::move(quiet));
    constexpr int kErrors = 3 * AsyncArchiveClient::kMaxKeptErrors;
    for (int i = 0; i < kErrors; ++i) {
        peer_->say(response(kNobodys + i, 14, msg::ControlResponseCode::error, "failed"));
    }
    rounds(50);
    std::vector<archive::ErrorResponse> kept;
    while (auto error = client_->take_error()) kept.push_back(*error);
    ASSERT_THAT(kept, SizeIs(AsyncArchiveClient::kMaxKeptErrors));
    EXPECT_EQ(kept.back().correlation_id, kNobodys + kErrors - 1);
    EXPECT_EQ(kept.back().code, 14);
    EXPECT_EQ(kept.back().message, "failed");
    expect_works();
}

// Aeron 1.47 sends this error if it sees a subscriber leave before it sees the request to stop.
TEST_F(ArchiveClientGarbage, AReplayWhoseSubscriberLeftIsNoError) {
    auto quiet = context();
    quiet.error_handler = {};
    connect(std::move(quiet));
    peer_->say(
        response(kNobodys, 0, msg::ControlResponseCode::error,
                 "stream closed before replay complete, recordingId=1, sessionId=12357309952"));
    peer_->say(response(kNobodys + 1, 0, msg::ControlResponseCode::error, "failed"));
    rounds(5);
    const auto error = client_->take_error();
    ASSERT_TRUE(error);
    EXPECT_EQ(error->message, "failed");
}

TEST_F(ArchiveClientGarbage, ErrorsGoToTheHandlerWithWhatTheyBelongTo) {
    std::vector<std::pair<std::int64_t, std::int32_t>> seen;
    auto told = context();
    told.error_handler = [&](const std::exception& error) {
        const auto* refused = dynamic_cast<const ArchiveError*>(&error);
        ASSERT_NE(refused, nullptr) << error.what();
        seen.emplace_back(refused->correlation_id(), refused->code());
    };
    connect(std::move(told));
    peer_->say(response(kNobodys, 14, msg::ControlResponseCode::error, "failed"));
    rounds(5);
    EXPECT_THAT(seen, ElementsAre(std::pair(kNobodys, 14)));
    EXPECT_FALSE(client_->take_error());
}

TEST_F(ArchiveClientGarbage, ConsumersMayThrowAskAbandonAndCloseButNotWork) {
    connect();
    int seen = 0;
    std::int64_t listing = -1;
    std::int64_t from_within = -1;
    listing = client_->list_recordings(0, 5, [&](const auto& recording) {
        ++seen;
        if (recording.recording_id == 0) throw std::runtime_error("the consumer's own");
        if (recording.recording_id == 1) {
            EXPECT_THROW(client_->do_work(), Error);
        }
        if (recording.recording_id == 2) from_within = client_->get_start_position(7);
        if (recording.recording_id == 3) client_->abandon(listing);
    });
    rounds(3);
    for (int id = 0; id < 5; ++id) peer_->say(descriptor(listing, id));
    rounds(5);
    EXPECT_EQ(seen, 4) << "not called any more once abandoned";
    EXPECT_THAT(errors_, ElementsAre("the consumer's own"));
    peer_->say(response(from_within, 32));
    rounds(5);
    EXPECT_EQ(client_->take_outcome(from_within)->relevant_id, 32);

    const auto last = client_->list_recordings(0, 5, [&](const auto&) { client_->begin_close(); });
    rounds(3);
    peer_->say(descriptor(last, 1));
    peer_->say(descriptor(last, 2));
    await_asked(msg::CloseSessionRequest::kId);
    peer_->hang_up();
    run_until([&] { return client_->is_closed(); }, "the close");
    EXPECT_EQ(client_->take_outcome(last)->status, Outcome::Status::disconnected);
}

/// A replay over a response channel of an archive that gives no token, a bad one, or no answer.
TEST_F(ArchiveClientGarbage, ReplaysOverResponseChannelsFailInTime) {
    connect();
    const auto subscription = user_->aeron->add_subscription(kResponseReplay, 99);
    const auto start = [&] { return start_response_replay(*subscription); };
    auto id = start();
    EXPECT_EQ(outcome_of(id).status, Outcome::Status::timed_out);

    id = start();
    peer_->say(response(peer_->asked(msg::ReplayTokenRequest::kId), 5,
                        msg::ControlResponseCode::error, "no such recording"));
    const auto refused = outcome_of(id);
    EXPECT_EQ(refused.status, Outcome::Status::error);
    EXPECT_EQ(refused.message, "no such recording");

    id = start();
    peer_->say(response(peer_->asked(msg::ReplayTokenRequest::kId), 77));
    await_asked(msg::ReplayRequest::kId);
    EXPECT_EQ(peer_->asked(msg::ReplayRequest::kId), id);
    EXPECT_EQ(outcome_of(id).status, Outcome::Status::timed_out);

    id = start();
    peer_->say(response(peer_->asked(msg::ReplayTokenRequest::kId), 77));
    await_asked(msg::ReplayRequest::kId);
    peer_->say(response(id, 99));
    EXPECT_EQ(outcome_of(id).relevant_id, 99);
    expect_works();
}

/// Other outcomes that wait to be taken are not touched.
TEST_F(ArchiveClientGarbage, ARefusedTokenAnswersItsReplay) {
    connect();
    const auto untaken = client_->get_start_position(1);
    rounds(3);
    peer_->say(response(untaken, 160));
    rounds(3);
    const auto subscription = user_->aeron->add_subscription(kResponseReplay, 99);
    const auto replay = start_response_replay(*subscription);
    peer_->say(response(peer_->asked(msg::ReplayTokenRequest::kId), 13,
                        msg::ControlResponseCode::error, "unauthorised action"));
    EXPECT_EQ(outcome_of(replay).message, "unauthorised action");
    EXPECT_EQ(outcome_of(untaken).relevant_id, 160);
}

/// The archive does one listing at a time: others have time until it has come to them.
TEST_F(ArchiveClientGarbage, ListingsThatWaitTheirTurnDoNotTimeOutMeanwhile) {
    connect();
    const auto list = [&] { return client_->list_recordings(0, 10, [](const auto&) {}); };
    const auto long_one = list();
    const auto next = list();
    const auto last = client_->update_channel(1, "aeron:ipc");
    for (int id = 0; id < 10; ++id) {
        pass(3 * kNanosPerSecond);
        peer_->say(descriptor(long_one, id));
        rounds(3);
    }
    EXPECT_EQ(outcome_of(long_one).relevant_id, 10);
    for (const auto request : {next, last}) {
        pass(3 * kNanosPerSecond);
        peer_->say(response(request, 1));
        EXPECT_TRUE(outcome_of(request).ok());
    }

    const auto before = now_ns();
    const auto unanswered = list();
    const auto behind = list();
    EXPECT_EQ(outcome_of(unanswered).status, Outcome::Status::timed_out);
    EXPECT_EQ(outcome_of(behind).status, Outcome::Status::timed_out);
    EXPECT_LT(now_ns() - before, 6 * kNanosPerSecond) << "one after the other";
}

/// An archive that does not end the session: the client does not wait for ever.
TEST_F(ArchiveClientGarbage, AnArchiveThatDoesNotLetGo) {
    connect();
    client_->begin_close();
    await_asked(msg::CloseSessionRequest::kId);
    const auto before = now_ns();
    run_until([&] { return client_->is_closed(); }, "the close");
    EXPECT_LT(now_ns() - before, 6 * kNanosPerSecond);
}

/// Nobody can be told any more to stop the replay.
TEST_F(ArchiveClientGarbage, ClosesAfterItsAeronClient) {
    connect();
    const auto replay = client_->start_replay(1, "aeron:ipc", 99, {});
    rounds(3);
    peer_->say(response(replay, 8));
    rounds(3);
    user_->aeron->close();
    EXPECT_NO_THROW(client_->begin_close());
    run_until([&] { return client_->is_closed(); }, "the close");
}

/// A replay that is asked for and not heard of when the client closes is stopped when it begins.
TEST_F(ArchiveClientGarbage, ClosingStopsReplaysThatNobodyKnowsOf) {
    connect();
    const auto answered = client_->start_replay(1, "aeron:ipc", 99, {});
    rounds(3);
    peer_->say(response(answered, 8));
    rounds(3);
    const auto pending = client_->start_replay(2, "aeron:ipc", 99, {});
    rounds(3);
    peer_->requests.clear();
    client_->begin_close();
    await_asked(msg::StopReplayRequest::kId);
    EXPECT_EQ(peer_->asked(msg::CloseSessionRequest::kId), -1);
    peer_->say(response(peer_->asked(msg::StopReplayRequest::kId)));
    peer_->requests.clear();
    peer_->say(response(pending, 9));
    await_asked(msg::StopReplayRequest::kId);
    peer_->say(response(peer_->asked(msg::StopReplayRequest::kId)));
    await_asked(msg::CloseSessionRequest::kId);
    peer_->hang_up();
    run_until([&] { return client_->is_closed(); }, "the close");
}

}  // namespace
}  // namespace tern::testing_support
