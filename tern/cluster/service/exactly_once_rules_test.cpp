// The client's window against the service's table, with the network in the test's hands.

#include <gmock/gmock.h>

#include <memory>
#include <string>
#include <vector>

#include "tern/cluster/client/call_window.hpp"
#include "tern/cluster/service/reply_table.hpp"

namespace tern::cluster {
namespace {

class ExactlyOnceRules : public ::testing::Test {
  protected:
    using Texts = std::vector<std::string>;
    using Statuses = std::vector<CallStatus>;
    using Kind = CallEnvelope::Kind;
    static constexpr std::int64_t kClientTimeoutNs = 20 * kNanosPerSecond;

    struct Counting final : platform::Random {
        std::uint64_t next_u64() noexcept override { return ++last; }
        std::uint64_t last = 0;
    };

    void limit(const ExactlyOnceLimits& limits) { table_ = std::make_unique<ReplyTable>(limits); }
    void call(std::string_view command) { ASSERT_TRUE(window_.add(as_bytes(command))); }
    Texts requests() {
        window_.advance(now_ns_);
        Texts messages;
        for (auto next = window_.next_message(); !next.empty(); next = window_.next_message()) {
            messages.emplace_back(as_text(next));
            window_.on_sent();
        }
        return messages;
    }
    /// The service replies with the command and the number of commands so far.
    Texts serve(const Texts& messages) {
        Texts responses;
        for (const std::string& message : messages) {
            const CallEnvelope request = CallEnvelope::read(as_bytes(message)).value();
            const auto decision = table_->decide(request, session_id_, now_ns_);
            if (!decision.response.empty()) responses.emplace_back(as_text(decision.response));
            if (!decision.is_new_command) continue;
            applied_.push_back(message.substr(CallEnvelope::kLength));
            responses.push_back(encode(request.response(Kind::applied)) + applied_.back() +
                                std::to_string(applied_.size()));
            table_->store(as_bytes(responses.back()));
        }
        return responses;
    }
    void deliver(const Texts& responses) {
        for (const std::string& response : responses) window_.on_message(as_bytes(response));
    }
    void settle() {
        for (Texts sent = requests(); !sent.empty(); sent = requests()) deliver(serve(sent));
    }
    void register_client() {
        call("first");
        settle();
        applied_.clear();
        statuses_.clear();
        texts_.clear();
    }
    [[nodiscard]] Texts save() const {
        Texts records;
        table_->save([&](ConstBytes record) { records.emplace_back(as_text(record)); });
        return records;
    }
    void load(const Texts& records) {
        limit({.client_timeout_ns = kClientTimeoutNs});
        for (const std::string& record : records) {
            EXPECT_EQ(table_->load(as_bytes(record)), &record == &records.back());
        }
    }
    static std::string encode(const CallEnvelope& envelope) {
        std::string message(CallEnvelope::kLength, '\0');
        envelope.write(std::as_writable_bytes(std::span(message)));
        return message;
    }
    Kind response_to(const CallEnvelope& request) {
        return CallEnvelope::read(as_bytes(serve({encode(request)}).at(0))).value().kind;
    }

    std::int64_t now_ns_ = kNanosPerSecond;
    std::int64_t session_id_ = 1;
    Texts applied_;
    Statuses statuses_;
    Texts texts_;  // replies and errors
    bool is_callback_throwing_ = false;
    Counting random_;
    std::unique_ptr<ReplyTable> table_ =
        std::make_unique<ReplyTable>(ExactlyOnceLimits{.client_timeout_ns = kClientTimeoutNs});
    CallWindow window_{
        {.on_result =
             [this](const CallResult& result) {
                 statuses_.push_back(result.status);
                 texts_.emplace_back(result.error.empty() ? as_text(result.reply) : result.error);
                 if (std::exchange(is_callback_throwing_, false)) throw Error("callback");
             },
         .timeout_ns = 60 * kNanosPerSecond,
         .max_calls = 4,
         .max_bytes = 1000},
        random_};
};

TEST_F(ExactlyOnceRules, ANewClientWithTheIdOfAnOldOneGetsItsOwnReply) {
    const auto registered =
        serve({encode({.kind = Kind::register_client, .client = random_.last})});
    const auto registration = CallEnvelope::read(as_bytes(registered.at(0))).value().registration;
    serve({encode({.sequence = 1,
                   .kind = Kind::command,
                   .client = random_.last,
                   .registration = registration}) +
           "old"});
    call("new");
    settle();
    EXPECT_EQ(applied_, (Texts{"old", "new"}));
    EXPECT_EQ(texts_, Texts{"new2"});
}

TEST_F(ExactlyOnceRules, OnlyTheSessionThatRegisteredAnIdMayRepeatTheRegistration) {
    const CallEnvelope request{.kind = Kind::register_client, .client = 7};
    EXPECT_EQ(response_to(request), Kind::registered);
    EXPECT_EQ(response_to(request), Kind::registered);
    ++session_id_;
    EXPECT_EQ(response_to(request), Kind::table_full);
    load(save());
    EXPECT_EQ(response_to(request), Kind::table_full);
}

TEST_F(ExactlyOnceRules, TheEnvelopeHasTheDocumentedBytes) {
    using namespace std::string_literals;
    EXPECT_EQ(encode({.sequence = 5,
                      .kind = Kind::command,
                      .client = 6,
                      .registration = 7,
                      .unanswered = 2}),
              "\5\0\0\0\0\0\0\0\xF7ONCE\x9C\1\3\6\0\0\0\0\0\0\0\7\0\0\0\2\0\0\0"s);
    EXPECT_FALSE(CallEnvelope::read(as_bytes(encode({}).substr(0, 31))));
    EXPECT_FALSE(CallEnvelope::read(as_bytes(std::string(32, '\0'))));
}

TEST_F(ExactlyOnceRules, ResentCommandsGetTheirOriginalRepliesAfterASnapshot) {
    register_client();
    for (const char* command : {"a", "b", "c"}) call(command);
    const Texts sent = requests();
    serve({sent[0], sent[1]});  // The leader dies with two replies and one command.
    const Texts snapshot = save();
    load(snapshot);
    EXPECT_EQ(save(), snapshot);
    window_.resend();
    settle();
    EXPECT_EQ(applied_, (Texts{"a", "b", "c"}));
    EXPECT_EQ(texts_, (Texts{"a1", "b2", "c3"}));
}

TEST_F(ExactlyOnceRules, ALostCommandIsResentBeforeLaterOnesApply) {
    register_client();
    call("a");
    call("b");
    deliver(serve({requests()[1]}));
    settle();
    EXPECT_TRUE(applied_.empty());
    now_ns_ += CallWindow::kFirstResendDelayNs;
    settle();
    EXPECT_EQ(texts_, (Texts{"a1", "b2"}));
}

TEST_F(ExactlyOnceRules, ARepeatedRegistrationMakesOneClientAndResetsNothing) {
    call("a");
    deliver(serve(requests()));
    const Texts registration = requests();
    serve(registration);
    now_ns_ += kNanosPerMilli;
    window_.resend();
    deliver(serve(requests()));
    serve(requests());
    deliver(serve(registration));
    window_.resend();
    settle();
    EXPECT_EQ(table_->client_count(), 1U);
    EXPECT_EQ(applied_, Texts{"a"});
    EXPECT_EQ(texts_, Texts{"a1"});
}

TEST_F(ExactlyOnceRules, AnEvictedClientLearnsThatTheOutcomeIsUnknown) {
    call("a");
    deliver(serve(requests()));
    const Texts registration = requests();
    deliver(serve(registration));
    serve(requests());
    now_ns_ += kClientTimeoutNs;
    serve(registration);  // a delayed copy
    window_.resend();
    const Texts resent = requests();
    call("b");
    deliver(serve(resent));
    settle();
    EXPECT_EQ(applied_, (Texts{"a", "b"}));
    EXPECT_EQ(statuses_, (Statuses{CallStatus::outcome_unknown, CallStatus::ok}));
}

TEST_F(ExactlyOnceRules, AThrowingCallbackDoesNotRepeatAnEvictedClientsCommands) {
    register_client();
    call("a");
    call("b");
    serve(requests());
    now_ns_ += kClientTimeoutNs;
    window_.resend();
    is_callback_throwing_ = true;
    EXPECT_THROW(settle(), Error);
    settle();
    EXPECT_EQ(applied_, (Texts{"a", "b"}));
    EXPECT_EQ(statuses_, Statuses(2, CallStatus::outcome_unknown));
}

TEST_F(ExactlyOnceRules, AnIdleClientRegistersAgainBeforeItsNextCall) {
    register_client();
    now_ns_ += 2 * kClientTimeoutNs;
    call("a");
    settle();
    EXPECT_EQ(texts_, Texts{"a1"});
}

TEST_F(ExactlyOnceRules, ACommandThatTimedOutIsNotAppliedAfterALaterOne) {
    limit({});
    register_client();
    call("a");
    const Texts delayed = requests();
    now_ns_ += 60 * kNanosPerSecond;
    call("b");
    settle();
    serve(delayed);
    EXPECT_EQ(applied_, Texts{"b"});
    EXPECT_EQ(statuses_, (Statuses{CallStatus::outcome_unknown, CallStatus::ok}));
}

TEST_F(ExactlyOnceRules, AFullTableRefusesClientsAndEvictsNone) {
    limit({.client_timeout_ns = kClientTimeoutNs, .max_clients = 1});
    EXPECT_EQ(response_to({.kind = Kind::register_client, .client = 99}), Kind::registered);
    call("a");
    settle();
    now_ns_ += kClientTimeoutNs;
    call("b");
    settle();
    EXPECT_EQ(statuses_, (Statuses{CallStatus::not_applied, CallStatus::ok}));
}

TEST_F(ExactlyOnceRules, RepliesBeyondTheByteLimitsAreLostButNotAppliedAgain) {
    for (const auto& limits :
         {ExactlyOnceLimits{.max_bytes_per_client = 70}, ExactlyOnceLimits{.max_bytes = 70}}) {
        limit(limits);
        now_ns_ += limits.client_timeout_ns;
        register_client();
        for (const char* command : {"a", "b", "c"}) call(command);
        serve(requests());
        EXPECT_LE(table_->stored_bytes(), 70U);
        window_.resend();
        settle();
        EXPECT_EQ(applied_, (Texts{"a", "b", "c"}));
        EXPECT_EQ(statuses_, (Statuses{CallStatus::reply_lost, CallStatus::ok, CallStatus::ok}));
    }
}

TEST_F(ExactlyOnceRules, AcknowledgedRepliesAndClosedClientsAreForgotten) {
    for (int i = 0; i < 100; ++i) register_client();
    EXPECT_EQ(table_->stored_bytes(), CallEnvelope::kLength + std::string_view("first1").size());
    serve({std::string(as_text(window_.farewell()))});
    EXPECT_EQ(table_->stored_bytes(), 0U);
    EXPECT_EQ(save(), Texts{});
}

TEST_F(ExactlyOnceRules, TheWindowIsBoundedByCallsAndBytes) {
    for (int i = 0; i < 4; ++i) call("a");
    EXPECT_FALSE(window_.add({}));
    settle();
    call(std::string(1000, 'x'));
    EXPECT_FALSE(window_.add({}));
}

TEST_F(ExactlyOnceRules, AGreetingIsNotMistakenForAServiceWithoutExactlyOnce) {
    call("a");
    const Texts probe = requests();
    EXPECT_FALSE(window_.on_message(as_bytes("welcome")));
    window_.advance(now_ns_);
    deliver(serve(probe));
    now_ns_ += CallWindow::kProbeGraceNs;
    settle();
    EXPECT_EQ(texts_, Texts{"a1"});
}

TEST_F(ExactlyOnceRules, UnknownVersionsAndInvalidRequestsChangeNothing) {
    EXPECT_EQ(response_to({.version = 2, .kind = Kind::register_client}), Kind::unsupported);
    EXPECT_EQ(response_to({.kind = Kind::applied}), Kind::unsupported);
    EXPECT_EQ(response_to({.sequence = 1, .kind = Kind::command, .unanswered = 1}),
              Kind::unsupported);
    EXPECT_EQ(response_to({.sequence = 1, .kind = Kind::command}), Kind::unknown_client);
    EXPECT_EQ(save(), Texts{});
}

TEST_F(ExactlyOnceRules, DamagedAndNewerSnapshotsAreRefused) {
    register_client();
    const Texts good = save();
    Texts newer = good;
    newer[0][newer[0].size() - 8] = 2;
    EXPECT_THAT([&] { load(newer); },
                ::testing::ThrowsMessage<Error>(::testing::HasSubstr("has version 2")));
    for (std::size_t i = 0; i < good.size(); ++i) {
        Texts cut = good;
        cut[i].resize(20);
        EXPECT_THROW(load(cut), Error);
    }
}

}  // namespace
}  // namespace tern::cluster
