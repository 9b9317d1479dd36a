// The programs of examples/, run as their first readers will run them.

#include <gmock/gmock.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <sstream>
#include <string>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/cluster/client/cluster_client.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/cluster_rig.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::integration {
namespace {

using platform::posix::Process;
using support::await_line;
using support::expect_exit;

platform::posix::ProcessOptions example(const std::string& name,
                                        const std::vector<std::string>& arguments) {
    const std::string tern = TERN_BINARY;
    platform::posix::ProcessOptions options;
    options.arguments = {tern.substr(0, tern.rfind('/')) + "/example_" + name};
    options.arguments.insert(options.arguments.end(), arguments.begin(), arguments.end());
    options.output = platform::posix::Output::pipe;
    return options;
}

std::unique_ptr<Process> start(const std::string& name, const std::vector<std::string>& arguments) {
    return std::make_unique<Process>(example(name, arguments));
}

/// The client that lives through failovers, with its questions and answers.
class Asker {
  public:
    Asker(const std::string& aeron_directory, const std::string& ingress_endpoints,
          const std::string& name)
        : process_(options({aeron_directory, ingress_endpoints, name})) {}

    void say(std::string_view command) { process_.write_line(command); }
    /// The next line that is no note of the client's own.
    std::string hear() {
        for (;;) {
            const auto line = process_.read_line(support::kPatienceNs);
            if (!line) throw Error("the client says nothing more");
            if (!line->starts_with("the new leader") && !line->starts_with("retrying"))
                return *line;
        }
    }
    std::string ask(std::string_view command) {
        say(command);
        return hear();
    }
    void leave() {
        process_.close_input();
        expect_exit(process_, 0);
    }

  private:
    static platform::posix::ProcessOptions options(const std::vector<std::string>& arguments) {
        auto options = example("failover_client", arguments);
        options.piped_input = true;
        return options;
    }
    Process process_;
};

/// A node of its own with a service of examples/ beside it, which can be ended and started again.
class Served {
  public:
    Served(const support::MemberFiles& member, std::string service)
        : member_(member), service_name_(std::move(service)) {
        start_both();
    }
    void start_both() {
        const std::vector<std::string> settings = support::as_defines(member_.settings());
        std::vector<std::string> arguments = {"node", "--service", "none"};
        arguments.insert(arguments.end(), settings.begin(), settings.end());
        node_ = support::start_tern(arguments);
        await_line(*node_, "waiting for 1 service container");
        service_ = start(service_name_, settings);
        await_line(*node_, "ready");
    }
    /// What the service has said.
    std::string end() {
        expect_exit(*support::start_tern(
                        {"cluster-tool", member_.cluster_directory(), "shutdown", "--wait"}),
                    0);
        std::string said = expect_exit(*service_, 0);
        expect_exit(*node_, 0);
        return said;
    }
    void shut_down() {
        EXPECT_EQ(end(), "");
        EXPECT_EQ(member_.error_logs(), "");
    }
    [[nodiscard]] Asker client(const std::string& name) const {
        return {member_.aeron_directory(), "0=" + member_.ingress_endpoint(), name};
    }

  private:
    const support::MemberFiles& member_;
    std::string service_name_;
    std::unique_ptr<Process> node_;
    std::unique_ptr<Process> service_;
};

class Examples : public ::testing::Test {
  protected:
    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
};

TEST_F(Examples, service_and_client) {
    const support::MemberFiles member(platform_, scratch_.path());
    const std::vector<std::string> settings = support::as_defines(member.settings());
    const auto cycle = [&](const std::vector<std::string>& names, const std::string& greetings) {
        std::vector<std::string> arguments = {"node", "--service", "none"};
        arguments.insert(arguments.end(), settings.begin(), settings.end());
        auto node = support::start_tern(arguments);
        await_line(*node, "waiting for 1 service container");
        auto service = start("greeting_service", settings);
        await_line(*node, "ready");
        std::vector<std::string> client_arguments = {member.aeron_directory(),
                                                     member.ingress_endpoint()};
        client_arguments.insert(client_arguments.end(), names.begin(), names.end());
        EXPECT_EQ(expect_exit(*start("greeting_client", client_arguments), 0), greetings);
        expect_exit(*support::start_tern(
                        {"cluster-tool", member.cluster_directory(), "shutdown", "--wait"}),
                    0);
        EXPECT_EQ(expect_exit(*service, 0), "");
        expect_exit(*node, 0);
        EXPECT_EQ(member.error_logs(), "");
    };
    cycle({"Ada", "Grace"}, "Hello Ada, you are visitor 1\nHello Grace, you are visitor 2\n");
    cycle({"Barbara"}, "Hello Barbara, you are visitor 3\n");
}

constexpr const char* kDeafClient = "TERN_TEST_DEAF_CLIENT";  // AERON_DIR ENDPOINTS COMMANDS

/// Sends so many commands, reads no answer, and waits for its death.
TEST(DeafClient, DISABLED_Run) {
    std::istringstream arguments(std::getenv(kDeafClient));
    client::Context aeron;
    cluster::ClusterClientContext context;
    int commands = 0;
    arguments >> aeron.aeron_directory >> context.ingress_endpoints >> commands;
    context.ingress_channel = "aeron:udp?term-length=64k";
    context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=64k";
    context.listener.on_message = [](const auto&) { FAIL() << "it was to read nothing"; };
    const auto client =
        cluster::ClusterClient::connect(context, aeron, platform::posix::make_platform());
    while (commands > 0) {
        if (client->offer(as_bytes("nobody")) > 0) --commands;
        client->aeron().do_work();
    }
    fmt::print("all sent\n");
    std::fflush(stdout);
    for (;;) ::pause();
}

TEST_F(Examples, a_client_that_reads_nothing_and_dies_holds_up_nobody) {
    constexpr std::int64_t kSoonNs = 5 * kNanosPerSecond;  // it may hold up the service for 1 s
    const support::MemberFiles member(platform_, scratch_.path());
    Served served(member, "greeting_service");
    const std::string endpoints = "0=" + member.ingress_endpoint();
    {
        auto options = support::own_test(
            "DeafClient.DISABLED_Run",
            {{kDeafClient, member.aeron_directory() + " " + endpoints + " 5000"}});
        options.output = platform::posix::Output::pipe;
        Process deaf(options);
        await_line(deaf, "all sent");
    }  // killed
    const std::int64_t killed_ns = platform_.clock.nano_time();
    EXPECT_THAT(
        expect_exit(*start("greeting_client", {member.aeron_directory(), endpoints, "Ada"}), 0),
        ::testing::StartsWith("Hello Ada, you are visitor "));
    EXPECT_LT(platform_.clock.nano_time() - killed_ns, kSoonNs);
    const std::int64_t ending_ns = platform_.clock.nano_time();
    EXPECT_THAT(served.end(), ::testing::HasSubstr("has not read its responses"));
    EXPECT_LT(platform_.clock.nano_time() - ending_ns, kSoonNs);
}

TEST_F(Examples, key_value_store_starts_again_with_all_it_had) {
    const support::MemberFiles member(platform_, scratch_.path());
    Served served(member, "key_value_store");
    Asker ada = served.client("ada");
    const std::string story(3'000, 's');  // many of them do not fit into one message
    for (int i = 0; i < 100; ++i) {
        EXPECT_EQ(ada.ask("put story" + std::to_string(i) + " " + story), "done");
    }
    EXPECT_EQ(ada.ask("add visits 2"), "2");
    ada.leave();
    served.shut_down();
    served.start_both();
    Asker again = served.client("ada");
    EXPECT_EQ(again.ask("add visits 3"), "5") << "its numbers go on where they were";
    EXPECT_EQ(again.ask("get story99"), story);
    EXPECT_EQ(again.ask("size"), "101");
    EXPECT_EQ(again.ask("delete story99"), "done");
    EXPECT_EQ(again.ask("get story99"), "not found");
    again.leave();
    served.shut_down();
}

TEST_F(Examples, order_book_matches_by_price_and_time) {
    const support::MemberFiles member(platform_, scratch_.path());
    Served served(member, "order_book");
    Asker ada = served.client("ada");
    Asker grace = served.client("grace");
    EXPECT_EQ(ada.ask("sell 100 at 251"), "order 1: 0 traded, 100 in the book");
    EXPECT_EQ(ada.ask("sell 50 at 250"), "order 2: 0 traded, 50 in the book");
    EXPECT_EQ(grace.ask("sell 50 at 250"), "order 3: 0 traded, 50 in the book");
    EXPECT_EQ(grace.ask("buy 70 at 251"), "* order 3: 20 traded at 250, 30 in the book");
    EXPECT_EQ(grace.hear(), "order 4: 70 traded, 0 in the book");
    EXPECT_EQ(ada.hear(), "* order 2: 50 traded at 250, 0 in the book");
    EXPECT_EQ(ada.ask("cancel 3"), "you have no order 3 in the book");
    EXPECT_EQ(ada.ask("buy 10 at 0"), "expected buy|sell QUANTITY at PRICE, cancel ORDER or book");
    served.shut_down();
    served.start_both();
    EXPECT_EQ(grace.ask("buy 5 at 240"), "order 5: 0 traded, 5 in the book");
    EXPECT_EQ(ada.ask("book"), "5 at 240 | 30 at 250");
    EXPECT_EQ(ada.ask("cancel 1"), "order 1 was cancelled");
    ada.leave();
    grace.leave();
    served.shut_down();
}

TEST_F(Examples, failover_client_has_each_command_done_once) {
    support::ClusterRig rig(kNanosPerSecond);
    const auto launch = [](const support::RigMember& member) {
        support::ClusterRig::Processes processes;
        const std::vector<std::string> settings = support::as_defines(member.files.settings());
        auto node = example("", settings);
        node.arguments.front() = TERN_BINARY;
        node.arguments.insert(node.arguments.begin() + 1, {"node", "--service", "none"});
        node.output = platform::posix::Output::file;
        node.output_path = member.output_path;
        processes.push_back(std::make_unique<Process>(node));
        auto store = example("key_value_store", settings);
        store.output = platform::posix::Output::discard;
        processes.push_back(std::make_unique<Process>(store));
        return processes;
    };
    std::string endpoints;
    for (std::int32_t id = 0; id < support::ClusterRig::kMembers; ++id) {
        rig.start(id, launch);
        endpoints +=
            fmt::format("{}{}={}", id == 0 ? "" : ",", id, rig.member(id).files.ingress_endpoint());
    }
    const std::int32_t leader = rig.await_all_in_office();
    const std::string driver = scratch_.path() + "/aeron";  // a client lives on another machine
    auto media_driver = support::start_tern({"driver", "-Daeron.dir=" + driver});
    await_line(*media_driver, "ready");
    Asker ada(driver, endpoints, "ada");
    constexpr int kCommands = 2'000;
    for (int i = 0; i < kCommands; ++i) ada.say("add visits 1");
    for (int i = 1; i <= kCommands; ++i) {
        ASSERT_EQ(ada.hear(), std::to_string(i));
        if (i == kCommands / 4) rig.kill(leader);
    }
    ada.leave();
    media_driver->terminate();
    expect_exit(*media_driver, 0);
}

TEST_F(Examples, publisher_and_subscriber) {
    const std::string directory = scratch_.path() + "/aeron";
    auto driver = support::start_tern({"driver", "-Daeron.dir=" + directory});
    const std::string channel = "aeron:udp?endpoint=" + support::free_endpoint(platform_);
    auto subscriber = start("subscriber", {directory, channel, "1001"});
    await_line(*subscriber, "waiting on " + channel);
    const std::string output =
        expect_exit(*start("publisher", {directory, channel, "1001", "hello", "world"}), 0);
    EXPECT_THAT(output, ::testing::StartsWith("published 2 lines"));
    EXPECT_EQ(expect_exit(*subscriber, 0), "hello\nworld\nthe publisher is done\n");
    driver->terminate();
    expect_exit(*driver, 0);
}

}  // namespace
}  // namespace tern::integration
