// `tern kv` and `tern counter` while leaders die: each change is applied once, and each is seen by
// those who watch.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdio>
#include <iostream>
#include <span>
#include <string>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/test_paths.hpp"
#include "tern/tools/clients/calling_client.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::support {
namespace {

class ServiceCommandsFailover : public ::testing::Test {
  protected:
    std::int32_t start(const std::string& service) {
        service_ = service;
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
            start_member(id);
            endpoints_ += (id == 0 ? "" : ",") + rig_.member(id).files.ingress_endpoint();
        }
        return rig_.await_all_in_office();
    }
    void start_member(std::int32_t id) {
        rig_.start(id, [this](const RigMember& member) {
            platform::posix::ProcessOptions node;
            node.arguments = {TERN_BINARY, "node", "--service", service_};
            for (auto& define : as_defines(member.files.settings())) {
                node.arguments.push_back(define);
            }
            node.output = platform::posix::Output::file;
            node.output_path = member.output_path;
            ClusterRig::Processes processes;
            processes.push_back(std::make_unique<platform::posix::Process>(node));
            return processes;
        });
    }
    [[nodiscard]] std::unique_ptr<platform::posix::Process> run(
        std::vector<std::string> arguments) const {
        arguments.insert(arguments.end(), {"--endpoints", endpoints_, "--timeout", "100"});
        return start_tern(arguments);
    }
    /// Runs a command whose leader dies before it can answer. Returns what the command says.
    std::string run_while_leader_dies(const std::vector<std::string>& arguments) {
        const std::int32_t leader = rig_.await_all_in_office();
        const auto signal_followers = [&](int number) {
            for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
                if (id != leader) rig_.signal(id, number);
            }
        };
        signal_followers(SIGSTOP);
        const auto command = run(arguments);
        rig_.pass(700 * kNanosPerMilli);  // less than the heartbeat timeout
        rig_.kill(leader);
        signal_followers(SIGCONT);
        std::string said = expect_exit(*command, 0);
        start_member(leader);
        return said;
    }

    ClusterRig rig_{2 * kNanosPerSecond};
    std::string service_;
    std::string endpoints_;
};

constexpr const char* kEndpoints = "AERON_CLUSTER_INGRESS_ENDPOINTS";

/// Adds as many ones as each line of its input says, as fast as they are answered: one is under way
/// whenever a leader dies.
TEST(ServiceClientMain, DISABLED_Run) {
    tools::ServiceOptions options;
    options.timeout_s = 100;
    tools::CallingClient client(options);
    const std::int64_t one = 1;
    for (int numbers = 0; std::cin >> numbers;) {
        for (int i = 0; i < numbers; ++i) {
            const auto total = client.change(std::as_bytes(std::span(&one, 1)));
            fmt::print("{}\n", load<std::int64_t>(as_bytes(total).data()));
            std::fflush(stdout);
        }
    }
}

TEST_F(ServiceCommandsFailover, EachNumberIsAddedOnce) {
    start("counter");
    auto main = own_test("ServiceClientMain.DISABLED_Run", {{kEndpoints, endpoints_}});
    main.output = platform::posix::Output::pipe;
    main.piped_input = true;
    platform::posix::Process client(main);
    await_line(client, "[ RUN");
    constexpr int kLeaders = 3;
    constexpr int kNumbers = 2'000;  // of each leader, and of the one that follows it
    int total = 0;
    const auto hear = [&](int numbers) {
        for (const int last = total + numbers; total < last;) {
            ASSERT_EQ(await_line(client, ""), std::to_string(++total));
        }
    };
    for (int i = 0; i < kLeaders; ++i) {
        const std::int32_t leader = rig_.await_all_in_office();
        client.write_line(std::to_string(kNumbers));
        hear(kNumbers / 4);
        rig_.kill(leader);
        hear(kNumbers - kNumbers / 4);
        start_member(leader);
    }
    client.close_input();
    expect_exit(client, 0);
    EXPECT_EQ(expect_exit(*run({"counter", "add", "1"}), 0), fmt::format("{}\n", total + 1));
}

TEST_F(ServiceCommandsFailover, KvTellsWatchersOfEachChangeOnce) {
    start("kv");
    const auto watcher = run({"kv", "watch", "n"});
    await_line(*watcher, "watching");
    for (int n = 1; n <= 6; n += 2) {
        EXPECT_EQ(run_while_leader_dies({"kv", "put", "n", std::to_string(n)}), "done\n");
        EXPECT_EQ(expect_exit(*run({"kv", "put", "n", std::to_string(n + 1)}), 0), "done\n");
    }
    for (int n = 1; n <= 6; ++n) EXPECT_EQ(await_line(*watcher, ""), fmt::format("put n {}", n));
    watcher->signal(SIGINT);
    EXPECT_EQ(expect_exit(*watcher, 0), "");
}

}  // namespace
}  // namespace tern::support
