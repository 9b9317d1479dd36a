// A StateMachine written as the manual shows it, without retry loops: in a process of its own, and
// inside a node on one thread or several.

#include <gmock/gmock.h>

#include <cstdlib>
#include <fstream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "tern/cluster/client/cluster_client.hpp"
#include "tern/cluster/service/callback_errors.hpp"
#include "tern/cluster/service/run_service.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tests/support/tern_process.hpp"
#include "tests/support/test_node.hpp"

namespace tern::integration {
namespace {

/// Many times what the control stream holds.
constexpr std::int64_t kOrdersInBurst = 5'000;

class ExpiringOrders final : public cluster::StateMachine {
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const std::string_view command = as_text(message);
        if (sender == nullptr) {
            ++offered_;
        } else if (command == "burst") {
            for (std::int64_t id = 0; id < kOrdersInBurst; ++id) {
                cluster().schedule_timer(id, cluster().time());
                cluster().offer("audit");
            }
            sender->close();
        } else if (command == "throw") {
            answer(sender, std::to_string(cluster().log_position()));
            throw std::out_of_range("no such order");
        } else {
            answer(sender, fmt::format("{} expired, {} offered", expired_, offered_));
        }
    }
    void on_timer_event(std::int64_t /*id*/, std::int64_t /*timestamp*/) override { ++expired_; }
    void on_session_close(cluster::ClientSession& session, std::int64_t /*timestamp*/,
                          cluster::CloseReason /*reason*/) override {
        session.close();  // harmless
    }
    // These tests take no snapshots, so every start replays the whole log.
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}

    std::int64_t expired_ = 0;
    std::int64_t offered_ = 0;
};

class OrdersClient {
  public:
    OrdersClient(const std::string& aeron_directory, const std::string& endpoints) {
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?term-length=64k";
        context.ingress_endpoints = endpoints;
        context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=64k";
        context.message_timeout_ns = support::kPatienceNs;
        context.listener.on_message = [this](const cluster::EgressMessage& message) {
            answer_ = as_text(message.payload);
        };
        client::Context aeron;
        aeron.aeron_directory = aeron_directory;
        client_ = cluster::ClusterClient::connect(context, aeron);
    }
    [[nodiscard]] std::int64_t session_id() { return client_->async().cluster_session_id(); }
    std::string ask(std::string_view command) {
        answer_.clear();
        client_->send(command);
        client_->poll_until([&] { return !answer_.empty(); }, "an answer");
        return answer_;
    }
    void request_burst() {
        client_->send("burst");
        client_->poll_until([&] { return client_->is_closed(); }, "the session to be closed");
        EXPECT_THAT(client_->async().error(), ::testing::HasSubstr("SERVICE_ACTION"));
    }
    void await_whole_burst() {
        const std::string whole = fmt::format("{0} expired, {0} offered", kOrdersInBurst);
        client_->poll_until([&] { return ask("count") == whole; }, whole.c_str());
    }

  private:
    std::string answer_;
    std::unique_ptr<cluster::ClusterClient> client_;
};

constexpr const char* kOrdersSettings = "TERN_TEST_ORDERS_SETTINGS";  // the path of a file

TEST(OrdersService, DISABLED_Run) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread has been started
    const std::vector<const char*> arguments{"orders", std::getenv(kOrdersSettings)};
    EXPECT_EQ(cluster::run_service(std::make_shared<ExpiringOrders>(), 2, arguments.data()), 0);
}

class StateMachineProcess : public ::testing::Test {
  protected:
    void start() {
        const std::string path = scratch_.path() + "/node.properties";
        {
            std::ofstream file(path);
            for (const auto& [name, value] : member_.settings())
                file << name << '=' << value << '\n';
        }
        node_ = support::start_tern({"node", path});
        support::await_line(*node_, "waiting for 1 service container");
        auto options = support::own_test("OrdersService.DISABLED_Run", {{kOrdersSettings, path}});
        options.output = platform::posix::Output::pipe;
        service_ = std::make_unique<platform::posix::Process>(options);
        support::await_line(*node_, "ready");
    }
    /// Returns what the service has printed.
    std::string stop() {
        node_->terminate();
        support::expect_exit(*node_, 0);
        return support::expect_exit(*service_, 0);
    }
    [[nodiscard]] OrdersClient connect() const {
        return {member_.aeron_directory(), member_.ingress_endpoint()};
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    support::MemberFiles member_{platform_, scratch_.path()};
    std::unique_ptr<platform::posix::Process> node_;
    std::unique_ptr<platform::posix::Process> service_;
};

TEST_F(StateMachineProcess, NoRequestOfABurstIsLostOrRepeatedByARestart) {
    start();
    connect().request_burst();
    connect().await_whole_burst();
    stop();
    start();
    connect().await_whole_burst();
    EXPECT_THAT(stop(), ::testing::Not(::testing::HasSubstr("threw")));
}

TEST_F(StateMachineProcess, AnExceptionIsLoggedWithItsLogPositionAndSession) {
    constexpr int kListed = cluster::CallbackErrorBudget::kMaxPositionsPerText;
    start();
    std::vector<std::string> lines;
    {
        OrdersClient client = connect();
        lines.reserve(kListed + 3);
        for (int i = 0; i < kListed + 3; ++i) {
            lines.push_back(fmt::format(
                "threw in on_session_message at log position {} (session {}): no such order",
                client.ask("throw"), client.session_id()));
        }
        EXPECT_EQ(client.ask("count"), "0 expired, 0 offered");
    }
    const std::string log = member_.error_logs();
    EXPECT_THAT(log, ::testing::HasSubstr(lines.front()));
    EXPECT_THAT(log, ::testing::HasSubstr(lines[kListed - 1]));
    EXPECT_THAT(log, ::testing::Not(::testing::HasSubstr(lines[kListed])));
    EXPECT_THAT(log, ::testing::ContainsRegex("3 observations[^\n]*\n[^\n]*threw again"));
    EXPECT_THAT(stop(), ::testing::HasSubstr(lines.back()));
}

class StateMachineInNode : public ::testing::TestWithParam<node::NodeThreading> {
  protected:
    void start(const ErrorHandler& error_handler = {}) {
        node_.on_start = [error_handler](node::NodeContext& context) {
            context.threading = GetParam();
            context.container->service = std::make_shared<ExpiringOrders>();
            context.container->error_handler = error_handler;
        };
        node_.start();
        node_.await_leader();
    }
    [[nodiscard]] OrdersClient connect() const {
        return {node_.aeron_directory(), node_.ingress_endpoints()};
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::TestNode node_{platform_, node::NodeThreading::shared};  // not driven by the test
};

TEST_P(StateMachineInNode, NoRequestOfABurstIsLostOrRepeatedByARestart) {
    start();
    connect().request_burst();
    connect().await_whole_burst();
    node_.close_and_expect_no_errors();
    start();
    connect().await_whole_burst();
    node_.close_and_expect_no_errors();
}

TEST_P(StateMachineInNode, TheErrorHandlerReceivesAnExceptionAsItWasThrown) {
    int received = 0;  // read when the node's threads have stopped
    start([&](const std::exception& error) {
        if (dynamic_cast<const std::out_of_range*>(&error) != nullptr) ++received;
    });
    connect().ask("throw");
    node_.close();
    EXPECT_EQ(received, 1);
}

INSTANTIATE_TEST_SUITE_P(Threading, StateMachineInNode,
                         ::testing::Values(node::NodeThreading::single,
                                           node::NodeThreading::shared),
                         support::threading_name);

}  // namespace
}  // namespace tern::integration
