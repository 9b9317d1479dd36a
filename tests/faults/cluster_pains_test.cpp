// What users of upstream's clusters ran into and only shows with real processes: timing, signals,
// kill -9. Each test has the number of the report.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <string>

#include "tern/base/duration.hpp"
#include "tern/client/exclusive_publication.hpp"
#include "tern/client/image.hpp"
#include "tern/memory/launch_once_free.hpp"
#include "tern/node/clustered_node.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::support {
namespace {

constexpr const char* kMemberSettings = "TERN_TEST_MEMBER";

/// For each command of a client it sends a message to its own cluster, and answers when that comes
/// back. Each has to come once, in the order in which they were sent.
class OwnMessages final : public cluster::ClusteredService {
  public:
    void on_start(cluster::Cluster& cluster, client::Image* snapshot) override {
        cluster_ = &cluster;
        bool is_loaded = snapshot == nullptr;
        while (!is_loaded) {
            cluster.idle(snapshot->poll(
                [&](ConstBytes message, const client::Header&) {
                    sent_ = load<std::int64_t>(message.data());
                    received_ = load<std::int64_t>(message.data() + sizeof(sent_));
                    is_loaded = true;
                },
                1));
        }
    }
    void on_session_message(cluster::ClientSession* session, std::int64_t, ConstBytes message,
                            const client::Header&) override {
        if (session != nullptr) {
            const auto own = pair(++sent_, session->id());
            while (cluster_->offer(own) < 0) cluster_->idle();
            return;
        }
        const auto number = load<std::int64_t>(message.data());
        if (number != received_ + 1) {
            throw AgentTermination(
                fmt::format("a message of its own is lost or comes twice: {} after {}", number,
                            received_),
                false);
        }
        received_ = number;
        auto* client = cluster_->session(load<std::int64_t>(message.data() + sizeof(number)));
        if (client != nullptr) cluster::answer(*cluster_, *client, pair(received_, 0));
    }
    void on_take_snapshot(client::ExclusivePublication& snapshot) override {
        while (snapshot.offer(pair(sent_, received_)) < 0) cluster_->idle();
    }
    void on_session_open(cluster::ClientSession&, std::int64_t) override {}
    void on_session_close(cluster::ClientSession&, std::int64_t, cluster::CloseReason) override {}
    void on_timer_event(std::int64_t, std::int64_t) override {}
    void on_role_change(cluster::Role) override {}
    void on_terminate(cluster::Cluster&) override {}

  private:
    static std::array<std::byte, 16> pair(std::int64_t first, std::int64_t second) {
        std::array<std::byte, 16> bytes;
        store(bytes.data(), first);
        store(bytes.data() + sizeof(first), second);
        return bytes;
    }
    cluster::Cluster* cluster_ = nullptr;
    std::int64_t sent_ = 0;
    std::int64_t received_ = 0;
};

/// The child: a member with that service, until it is told to end.
TEST(ClusterPainsMember, DISABLED_Run) {
    const char* text = std::getenv(kMemberSettings);  // NOLINT(concurrency-mt-unsafe)
    if (text == nullptr) FAIL() << "run by the tests of this program";
    Properties properties;
    properties.set_from_text(text, kMemberSettings);
    const auto platform = platform::posix::make_platform();
    auto context = node::NodeContext::from_properties(properties, platform);
    context.container = cluster::ServiceContainerContext::from_properties(properties);
    context.container->service = std::make_shared<OwnMessages>();
    platform::posix::ShutdownSignal stop;
    context.on_end = [&] { stop.raise(); };
    const auto node = memory::launch_once_free(
        platform, stop, [&] { return node::ClusteredNode::launch(context, platform); });
    stop.wait();
    node->close();
    EXPECT_EQ(node->failure(), "");
}

ClusterRig::Processes launch_own_messages(const RigMember& member) {
    std::string text;
    for (const auto& [name, value] : member.files.settings()) {
        text += fmt::format("{}={}\n", name, value);
    }
    auto options = own_test("ClusterPainsMember.DISABLED_Run", {{kMemberSettings, text}});
    options.output = platform::posix::Output::file;
    options.output_path = member.output_path;
    ClusterRig::Processes processes;
    processes.push_back(std::make_unique<platform::posix::Process>(options));
    return processes;
}

/// The others would find the driver that was killed before.
void await_text(const std::string& path, std::string_view text) {
    const auto platform = platform::posix::make_platform();
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = platform.clock.nano_time() + kPatienceNs;
    while (platform.clock.nano_time() < deadline_ns) {
        std::ifstream file(path);
        const std::string all(std::istreambuf_iterator<char>(file), {});
        if (all.contains(text)) return;
        idle->idle(0);
    }
    throw TimeoutError(fmt::format("no '{}' in {}", text, path));
}

/// `tern archive`, `tern module` and `tern service` as processes of their own.
ClusterRig::Processes launch_parts(const RigMember& member) {
    ClusterRig::Processes processes;
    for (const std::vector<std::string>& part :
         {std::vector<std::string>{"archive"}, {"module"}, {"service", "counter"}}) {
        platform::posix::ProcessOptions options;
        options.arguments = {TERN_BINARY};
        options.arguments.insert(options.arguments.end(), part.begin(), part.end());
        for (auto& define : as_defines(member.files.settings())) {
            options.arguments.push_back(std::move(define));
        }
        options.output = platform::posix::Output::file;
        options.output_path = member.output_path + "-" + part.front();
        processes.push_back(std::make_unique<platform::posix::Process>(options));
        if (processes.size() == 1) await_text(options.output_path, "is running");
    }
    return processes;
}

class ClusterPains : public ::testing::Test {
  protected:
    void start(const ClusterRig::Launch& launch = ClusterRig::launch_tern) {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id, launch);
        rig_.await_all_in_office();
        rig_.user().open();
        rig_.count(100);
    }
    [[nodiscard]] std::string all_warnings() const {
        std::string text;
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) text += rig_.warnings(id);
        return text;
    }

    ClusterRig rig_{2 * kNanosPerSecond};
};

// "After SHUTDOWN of a clustered driver, now and then a warning that the control session's request
// image was gone." Many more of these: ./dev soak cluster --only shutdown.
TEST_F(ClusterPains, pain_1784) {
    start();
    rig_.begin_shutdown();  // the client is still there
    rig_.expect_shutdown();
    EXPECT_EQ(all_warnings(), "");
}

// "Graceful stop on a slow or throttled machine: unexpected interrupt, failed to close due to
// timeout, Aeron client in service closed unexpectedly."
TEST_F(ClusterPains, pain_1543) {
    rig_.set("aeron.cluster.leader.heartbeat.timeout", "10s");  // as they are by default
    rig_.set("aeron.cluster.startup.canvass.timeout", "60s");
    start();
    rig_.begin_shutdown();
    const auto is_any_running = [&] {
        return rig_.is_running(0) || rig_.is_running(1) || rig_.is_running(2);
    };
    while (is_any_running()) {  // a processor for 10 ms of every 60 ms
        for (const auto& [number, duration_ms] : {std::pair{SIGSTOP, 50}, std::pair{SIGCONT, 10}}) {
            for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.signal(id, number);
            rig_.pass(duration_ms * kNanosPerMilli);
        }
    }
    rig_.expect_shutdown();
    EXPECT_EQ(all_warnings(), "");
}

// "Restart of archive and driver right after a stop: driver time-outs."
TEST_F(ClusterPains, pain_1688) {
    start();
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        rig_.terminate(id);
        rig_.start(id);
        rig_.await_all_in_office();
        rig_.kill(id);
        rig_.start(id);
        rig_.await_all_in_office();
    }
    rig_.expect_same_snapshots();
}

// "Crash in the consensus module after its client had timed out and closed."
TEST_F(ClusterPains, pain_693) {
    rig_.set("aeron.client.liveness.timeout", "2s");
    start(launch_parts);
    const std::int32_t leader = rig_.await_all_in_office();
    rig_.signal_part(leader, 1, SIGSTOP);
    rig_.await_leader_after(leader);
    rig_.pass(3 * kNanosPerSecond);  // its driver has given it up by then
    rig_.signal_part(leader, 1, SIGCONT);
    EXPECT_EQ(rig_.await_end_of_part(leader, 1), 1) << "an error, not a crash";
    rig_.kill(leader);
    rig_.start(leader, launch_parts);
    rig_.await_all_in_office();
    rig_.expect_same_snapshots();
}

// "Messages that a service offers to its own cluster vanish silently after a failover or crash,
// though the call returned success."
TEST_F(ClusterPains, pain_1903_and_1879) {
    start(launch_own_messages);
    for (int round = 0; round < 3; ++round) {
        const std::int32_t leader = rig_.await_all_in_office();
        round == 1 ? rig_.terminate(leader) : rig_.kill(leader);
        rig_.await_leader_after(leader);
        rig_.count(300);
        rig_.start(leader, launch_own_messages);
        rig_.await_all_in_office();
        rig_.count(100);
        rig_.expect_same_snapshots();
    }
}

}  // namespace
}  // namespace tern::support
