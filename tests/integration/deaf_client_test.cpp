// A client that sends commands and never reads an answer harms its own session only.

#include <gmock/gmock.h>

#include <memory>
#include <string>

#include "tern/client/aeron.hpp"
#include "tern/cluster/client/cluster_client.hpp"
#include "tests/support/test_node.hpp"

namespace tern {
namespace {

class DeafClient : public ::testing::TestWithParam<node::NodeThreading> {
  protected:
    std::unique_ptr<cluster::ClusterClient> connect() {
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?term-length=64k";
        context.ingress_endpoints = node_.ingress_endpoints();
        context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=64k";
        context.listener.on_message = [this](const auto&) { ++answers_; };
        client::Context aeron;
        aeron.aeron_directory = node_.aeron_directory();
        aeron.await_idle = [this] { node_.invoke(); };
        std::shared_ptr<platform::IdleStrategy> backoff = platform::make_idle_strategy("backoff");
        return cluster::ClusterClient::connect(
            context, aeron, platform_,
            [this, backoff](int work) { backoff->idle(work + node_.invoke()); });
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::TestNode node_{platform_, GetParam()};
    int answers_ = 0;
};

TEST_P(DeafClient, HoldsUpNeitherOthersNorTheEnd) {
    constexpr int kCommands = 500;
    node_.start("echo");
    node_.await_leader();
    const auto deaf = connect();
    const auto other = connect();

    const std::string command(1000, 'x');  // the answers are several times a window
    int sent = 0;
    node_.await(
        [&] {
            deaf->aeron().do_work();  // it lives, and does not poll
            other->poll();
            if (sent < kCommands && deaf->offer(as_bytes(command)) > 0) ++sent;
            return sent == kCommands;
        },
        "the commands to be taken");
    EXPECT_EQ(answers_, 0);

    other->send(as_bytes("hello"));
    node_.await(
        [&] {
            deaf->aeron().do_work();
            other->poll();
            return answers_ == 1;
        },
        "the other client's answer");
    other->close();

    node_.toggle(cluster::ControlToggle::shutdown);
    node_.await(
        [&] {
            deaf->aeron().do_work();
            return node_.node().ended();
        },
        "the shutdown");
    EXPECT_THAT(node_.errors(),
                ::testing::ElementsAre(::testing::HasSubstr("has not read its responses")));
    node_.close();
    EXPECT_EQ(node_.node().failure(), "");
}

INSTANTIATE_TEST_SUITE_P(Threading, DeafClient,
                         ::testing::Values(node::NodeThreading::single,
                                           node::NodeThreading::shared),
                         support::threading_name);

}  // namespace
}  // namespace tern
