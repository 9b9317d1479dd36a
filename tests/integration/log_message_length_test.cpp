// Messages that are longer than the cluster's log takes, from clients and from services.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tern/cluster/client/cluster_client.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/cluster/session_message.hpp"
#include "tests/support/test_node.hpp"

namespace tern {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;

/// A log with 64 KiB terms takes messages of 8160 bytes.
constexpr std::size_t kTooLongForLog = 8161;

/// Answers each client message with "done", after a round trip through the log. For "long", it
/// first tries to offer a message that the log cannot take.
class OfferingService final : public cluster::StateMachine {
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        if (sender == nullptr) return answer(cluster().session(client_id_), message);
        client_id_ = sender->id();
        if (as_text(message) == "long") cluster().offer(std::string(kTooLongForLog, 'x'));
        cluster().offer("done");
    }
    void save(cluster::SnapshotWriter&) override {}
    void load(ConstBytes) override {}

    std::int64_t client_id_ = -1;
};

class LogMessageLength : public ::testing::Test {
  protected:
    void SetUp() override {
        node_.properties().set("aeron.cluster.control.channel",
                               std::string(cluster::kControlChannel));
        node_.on_start = [this](node::NodeContext& context) {
            context.container->service = std::make_shared<OfferingService>();
            context.module.on_notice = [this](std::string_view text) {
                notices_.emplace_back(text);
            };
        };
        node_.start();
        node_.await_leader();
    }
    std::unique_ptr<cluster::ClusterClient> connect() {
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?term-length=128k";
        context.ingress_endpoints = node_.ingress_endpoints();
        context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=64k";
        context.listener.on_message = [this](const auto& m) { answer_ = as_text(m.payload); };
        context.listener.on_session_event = [this](const auto& event) {
            if (event.code == wire::cluster::EventCode::error) refusal_ = event.detail;
        };
        client::Context aeron;
        aeron.aeron_directory = node_.aeron_directory();
        aeron.use_conductor_invoker = true;
        return cluster::ClusterClient::connect(context, aeron, platform_);
    }

    platform::Platform platform_ = platform::posix::make_platform();
    std::vector<std::string> notices_;
    std::string answer_;
    std::string refusal_;
    support::TestNode node_{platform_, node::NodeThreading::shared};
};

TEST_F(LogMessageLength, AClientIsRefusedAndKeepsItsSession) {
    const auto client = connect();
    client->send(std::string(kTooLongForLog, 'x'));
    client->poll_until([&] { return !refusal_.empty(); }, "the refusal");
    EXPECT_THAT(refusal_,
                HasSubstr("8161 bytes was refused: it exceeds the maximum of 8160 bytes"));
    EXPECT_THAT(node_.errors(), Contains(HasSubstr("aeron.cluster.log.channel")));
    client->send(std::string(kTooLongForLog - 1, 'x'));
    client->poll_until([&] { return answer_ == "done"; }, "the answer");
}

TEST_F(LogMessageLength, AServiceIsRefusedWhenItOffers) {
    connect()->send("long");
    node_.await([&] { return !node_.errors().empty(); }, "the service's exception");
    EXPECT_THAT(node_.errors(), Contains(HasSubstr("8161 bytes cannot be offered")));
}

// Aeron's service container does not know the log's limit.
TEST_F(LogMessageLength, AnUncheckedServiceMessageDoesNotBlockLaterOnes) {
    const auto client = connect();
    std::vector<std::byte> message(cluster::kSessionHeaderLength + kTooLongForLog);
    (void)wire::encode(Bytes(message),
                       wire::cluster::SessionMessageHeader{.cluster_session_id = 0});
    const auto control = client->aeron().add_publication(cluster::kControlChannel,
                                                         cluster::kConsensusModuleStreamId);
    node_.await([&] { return control->offer(ConstBytes(message)) > 0; }, "the control stream");
    client->send("short");
    client->poll_until([&] { return !answer_.empty(); }, "the answer");
    EXPECT_EQ(answer_, "done");
    EXPECT_THAT(node_.errors(), Contains(HasSubstr("a message of service 0 was dropped")));
}

TEST_F(LogMessageLength, AChangedTermLengthIsReportedAtStartup) {
    node_.close_and_expect_no_errors();
    EXPECT_THAT(notices_, ::testing::IsEmpty());
    node_.properties().set("aeron.cluster.log.channel", "aeron:udp?term-length=128k");
    node_.start();
    node_.await_leader();
    node_.close_and_expect_no_errors();
    EXPECT_THAT(notices_, Contains(HasSubstr("keeps its term-length of 65536")));
}

}  // namespace
}  // namespace tern
