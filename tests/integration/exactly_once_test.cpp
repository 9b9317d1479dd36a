// ExactlyOnceClient against a StateMachine and the built-in services, in a real node.

#include <gmock/gmock.h>

#include <atomic>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/embedded_client.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tests/support/tern_process.hpp"
#include "tests/support/test_node.hpp"

namespace tern::integration {
namespace {

/// Counts its messages, and replies with the count unless the message says otherwise.
class CountingMachine final : public cluster::StateMachine {
  public:
    explicit CountingMachine(bool is_exactly_once) {
        if (is_exactly_once) enable_exactly_once();
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const std::string_view command = as_text(message);
        ++count_;
        if (command == "silent") return;
        if (command == "twice") answer(sender, "notice");
        if (command == "long notice") answer(sender, std::string(100'000, 'n'));
        if (command == "hang up") sender->close();
        answer(sender,
               command == "long reply" ? std::string(100'000, 'r') : std::to_string(count_));
        if (command == "throw") throw std::out_of_range("no such account");
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(count_));
    }
    void load(ConstBytes record) override { count_ = std::stoll(std::string(as_text(record))); }

  private:
    std::int64_t count_ = 0;
};

class ExactlyOnceInNode : public ::testing::Test {
  protected:
    using Status = cluster::CallStatus;

    void start(const std::shared_ptr<cluster::ClusteredService>& service) {
        node_.on_start = [service](node::NodeContext& context) {
            context.container->service = service;
        };
        node_.start();
        node_.await_leader();
    }
    void start_machine(bool is_exactly_once) {
        start(std::make_shared<CountingMachine>(is_exactly_once));
    }
    void stop_after_snapshot() {
        node_.take_snapshot();
        node_.close();
    }
    [[nodiscard]] cluster::ClusterClientContext context(
        const std::string& ingress_term_length = "64k") {
        cluster::ClusterClientContext context;
        context.ingress_endpoints = node_.ingress_endpoints();
        context.ingress_channel = "aeron:udp?term-length=" + ingress_term_length;
        context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=64k";
        context.message_timeout_ns = support::kPatienceNs;
        context.listener.on_message = [this](const auto& message) {
            plain_.emplace_back(as_text(message.payload));
        };
        return context;
    }
    std::string send_plain(ConstBytes message) {
        plain_.clear();
        const auto client = node::connect_with_embedded_driver(context());
        client->send(message);
        client->poll_until([&] { return !plain_.empty(); }, "the response");
        return plain_.front();
    }
    static void expect_error(cluster::ExactlyOnceClient& client, std::string_view command,
                             Status status, const std::string& text) {
        try {
            client.call(command);
            ADD_FAILURE() << "the call succeeded";
        } catch (const cluster::CallError& error) {
            EXPECT_EQ(error.status(), status) << error.what();
            EXPECT_THAT(error.what(), ::testing::HasSubstr(text));
        }
    }
    [[nodiscard]] std::string tool(std::vector<std::string> arguments, int exit_code) const {
        arguments.insert(arguments.end(), {"--endpoints", node_.ingress_endpoints()});
        return support::expect_exit(*support::start_tern(arguments), exit_code);
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::TestNode node_{platform_, node::NodeThreading::shared};
    std::vector<std::string> plain_;
};

TEST_F(ExactlyOnceInNode, AMillionQueriesLeaveTheLogUnchanged) {
    constexpr int kQueries = 1'000'000;
    start(node::make_builtin_service("echo"));
    int replies = 0;
    const auto client =
        node::exactly_once_client(context("1m"), {.on_query_result = [&](const auto& result) {
                                      replies += as_text(result.reply) == "q" ? 1 : 0;
                                  }});
    EXPECT_EQ(client->query("first"), "first");
    const auto idle = platform::make_idle_strategy("backoff");
    const auto position = node_.counter(memory::counter_type::kClusterCommitPosition);
    for (int sent = 0; sent < kQueries || client->pending() > 0; idle->idle(client->poll())) {
        while (sent < kQueries && client->query_async({.request = as_bytes("q")})) ++sent;
    }
    EXPECT_EQ(replies, kQueries);
    EXPECT_EQ(node_.counter(memory::counter_type::kClusterCommitPosition), position);
}

/// The terms are short, so some bursts begin at the end of one.
TEST_F(ExactlyOnceInNode, EveryWaitEndsWithAResult) {
    constexpr int kRequests = 20'000;
    start(node::make_builtin_service("echo"));
    int results = 0;
    const auto count = [&](const auto& result) { results += as_text(result.reply) == "r" ? 1 : 0; };
    const auto client = node::exactly_once_client(
        context(), {.on_result = count, .max_calls = 100, .on_query_result = count});
    const auto wait = [&] {
        const int before = results;
        client->wait();
        return results > before;
    };
    EXPECT_FALSE(wait());
    for (int i = 0; i < kRequests; ++i) {
        while (!client->call_async("r")) ASSERT_TRUE(wait());
        while (!client->query_async({.request = as_bytes("r")})) ASSERT_TRUE(wait());
    }
    while (client->pending() > 0) ASSERT_TRUE(wait());
    EXPECT_EQ(results, 2 * kRequests);
}

TEST_F(ExactlyOnceInNode, SeveralThreadsWaitThroughARestart) {
    constexpr int kCallsPerPhase = 2000;
    start_machine(true);
    std::atomic<int> calls = 0;
    std::atomic<int> results = 0;
    const auto on_result = [&](const cluster::CallResult& result) {
        EXPECT_EQ(as_text(result.reply), std::to_string(++results)) << result.error;
    };
    const auto client = node::exactly_once_client(
        context(), {.on_result = on_result, .timeout_ns = support::kPatienceNs, .max_calls = 10});
    const auto call_until = [&](const std::stop_token& stop) {
        for (; !stop.stop_requested(); ++calls) {
            while (!client->call_async("count")) client->wait();
        }
        while (client->pending() > 0) client->wait();
    };
    std::vector<std::jthread> threads(4);
    for (auto& thread : threads) thread = std::jthread(call_until);
    node_.await([&] { return results > kCallsPerPhase; }, "results");
    node_.close();
    const int before = results;
    start_machine(true);
    node_.await([&] { return results > before + kCallsPerPhase; }, "results after the restart");
    threads.clear();
    EXPECT_EQ(results, calls);
}

TEST_F(ExactlyOnceInNode, RepliesKeepArrivingWhileTheCallerIsBusy) {
    constexpr int kCalls = 1000;
    const std::string command(1024, 'c');
    start(node::make_builtin_service("echo"));
    auto with_long_terms = context("16m");
    with_long_terms.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=16m";
    const auto client =
        node::exactly_once_client(with_long_terms, {.on_result = [](const auto&) {}});
    client->call("connect");
    for (int i = 0; i < kCalls; ++i) ASSERT_TRUE(client->call_async(command));
    client->poll();
    const auto& counters = node_.node().driver()->counters();
    const auto has_sent_replies = [&] {
        bool has_sent = false;
        counters.for_each([&](std::int32_t id) {
            has_sent |= counters.type_id(id) == memory::counter_type::kSenderPosition &&
                        counters.label(id).contains("term-length=16m") &&
                        counters.value(id) > kCalls * std::ssize(command);
        });
        return has_sent;
    };
    node_.await(has_sent_replies, "all replies to be sent");
}

TEST_F(ExactlyOnceInNode, AnEmbeddedDriverPreallocatesALargeLogBuffer) {
    start_machine(false);
    const auto client = node::connect_with_embedded_driver(context());
    const auto publication =
        client->aeron().add_publication("aeron:ipc?term-length=16m|sparse=false", 1);
    EXPECT_EQ(publication->term_buffer_length(), 16 << 20);
}

TEST_F(ExactlyOnceInNode, EveryKindOfAnswerEndsTheCall) {
    start_machine(true);
    const auto client = node::exactly_once_client(context());
    EXPECT_EQ(client->call("silent"), "");
    EXPECT_EQ(client->call("twice"), "2");
    EXPECT_THAT(plain_, ::testing::ElementsAre("notice"));
    expect_error(*client, "throw", Status::failed, "tern errors");
    expect_error(*client, "long reply", Status::reply_lost, "too long");
    EXPECT_EQ(client->call("hang up"), "5");
    EXPECT_EQ(client->call(""), "6");
    EXPECT_EQ(send_plain(as_bytes("plain")), "7");
    EXPECT_THAT(node_.errors(), ::testing::Contains(::testing::HasSubstr("no such account")));
}

/// Followers send nothing and always finish the callback, so the leader must finish it too.
TEST_F(ExactlyOnceInNode, AnAnswerThatIsTooLongDoesNotInterruptTheCallback) {
    start_machine(true);
    EXPECT_EQ(send_plain(as_bytes("long notice")), "1");
    EXPECT_EQ(node::exactly_once_client(context())->call("long notice"), "2");
    EXPECT_THAT(node_.errors(), ::testing::Contains(::testing::HasSubstr("was not sent")));
}

TEST_F(ExactlyOnceInNode, ACommandThatIsTooLongDoesNotBlockLaterOnes) {
    start_machine(true);
    // First the client's own channel refuses it, and then the log.
    for (const char* term_length : {"64k", "1m"}) {
        const auto client = node::exactly_once_client(context(term_length));
        const int before = std::stoi(client->call("count"));
        expect_error(*client, std::string(20'000, 'x'), Status::not_applied, "too long");
        EXPECT_EQ(client->call("count"), std::to_string(before + 1));
    }
}

TEST_F(ExactlyOnceInNode, OnlyACallCanCarryAMessageThatLooksLikeAnEnvelope) {
    start_machine(true);
    std::vector<std::byte> message(cluster::CallEnvelope::kLength);
    cluster::CallEnvelope{.version = 9}.write(message);
    EXPECT_EQ(cluster::CallEnvelope::read(as_bytes(send_plain(message))).value().kind,
              cluster::CallEnvelope::Kind::unsupported);
    EXPECT_EQ(node::exactly_once_client(context())->call(message), "1");
}

TEST_F(ExactlyOnceInNode, AServiceOptsInWithItsOldSnapshotAndKeepsItsClients) {
    start_machine(false);
    const auto client = node::exactly_once_client(context());
    expect_error(*client, "count", Status::not_applied, "enable_exactly_once()");
    const int before = std::stoi(send_plain(as_bytes("count")));
    stop_after_snapshot();
    start_machine(true);
    EXPECT_EQ(client->call("count"), std::to_string(before + 1));
    stop_after_snapshot();
    start_machine(true);
    EXPECT_EQ(client->call("count"), std::to_string(before + 2));
    node_.close();

    node_.on_start = [](node::NodeContext& context) {
        context.container->service = std::make_shared<CountingMachine>(false);
    };
    node_.start();
    node_.await([&] { return node_.node().ended(); }, "the service to refuse the snapshot");
    // The module can report its failure before the service's explanation replaces that.
    node_.await([&] { return node_.node().failure().contains("must call enable_exactly_once()"); },
                "the service's explanation");
}

TEST_F(ExactlyOnceInNode, CallsEndWhenThereIsNoCluster) {
    std::vector<Status> statuses;
    const auto on_result = [&](const auto& result) { statuses.push_back(result.status); };
    const auto client = node::exactly_once_client(
        context(), {.on_result = on_result, .timeout_ns = 100 * kNanosPerMilli});
    expect_error(*client, "count", Status::not_applied, "timed out after 100ms: no leader");
    ASSERT_TRUE(client->call_async("count"));
    client->wait();
    ASSERT_TRUE(client->call_async("count"));
    client->close();
    EXPECT_THAT(statuses, ::testing::ElementsAre(Status::not_applied, Status::not_applied));
    expect_error(*client, "count", Status::not_applied, "closed");
}

TEST_F(ExactlyOnceInNode, ABuiltInServiceTakesCalls) {
    const auto put = node::encode_kv_command(node::KvOperation::put, "key", "value");
    start(node::make_builtin_service("kv"));
    const auto client = node::exactly_once_client(context());
    EXPECT_EQ(client->call(put), std::string(1, '\0'));
    EXPECT_EQ(tool({"kv", "put", "colour", "green"}, 0), "done\n");
    EXPECT_EQ(tool({"kv", "delete", "key"}, 0), "done\n");
    EXPECT_EQ(tool({"kv", "delete", "key"}, 3), "tern: there is no key key\n");
    EXPECT_THAT(tool({"kv", "put", "key", std::string(20'000, 'x')}, 1),
                ::testing::HasSubstr("bytes for the cluster's log"));
    EXPECT_THAT(tool({"counter", "add", "5"}, 1), ::testing::HasSubstr("a different service"));
    stop_after_snapshot();
    start(node::make_builtin_service("kv"));
    EXPECT_EQ(client->call(node::encode_kv_command(node::KvOperation::get, "colour")).substr(1),
              "green");
}

}  // namespace
}  // namespace tern::integration
