// Exactly-once calls to three real members that run the counter service. `./dev soak calls` runs
// the long form.

#include <gmock/gmock.h>

#include <string>

#include "tern/node/embedded_client.hpp"
#include "tests/support/cluster_rig.hpp"
#include "tests/support/soak_number.hpp"

namespace tern::support {
namespace {

class ExactlyOnceCalls : public ::testing::Test {
  protected:
    ExactlyOnceCalls() {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
        rig_.await_all_in_office();
    }
    std::string counter_add(const std::string& number) {
        return expect_exit(
            *start_tern({"counter", "add", number, "--endpoints", rig_.user().ingress_endpoints()}),
            0);
    }

    ClusterRig rig_{kNanosPerSecond};
};

/// Every command adds 1, so the reply to call N is N exactly if each was applied once.
TEST_F(ExactlyOnceCalls, SurviveLeaderKills) {
    const std::uint64_t kills = soak_number("TERN_SOAK_ROUNDS", 3);
    const std::uint64_t commands = soak_number("TERN_SOAK_COMMANDS", 6'000);
    constexpr std::int64_t kOne = 1;
    std::uint64_t sent = 0;
    std::uint64_t answered = 0;
    cluster::ClusterClientContext context;
    context.ingress_endpoints = rig_.user().ingress_endpoints();
    context.ingress_channel = "aeron:udp?term-length=64k";
    context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=64k|rcv-wnd=4k";
    const auto on_result = [&](const cluster::CallResult& result) {
        if (result.status != cluster::CallStatus::ok) throw Error(std::string(result.error));
        if (result.reply.size() != sizeof(answered) ||
            load<std::uint64_t>(result.reply.data()) != ++answered) {
            throw Error(fmt::format("the reply to call {} is not {}", result.id, answered));
        }
    };
    const auto client = node::exactly_once_client(
        context, {.on_result = on_result, .timeout_ns = 2 * kPatienceNs, .max_calls = 256});
    const auto call_until = [&](std::uint64_t answers, std::uint64_t most) {
        rig_.await(
            "the replies",
            [&] {
                do {
                    while (sent < most && client->call_async(std::as_bytes(std::span(&kOne, 1))))
                        ++sent;
                } while (answered < answers && client->poll() > 0);
                return answered >= answers;
            },
            3 * kPatienceNs);
    };

    for (std::uint64_t kill = 0; kill < kills; ++kill) {
        const std::int32_t leader = rig_.await_all_in_office();
        const std::uint64_t end = commands * (kill + 1) / kills;
        call_until(sent + (end - sent) / 2, end);
        client->poll();
        // The leader dies with commands that it has not replicated. Or, if the client stops reading
        // first, it dies with the replies to committed commands, which exceed the egress window.
        if (kill % 2 == 0) rig_.pass(100 * kNanosPerMilli);
        rig_.kill(leader);
        call_until(end, end);
        rig_.start(leader);
        rig_.await("the former leader to follow", [&] {
            client->poll();
            return rig_.is_in_office(leader);
        });
        // Later restarts load the stored replies from this snapshot.
        if (kill % 5 == 0) rig_.expect_same_snapshots();
    }
    EXPECT_EQ(answered, commands);
    EXPECT_EQ(counter_add("1"), fmt::format("{}\n", commands + 1));
    rig_.await_all_in_office();
    rig_.expect_same_snapshots();
    fmt::print("{} commands were each applied once through {} leader kills\n", answered, kills);
}

}  // namespace
}  // namespace tern::support
