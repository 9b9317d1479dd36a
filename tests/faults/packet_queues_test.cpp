// Sockets past the kernel (AF_XDP) without a driver, for what its flow control seldom lets happen:
// full rings, many queues, others that listen to a group. The other side is the kernel's sockets.

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <gtest/gtest.h>
#include <linux/if_xdp.h>
#include <net/if.h>
#include <sys/socket.h>

#include <array>
#include <fstream>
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
    /// What our host's kernel is given to receive is lost.
    void close_kernels_way() const {
        hosts_->run_on_host(
            kOurs,
            "nft 'add table inet closed;"
            "add chain inet closed in { type filter hook input priority 0; policy drop; }'");
    }
    /// OutDatagrams of our host, the fourth UDP counter.
    [[nodiscard]] std::int64_t sent_by_kernel() const {
        std::int64_t count = -1;
        hosts_->on_host(kOurs, [&] {
            std::ifstream counters("/proc/thread-self/net/snmp");
            int lines = 0;  // the first has the names
            for (std::string word; lines < 2 && counters >> word;) lines += word == "Udp:" ? 1 : 0;
            for (int i = 0; i < 4; ++i) counters >> count;
        });
        return count;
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
    ASSERT_TRUE(comes_true([&] {
        const std::int64_t before = sent_by_kernel();
        return reaches(ours, group_, other) && sent_by_kernel() == before;
    }));
    Station beside = open(kernel_, kOurs, group_);
    EXPECT_TRUE(reaches(ours, group_, beside));
    EXPECT_TRUE(reaches(ours, group_, other));
}

/// The kernel's index into the fill ring of this process's only queue.
std::uint32_t* fill_ring_consumer(const PacketQueue& queue) {
    xdp_mmap_offsets offsets{};
    socklen_t length = sizeof(offsets);
    EXPECT_EQ(::getsockopt(queue.descriptor(), SOL_XDP, XDP_MMAP_OFFSETS, &offsets, &length), 0);
    std::ifstream mappings("/proc/self/maps");
    for (std::string line; std::getline(mappings, line);) {
        if (!line.contains(" 100000000 ")) continue;  // XDP_UMEM_PGOFF_FILL_RING
        const std::uintptr_t address = std::stoull(line, nullptr, 16) + offsets.fr.consumer;
        return reinterpret_cast<std::uint32_t*>(address);  // NOLINT(performance-no-int-to-ptr)
    }
    return nullptr;
}

// The kernel hands over a packet before it frees that frame's entry in the fill ring, and a
// receiver on another CPU can return the frame in between. The test sets the kernel's index back to
// recreate that moment.
TEST_F(PacketQueues, AFrameThatIsReturnedEarlyIsOfferedOnce) {
    past_.reset();
    hosts_.emplace(2);
    std::unique_ptr<platform::xdp::Card> card;
    hosts_->on_host(kOurs, [&] { card = platform::xdp::Card::open("eth0").value(); });
    card->filter().add(at(kOurs));
    PacketQueue& queue = *card->queues().front();
    std::uint32_t* consumer = fill_ring_consumer(queue);
    ASSERT_NE(consumer, nullptr);
    const Station other = open(kernel_, kOther, any());
    const auto next_packet = [&] {
        other.say("a", at(kOurs));
        Bytes packet;
        EXPECT_TRUE(comes_true([&] { return !(packet = queue.receive()).empty(); }));
        return packet.data();
    };
    const std::byte* early = next_packet();
    *consumer = 0;
    queue.release(early);
    queue.release(next_packet());

    std::set<const std::byte*> frames;
    for (std::uint32_t i = 0; i < PacketQueue::kFrames; ++i) {
        ASSERT_TRUE(frames.insert(next_packet()).second) << "packet " << i << " overwrote another";
    }
}

// On a zero-copy NIC the kernel's own packets need these frames.
TEST_F(PacketQueues, AreDrainedAfterTheLastSocketHasClosed) {
    Station ours = open(*past_, kOurs, at(kOurs));
    const Station other = open(kernel_, kOther, any());
    ASSERT_TRUE(reaches(other, at(kOurs), ours));
    other.say("unread", at(kOurs));
    ours.socket.reset();
    ours.count("");
    Station next = open(*past_, kOurs, at(kOurs));
    ASSERT_TRUE(reaches(other, at(kOurs), next));
    EXPECT_EQ(next.count("unread"), 0U);
}

TEST_F(PacketQueues, AnInboundIpsecPolicyKeepsUnprotectedDatagramsOut) {
    Station ours = open(*past_, kOurs, at(kOurs));
    const Station other = open(kernel_, kOther, any());
    ASSERT_TRUE(reaches(other, at(kOurs), ours));
    const std::string selector = " dst " + PrivateNetwork::address(kOurs) + " proto udp dir in";
    hosts_->run_on_host(kOurs, "ip xfrm policy add" + selector + " tmpl proto esp mode transport");
    EXPECT_TRUE(comes_true([&] {
        const std::string text = std::to_string(++texts_);
        for (int i = 0; i < 100; ++i) other.say(text, at(kOurs));
        return ours.count(text) == 0;
    }));
    hosts_->run_on_host(kOurs, "ip xfrm policy delete" + selector);
    EXPECT_TRUE(reaches(other, at(kOurs), ours));
}

// A bond runs its program on its members. The kernel's test run can stand in for any such device.
TEST_F(PacketQueues, PacketsOfAnotherDeviceAreLeftToTheKernel) {
    const Station ours = open(*past_, kOurs, at(kOurs));
    std::array<std::byte, 64> packet{};
    platform::xdp::PacketHeaders({at(kOther), at(kOurs)})
        .write({}, {}, as_bytes("a"), packet.data());
    hosts_->on_host(kOurs, [&] {
        std::uint32_t id = 0;
        ASSERT_EQ(::bpf_xdp_query_id(static_cast<int>(::if_nametoindex("eth0")), 0, &id), 0);
        const platform::posix::FileDescriptor program(::bpf_prog_get_fd_by_id(id));
        const auto verdict_on = [&](const char* device) {
            xdp_md context{};
            context.data_end = packet.size();
            context.ingress_ifindex = ::if_nametoindex(device);
            bpf_test_run_opts run{};
            run.sz = sizeof(run);
            run.data_in = packet.data();
            run.data_size_in = packet.size();
            run.ctx_in = &context;
            run.ctx_size_in = sizeof(context);
            EXPECT_EQ(::bpf_prog_test_run_opts(program.get(), &run), 0);
            return run.retval;
        };
        EXPECT_EQ(verdict_on("eth0"), XDP_REDIRECT);
        EXPECT_EQ(verdict_on("lo"), XDP_PASS);
    });
}

}  // namespace
}  // namespace tern::support
