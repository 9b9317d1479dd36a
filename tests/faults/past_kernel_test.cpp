// Streams between two hosts whose drivers go past the kernel (AF_XDP), or one of them: they arrive
// whole, as by sockets, whatever happens to the network. What the kernel has counted tells which
// way they went.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/capability.h>

#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/platform/posix/platform.hpp"
#include "tern/platform/xdp/network.hpp"
#include "tests/support/java_command.hpp"
#include "tests/support/lossy_relay.hpp"
#include "tests/support/private_network.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::support {
namespace {

using platform::posix::Process;
using Words = std::vector<std::string>;

constexpr std::int64_t kMessages = 20'000;
constexpr int kHosts = 2;

/// Datagrams that the kernel has given to sockets of this thread's host.
std::int64_t datagrams_by_kernel() {
    std::ifstream counts("/proc/thread-self/net/snmp");
    std::string line;
    std::int64_t datagrams = -1;
    while (std::getline(counts, line)) {
        if (line.starts_with("Udp: ") && line[5] != 'I') datagrams = std::stoll(line.substr(5));
    }
    std::ifstream counts6("/proc/thread-self/net/snmp6");
    for (std::int64_t count = 0; counts6 >> line >> count;) {
        if (line == "Udp6InDatagrams") datagrams += count;
    }
    return datagrams;
}

class PastKernel : public ::testing::Test {
  protected:
    void SetUp() override {
        if (const std::string reason = PrivateNetwork::why_not(); !reason.empty()) {
            GTEST_SKIP() << "this machine permits no network namespaces: " << reason;
        }
        network_.emplace(kHosts);
        network_->on_host(0, [] {
            const platform::xdp::XdpNetwork probe({"eth0"},
                                                  platform::posix::make_platform().network);
            const std::string refusal = probe.report().front().refusal;
            if (!refusal.empty()) GTEST_SKIP() << "this machine permits no AF_XDP: " << refusal;
        });
    }
    void TearDown() override {
        for (const auto& driver : drivers_) {
            if (!driver) continue;
            driver->signal(SIGTERM);
            expect_exit(*driver, 0);
        }
    }

    [[nodiscard]] std::string directory_of(int host) const {
        return directory_.path() + "/" + std::to_string(host);
    }
    [[nodiscard]] std::unique_ptr<Process> start(int host, const Words& words) {
        std::unique_ptr<Process> process;
        network_->on_host(host, [&] {
            process = start_tern(words, {{"AERON_DIR", directory_of(host)}});
        });
        return process;
    }
    void start_driver(int host, Words settings) {
        settings.insert(settings.begin(), {"driver", "-Daeron.dir.delete.on.shutdown=true"});
        auto& driver = drivers_.at(static_cast<std::size_t>(host));
        driver = start(host, settings);
        await_line(*driver, "media driver ready");
    }
    void start_upstreams_driver(int host) {
        platform::posix::ProcessOptions options;
        options.arguments =
            java_command({"-Daeron.dir=" + directory_of(host),
                          "-Daeron.dir.delete.on.shutdown=true", "io.aeron.driver.MediaDriver"});
        options.output = platform::posix::Output::discard;
        network_->on_host(host, [&] { upstream_ = std::make_unique<Process>(options); });
        expect_exit(*start(host, {"health", directory_of(host), "--wait"}), 0);
    }
    void start_drivers_past_kernel() {
        for (int host = 0; host < kHosts; ++host) start_driver(host, {kPastKernel});
    }

    /// Messages from one host to the other: whole and in order, or the test fails.
    void expect_stream(int from, int to, const std::string& length) {
        expect_stream(from, to, Words{"-L", length}, {});
    }
    /// One that takes two seconds. `trouble` comes after the first.
    void expect_slow_stream(int from, int to, const std::function<void()>& trouble) {
        expect_stream(from, to, Words{"--rate", std::to_string(kMessages / 2)}, trouble);
    }
    void expect_stream(int from, int to, const Words& how, const std::function<void()>& trouble) {
        const std::string address =
            is_ipv6_ ? "[" + ipv6_address(to) + "]" : PrivateNetwork::address(to);
        const std::string channel = channel_to(sent_to_.value_or(address + ":20121"));
        const auto subscriber = subscribe(to, heard_at_.value_or(address + ":20121"));
        Words publish{
            "publish", "-c", channel, "--verify", "--json", "-m", std::to_string(kMessages)};
        publish.insert(publish.end(), how.begin(), how.end());
        const auto publisher = start(from, publish);
        if (trouble) {
            await_line(*publisher, R"("type":"rate")");
            trouble();
        }
        expect_exit(*publisher, 0);
        expect_all_received(*subscriber);
    }
    static std::string channel_to(const std::string& endpoint) {
        return "aeron:udp?endpoint=" + endpoint + "|linger=1s";
    }
    [[nodiscard]] std::unique_ptr<Process> subscribe(int host, const std::string& endpoint) {
        return start(
            host, {"subscribe", "-c", channel_to(endpoint), "--verify", "--until-end", "--json"});
    }
    static void expect_all_received(Process& subscriber) {
        EXPECT_THAT(expect_exit(subscriber, 0), ::testing::HasSubstr(R"("good":20000)"));
    }
    void use_ipv6() {
        for (int host = 0; host < kHosts; ++host) {
            network_->run_on_host(host,
                                  "ip address add " + ipv6_address(host) + "/64 dev eth0 nodad");
        }
        is_ipv6_ = true;
    }
    /// Few of the datagrams are counted by the kernel of the host that they go to.
    void expect_stream_past_kernel() {
        expect_stream(0, 1, "1k");  // the way is known then
        const std::int64_t before = count_by_kernel(1);
        expect_stream(0, 1, Words{"-L", "1k", "--rate", "40000"}, {});  // Bursts go by socket.
        EXPECT_LT(count_by_kernel(1) - before, kMessages / 10);
    }
    static std::string ipv6_address(int host) { return "fd77::" + std::to_string(host + 1); }
    [[nodiscard]] std::int64_t count_by_kernel(int host) const {
        std::int64_t count = 0;
        network_->on_host(host, [&] { count = datagrams_by_kernel(); });
        return count;
    }

    static constexpr const char* kPastKernel = "-Dtern.driver.xdp.interfaces=eth0";
    std::optional<PrivateNetwork> network_;
    ScratchDirectory directory_{platform::posix::make_platform()};
    std::array<std::unique_ptr<Process>, kHosts> drivers_;
    std::unique_ptr<Process> upstream_;
    bool is_ipv6_ = false;
    // Endpoints of publisher and subscriber, unless they are the receiving host's.
    std::optional<std::string> sent_to_;
    std::optional<std::string> heard_at_;
};

TEST_F(PastKernel, StreamsArriveWholeWithoutTheKernel) {
    start_drivers_past_kernel();
    for (const std::string length : {"12", "5k"}) expect_stream(0, 1, length);
    expect_stream_past_kernel();
}

// These meet the filter in their driver, as real cards do.
TEST_F(PastKernel, CardsMayHaveSeveralQueues) {
    network_.emplace(kHosts, 4);
    start_drivers_past_kernel();
    expect_stream_past_kernel();
}

TEST_F(PastKernel, StreamsOverIpv6ArriveWholeWithoutTheKernel) {
    use_ipv6();
    start_drivers_past_kernel();
    expect_stream_past_kernel();
}

TEST_F(PastKernel, ASubscriberMayListenAtAnyAddress) {
    heard_at_ = "0.0.0.0:20121";
    start_drivers_past_kernel();
    expect_stream_past_kernel();
}

TEST_F(PastKernel, TheRightsThatItTookAreGivenUp) {
    start_driver(0, {kPastKernel});
    const std::string process = "/proc/" + std::to_string(drivers_[0]->pid()) + "/task";
    for (const auto& thread : std::filesystem::directory_iterator(process)) {
        std::ifstream status(thread.path() / "status");
        std::string line;
        while (std::getline(status, line) && !line.starts_with("CapEff:")) {
        }
        const std::uint64_t rights = std::stoull(line.substr(7), nullptr, 16);
        for (const int right : {CAP_NET_ADMIN, CAP_NET_RAW, CAP_BPF, CAP_PERFMON, CAP_IPC_LOCK}) {
            EXPECT_EQ(rights >> right & 1, 0U) << right;
        }
    }
}

// veth refuses native XDP while its peer's MTU is large, as ena and gve do with all queues in use.
TEST_F(PastKernel, TheGenericHookStepsInWhereTheDriverRefuses) {
    network_.emplace(kHosts, 4);
    network_->run_on_hub("ip link set port1 mtu 9000");
    start_driver(0, {kPastKernel});
    drivers_[1] = start(1, {"driver", "-Daeron.dir.delete.on.shutdown=true", kPastKernel});
    await_line(*drivers_[1], "generic hook, because the driver refused native XDP");
    await_line(*drivers_[1], "media driver ready");
    expect_stream_past_kernel();
}

// The hub is a router whose way to the receiver takes shorter packets than the sender's link.
TEST_F(PastKernel, ThePathMtuIsLearnedFromARouter) {
    const std::string receiver = PrivateNetwork::address(1);
    network_->run_on_hub(
        "cd /proc/sys/net/ipv4; echo 1 >ip_forward;"
        "echo 0 | tee conf/all/send_redirects conf/hub/send_redirects;"
        "ip route add " +
        receiver + " dev hub mtu lock 1300");
    network_->run_on_host(0, "ip route add " + receiver + " via " + PrivateNetwork::own_address());
    start_drivers_past_kernel();
    expect_stream(0, 1, "1376");
}

TEST_F(PastKernel, AFallbackToSocketsIsLoggedWithItsReason) {
    network_->run_on_host(0,
                          "nft 'add chain inet cuts out { type filter hook output priority 0; };"
                          "add rule inet cuts out tcp dport 23 drop'");
    start_drivers_past_kernel();
    expect_stream(0, 1, "32");
    await_line(*drivers_[0],
               "eth0: a stream is sent by socket, not by AF_XDP, because the firewall");
}

TEST_F(PastKernel, OneSideMayUseSockets) {
    start_driver(0, {kPastKernel});
    start_driver(1, {});
    expect_stream(0, 1, "1k");
    expect_stream(1, 0, "1k");
}

// What a socket sends as a train is cut into packets by the first card that needs it. A bridge does
// not.
TEST_F(PastKernel, TrainsThatComeUncutAreLeftToTheKernel) {
    network_->run_on_host(1,
                          "ip address flush eth0; ip link add br0 type bridge;"
                          "ip link set eth0 master br0; ip link set br0 up;"
                          "ip address add " +
                              PrivateNetwork::address(1) + "/24 dev br0");
    start_driver(0, {});
    start_driver(1, {"-Dtern.driver.xdp.interfaces=br0"});
    network_->run_on_host(1, "ip link show br0 | grep xdp");  // sockets alone would pass, too
    expect_stream(0, 1, "1k");
}

TEST_F(PastKernel, TheOtherSideMayBeUpstreams) {
    if (!has_java()) GTEST_SKIP() << "./dev java was not asked for upstream's jar";
    start_driver(0, {kPastKernel});
    start_upstreams_driver(1);
    expect_stream(0, 1, "1k");
    expect_stream(1, 0, "1k");
    sent_to_ = heard_at_ = "239.200.7.1:20123|interface=10.77.0.0/24";
    expect_stream(0, 1, "1k");
}

TEST_F(PastKernel, WhatIsLostIsSentAgain) {
    start_driver(0, {kPastKernel});
    start_driver(1,
                 {kPastKernel, "-Daeron.udp.channel.incoming.interceptors=loss",
                  "-Daeron.udp.channel.transport.bindings.loss.args=rate=0.01|recv-msg-mask=0xf"});
    expect_stream(0, 1, "1k");
}

TEST_F(PastKernel, AnInterfaceGoesDownAndComesBack) {
    start_drivers_past_kernel();
    for (int host = 0; host < kHosts; ++host) {
        expect_slow_stream(0, 1, [&] {
            network_->run_on_host(host, "ip link set eth0 down; sleep 0.3; ip link set eth0 up");
        });
    }
}

TEST_F(PastKernel, ANeighbourChangesItsAddress) {
    start_drivers_past_kernel();
    for (int host = 0; host < kHosts; ++host) {
        expect_slow_stream(0, 1, [&] {
            network_->run_on_host(
                host, "ip link set eth0 address 02:00:00:00:00:0" + std::to_string(host));
        });
    }
}

TEST_F(PastKernel, DatagramsMayComeLateAndTwice) {
    start_drivers_past_kernel();
    const LossyRelay relay(
        platform::posix::make_platform(), PrivateNetwork::address(1) + ":20121",
        {.hold_ppm = 20'000, .duplicate_ppm = 20'000}, 1, [](const auto&) {},
        PrivateNetwork::own_address());
    sent_to_ = relay.endpoint();
    expect_stream(0, 1, "1k");
}

TEST_F(PastKernel, MulticastArrivesWholeWithoutTheKernel) {
    sent_to_ = heard_at_ = "239.200.7.1:20121|interface=10.77.0.0/24";
    start_drivers_past_kernel();
    expect_stream_past_kernel();
}

TEST_F(PastKernel, MulticastOverIpv6ArrivesWholeWithoutTheKernel) {
    use_ipv6();
    sent_to_ = heard_at_ = "[ff05::77:1]:20121|interface=[fd77::]/64";
    start_drivers_past_kernel();
    expect_stream_past_kernel();
}

TEST_F(PastKernel, WhereNoCardIsToBeHadSocketsMayBePolledBusily) {
    start_driver(0, {kPastKernel});
    start_driver(1,
                 {"-Dtern.driver.xdp.interfaces=absent0", "-Dtern.driver.socket.busy.poll=true"});
    expect_stream(0, 1, "32");
    const std::string descriptors = "/proc/" + std::to_string(drivers_[1]->pid()) + "/fd";
    for (const auto& descriptor : std::filesystem::directory_iterator(descriptors)) {
        std::error_code closed;
        EXPECT_NE(std::filesystem::read_symlink(descriptor, closed), "anon_inode:[io_uring]");
    }
}

}  // namespace
}  // namespace tern::support
