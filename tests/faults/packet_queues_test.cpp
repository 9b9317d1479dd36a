// Sockets past the kernel (AF_XDP) without a driver, for what its flow control seldom lets happen:
// full rings, many queues, others that listen to a group. The other side is the kernel's sockets.

#include <gtest/gtest.h>
#include <net/if.h>

#include <array>
#include <functional>
#include <optional>
#include <set>
#include <thread>

#include "tern/platform/posix/platform.hpp"
#include "tern/platform/xdp/card.hpp"
#include "tern/platform/xdp/network.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/private_network.hpp"

namespace tern::support {
namespace {

using platform::SocketAddress;
using platform::StreamWay;
using platform::xdp::PacketQueue;

class PacketQueues : public ::testing::Test {
  protected:
    static constexpr int kQueues = 4;
    static constexpr int kOurs = 0;  // the host that goes past its kernel
    static constexpr int kOther = 1;

    /// Sends texts, and remembers those that have come.
    struct Station {
        std::unique_ptr<platform::SocketPoller> poller;
        std::unique_ptr<platform::UdpSocket> socket;
        std::multiset<std::string> heard;

        void say(std::string_view text, const SocketAddress& to) const {
            const platform::Train train{as_bytes(text), static_cast<std::uint32_t>(text.size()),
                                        &to};
            socket->send({&train, 1});
        }
        std::size_t count(const std::string& text) {
            std::array<std::uint64_t, 1> token{};
            std::array<platform::Datagram, 1> datagram;
            while (poller->poll(token) > 0 && socket->receive(datagram) > 0) {
                heard.emplace(as_text(datagram[0].bytes));
            }
            return heard.count(text);
        }
    };

    void SetUp() override {
        if (const std::string reason = PrivateNetwork::why_not(); !reason.empty()) {
            GTEST_SKIP() << "this machine permits no network namespaces: " << reason;
        }
        hosts_.emplace(2, kQueues);
        hosts_->on_host(kOurs, [&] { past_.emplace(std::vector<std::string>{"eth0"}, kernel_); });
        const std::string refusal = past_->report().front().refusal;
        if (!refusal.empty()) GTEST_SKIP() << "this machine permits no AF_XDP: " << refusal;
    }

    static SocketAddress at(int host) {
        return *SocketAddress::parse(PrivateNetwork::address(host) + ":20121");
    }
    static SocketAddress any() { return *SocketAddress::parse("0.0.0.0:0"); }

    /// At an address of the host, or at a group's, which it joins.
    Station open(platform::Network& network, int host, const SocketAddress& address,
                 StreamWay way = StreamWay::in) {
        Station station;
        hosts_->on_host(host, [&] {
            platform::UdpSocketOptions options;
            options.bind_address =
                address.is_multicast() ? any().with_port(address.port()) : address;
            if (address.is_multicast()) options.multicast_group = address;
            options.multicast_interface = at(host);
            options.multicast_interface_index = ::if_nametoindex("eth0");
            options.reuse_address = address.is_multicast();
            options.stream = way;
            station.socket = network.open(options).value();
            station.poller = network.make_poller();
            station.poller->add(*station.socket, 0);
        });
        return station;
    }
    /// What our host's kernel is given to send or to receive is lost.
    void close_kernels_way() const {
        hosts_->run_on_host(
            kOurs,
            "nft 'add table inet closed;"
            "add chain inet closed in { type filter hook input priority 0; policy drop; };"
            "add chain inet closed out { type filter hook output priority 0; policy drop; }'");
    }
    void open_kernels_way() const { hosts_->run_on_host(kOurs, "nft delete table inet closed"); }

    [[nodiscard]] bool comes_true(const std::function<bool()>& is_so) const {
        const std::int64_t deadline_ns = platform_.clock.nano_time() + kPatienceNs;
        while (!is_so()) {
            if (platform_.clock.nano_time() > deadline_ns) return false;
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
        return true;
    }
    /// Says something new until it is heard.
    [[nodiscard]] bool reaches(const Station& from, const SocketAddress& address, Station& to) {
        const std::string text = std::to_string(++texts_);
        return comes_true([&] {
            from.say(text, address);
            return to.count(text) > 0;
        });
    }

    const platform::Platform platform_ = platform::posix::make_platform();
    platform::Network& kernel_ = platform_.network;
    const SocketAddress group_ = *SocketAddress::parse("239.200.7.1:20121");
    std::optional<PrivateNetwork> hosts_;
    std::optional<platform::xdp::XdpNetwork> past_;
    int texts_ = 0;
};

// Senders are spread over the queues by their ports.
TEST_F(PacketQueues, AllOfACardAreReceivedFrom) {
    Station ours = open(*past_, kOurs, at(kOurs));
    close_kernels_way();
    for (int i = 0; i < 16 * kQueues; ++i) {
        ASSERT_TRUE(reaches(open(kernel_, kOther, any()), at(kOurs), ours)) << i;
    }
}

TEST_F(PacketQueues, AFullOneLosesWhatComesUntilItIsRead) {
    Station ours = open(*past_, kOurs, at(kOurs));
    const Station other = open(kernel_, kOther, any());
    close_kernels_way();
    ASSERT_TRUE(reaches(other, at(kOurs), ours));
    for (const std::string text : {"flood", "flood again"}) {
        for (std::uint32_t i = 0; i < 2 * PacketQueue::kFrames; ++i) other.say(text, at(kOurs));
        ASSERT_TRUE(reaches(other, at(kOurs), ours));
        EXPECT_GT(ours.count(text), 0U);
        EXPECT_LT(ours.count(text), 2 * PacketQueue::kFrames);
    }
}

TEST_F(PacketQueues, OneThatRanFullWhileItsInterfaceWasDownSendsAgain) {
    std::unique_ptr<platform::xdp::Card> card;
    hosts_->on_host(kOther, [&] { card = platform::xdp::Card::open("eth0").value(); });
    PacketQueue& queue = *card->queues().front();
    const platform::xdp::PacketHeaders headers({at(kOther), group_});
    const auto send = [&](std::string_view text) {
        std::byte* packet = queue.reserve();
        if (packet != nullptr) {
            queue.commit(headers.write(card->address(), platform::xdp::mac_address_of(group_),
                                       as_bytes(text), packet));
        }
        queue.flush();
    };
    hosts_->run_on_host(kOther, "ip link set eth0 down");
    for (std::uint32_t i = 0; i < PacketQueue::kFrames; ++i) send("while down");
    ASSERT_EQ(queue.reserve(), nullptr);
    hosts_->run_on_host(kOther, "ip link set eth0 up");
    Station listener = open(kernel_, kOurs, group_);
    EXPECT_TRUE(comes_true([&] {
        send("afterwards");
        return listener.count("afterwards") > 0;
    }));
}

TEST_F(PacketQueues, AGroupIsReceivedByTheKernelWhileAnotherOfTheHostListens) {
    Station ours = open(*past_, kOurs, group_);
    const Station other = open(kernel_, kOther, any());
    for (int i = 0; i < 2; ++i) {
        close_kernels_way();
        ASSERT_TRUE(reaches(other, group_, ours));
        open_kernels_way();
        Station beside = open(kernel_, kOurs, group_);
        ASSERT_TRUE(comes_true([&] {
            other.say("to both", group_);
            return ours.count("to both") > 0 && beside.count("to both") > 0;
        }));
        ASSERT_TRUE(reaches(other, group_, ours));
    }
}

TEST_F(PacketQueues, AGroupIsSentToByTheKernelWhileAnybodyOfTheHostListens) {
    const Station ours = open(*past_, kOurs, any(), StreamWay::out);
    Station other = open(kernel_, kOther, group_);
    close_kernels_way();
    ASSERT_TRUE(reaches(ours, group_, other));
    open_kernels_way();
    Station beside = open(kernel_, kOurs, group_);
    EXPECT_TRUE(reaches(ours, group_, beside));
    EXPECT_TRUE(reaches(ours, group_, other));
}

}  // namespace
}  // namespace tern::support
