// AF_XDP must put on the wire what the kernel would. Each case changes the host's network
// configuration and then sends the same datagram twice from one socket: through XdpNetwork, and
// through the kernel's socket beneath it. A packet socket at the far end of the link compares them.

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/xdp/network.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/private_network.hpp"

namespace tern::support {
namespace {

using platform::SocketAddress;

/// Counts the calls that reach the kernel's sockets.
class SendCountingNetwork final : public platform::WrappedNetwork {
  public:
    using WrappedNetwork::WrappedNetwork;
    [[nodiscard]] int sends() const { return sends_; }

  protected:
    std::unique_ptr<platform::WrappedSocket> wrap(std::unique_ptr<platform::UdpSocket> socket,
                                                  const platform::UdpSocketOptions&) override {
        return std::make_unique<Socket>(std::move(socket), sends_);
    }

  private:
    class Socket final : public platform::WrappedSocket {
      public:
        Socket(std::unique_ptr<UdpSocket> real, int& sends)
            : WrappedSocket(std::move(real)), sends_(sends) {}
        platform::SendResult send(std::span<const platform::Train> trains) noexcept override {
            ++sends_;
            return WrappedSocket::send(trains);
        }

      private:
        int& sends_;
    };

    int sends_ = 0;
};

/// Captures the UDP packets and fragments that arrive on an interface.
class WireTap {
  public:
    explicit WireTap(const char* interface)
        : socket_(::socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
        if (!socket_.valid()) throw Error("cannot open a packet socket");
        sockaddr_ll address{};
        address.sll_family = AF_PACKET;
        address.sll_protocol = htons(ETH_P_ALL);
        address.sll_ifindex = static_cast<int>(::if_nametoindex(interface));
        EXPECT_EQ(::bind(socket_.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    }

    /// The length and the headers of each packet since the last call. The fields that the kernel
    /// fills at random or leaves to the NIC are zeroed: IDs, checksums and the IPv6 flow label.
    [[nodiscard]] std::string take() const {
        std::string packets;
        std::array<std::uint8_t, 60> frame{};
        std::uint8_t* ip = &frame[ETH_HLEN];
        ssize_t length = 0;
        while ((length = ::recv(socket_.get(), frame.data(), frame.size(), MSG_TRUNC)) > 0) {
            std::size_t headers = 0;
            if (frame[12] == 0x08 && frame[13] == 0 && ip[9] == IPPROTO_UDP) {
                ip[4] = ip[5] = ip[10] = ip[11] = 0;
                headers = ETH_HLEN + 20 + 6;
            } else if (frame[12] == 0x86 && (ip[6] == IPPROTO_UDP || ip[6] == IPPROTO_FRAGMENT)) {
                ip[1] &= 0xf0;
                ip[2] = ip[3] = 0;
                headers = ETH_HLEN + 40 + 4;
            } else {
                continue;
            }
            packets += fmt::format("{} bytes {:02x}; ", length,
                                   fmt::join(std::span(frame).first(headers), ""));
        }
        return packets;
    }

  private:
    platform::posix::FileDescriptor socket_;
};

enum class Carrier : std::uint8_t { xdp, socket };

struct SendingCase {
    const char* name;
    Carrier carrier;     ///< which has to send once the change is made
    const char* change;  ///< a script for the sending host
    const char* destination = "10.78.0.1:20121";
    const char* source = "0.0.0.0:40123";
};

void PrintTo(const SendingCase& each, std::ostream* out) { *out << each.change; }

constexpr const char* kFarIpv6 = "[fd78::1]:20121";
constexpr const char* kAnyIpv6 = "[::]:40123";

// The gateways .11 and .12 are neighbour entries only, so nothing replies.
constexpr const char* kSendingHost = R"(ip -batch - <<END
address add 10.77.0.9/24 dev eth0
address add fd77::1/64 dev eth0 nodad
neigh add 10.77.0.11 lladdr 02:00:00:00:00:11 dev eth0
neigh add 10.77.0.12 lladdr 02:00:00:00:00:12 dev eth0
neigh add 10.78.0.1 lladdr 02:00:00:00:00:13 dev eth0
neigh add fd77::11 lladdr 02:00:00:00:00:14 dev eth0
neigh add fd77::12 lladdr 02:00:00:00:00:15 dev eth0
route add 10.78.0.0/24 via 10.77.0.11
route add fd78::/64 via fd77::11
route add 10.78.0.0/24 via 10.77.0.12 table 7
route add fd78::/64 via fd77::12 table 7
END)";

const std::vector<SendingCase> kRoutingCases{
    {"RuleByPort", Carrier::xdp, "ip rule add ipproto udp sport 40123 dport 20121 table 7"},
    {"RuleByPortIpv6", Carrier::xdp, "ip -6 rule add ipproto udp dport 20121 table 7", kFarIpv6,
     kAnyIpv6},
    {"RuleBySource", Carrier::xdp, "ip rule add from 10.77.0.1 table 7", "10.78.0.1:20121",
     "10.77.0.1:40123"},
    {"RuleByTos", Carrier::xdp, "ip rule add tos 0x10 table 7"},
    {"RuleByUser", Carrier::xdp, "ip rule add uidrange 0-0 table 7"},
    {"RuleThatProhibits", Carrier::socket, "ip rule add dport 20121 prohibit"},
    {"PreferredSource", Carrier::xdp, "ip route replace 10.78.0.0/24 via 10.77.0.11 src 10.77.0.9"},
    {"RouteHopLimit", Carrier::xdp, "ip route replace 10.78.0.0/24 via 10.77.0.11 hoplimit 3"},
    {"DefaultTtl", Carrier::xdp, "echo 7 >/proc/sys/net/ipv4/ip_default_ttl"},
    {"DefaultHopLimitIpv6", Carrier::xdp, "echo 7 >/proc/sys/net/ipv6/conf/eth0/hop_limit",
     kFarIpv6, kAnyIpv6},
    {"InterfaceMtu", Carrier::socket, "ip link set eth0 mtu 1300"},
    {"RouteMtu", Carrier::socket, "ip route replace 10.78.0.0/24 via 10.77.0.11 mtu 1427"},
    {"RouteMtuThatFits", Carrier::xdp, "ip route replace 10.78.0.0/24 via 10.77.0.11 mtu 1428"},
    {"RouteMtuIpv6", Carrier::socket, "ip route replace fd78::/64 via fd77::11 mtu 1447", kFarIpv6,
     kAnyIpv6},
    {"LockedMtu", Carrier::socket, "ip route replace 10.78.0.0/24 via 10.77.0.11 mtu lock 1500"},
    {"InterfaceAddress", Carrier::xdp,
     "ip link set eth0 address 02:00:00:00:00:77;"
     "ip neigh replace 10.77.0.11 lladdr 02:00:00:00:00:11 dev eth0"},
    {"Multipath", Carrier::socket,
     "ip route replace 10.78.0.0/24 nexthop via 10.77.0.11 nexthop via 10.77.0.12"},
    {"MultipathIpv6", Carrier::socket, "ip route append fd78::/64 via fd77::12", kFarIpv6,
     kAnyIpv6},
    {"GatewayOfOtherFamily", Carrier::socket, "ip route replace 10.78.0.0/24 via inet6 fd77::12"},
    {"LightweightTunnel", Carrier::socket,
     "ip route replace 10.78.0.0/24 encap ip id 1 dst 10.77.0.12 via 10.77.0.11"},
    {"Shaper", Carrier::socket, "tc qdisc add dev eth0 root tbf rate 1gbit burst 1m limit 1m"},
    {"EgressClassifier", Carrier::socket, "tc qdisc add dev eth0 clsact"},
    {"PlainQdisc", Carrier::xdp, "tc qdisc add dev eth0 root pfifo"},
    {"MulticastRouteMtu", Carrier::socket, "ip route add 239.0.0.0/8 dev eth0 mtu 1300",
     "239.200.7.1:20121"},
};

// The driver learns of these in one way at startup and in another way later.
const std::vector<SendingCase> kPolicyCases{
    {"Ipsec", Carrier::socket,
     "ip xfrm policy add src 10.77.0.1 dst 10.78.0.0/23 proto udp dport 20121 dir out"
     " tmpl proto esp mode transport"},
    {"IpsecIpv6", Carrier::socket,
     "ip xfrm policy add src ::/0 dst fd78::/64 dir out tmpl proto esp mode transport", kFarIpv6,
     kAnyIpv6},
    {"IpsecBlocksByDefault", Carrier::socket, "ip xfrm policy setdefault out block"},
    {"IpsecForOtherTraffic", Carrier::xdp,
     "ip xfrm policy add dst 10.78.0.2/31 dir out action block;"
     "ip xfrm policy add dst 10.78.0.1 proto tcp dir out action block;"
     "ip xfrm policy add dst 10.78.0.1 proto udp dport 20122 dir out action block"},
    {"FirewallPolicy", Carrier::socket,
     "nft 'add chain inet cuts out { type filter hook output priority 0; policy drop; }'"},
    {"FirewallMark", Carrier::socket,
     "ip rule add fwmark 7 table 7; nft 'add table ip t;"
     "add chain ip t out { type route hook output priority 0; }; add rule ip t out mark set 7'"},
    {"SourceNat", Carrier::socket,
     "nft 'add table ip t; add chain ip t out { type nat hook postrouting priority 100; };"
     "add rule ip t out snat to 10.77.0.9'"},
    {"FirewallEgress", Carrier::socket,
     "nft 'add table netdev t;"
     "add chain netdev t out { type filter hook egress device eth0 priority 0; };"
     "add rule netdev t out udp dport 20121 drop'"},
    // IPT_SO_GET_INFO creates the table, as any command of iptables-legacy does.
    {"LegacyIptables", Carrier::socket,
     "python3 -c 'from ctypes import *; libc = CDLL(None); exit(libc.getsockopt("
     "libc.socket(2, 2, 0), 0, 64, create_string_buffer(b\"filter\", 84), byref(c_int(84))))'"},
    {"FirewallWithoutOutputRules", Carrier::xdp,
     "nft 'add chain inet cuts out { type filter hook output priority 0; };"
     "add rule inet cuts in tcp dport 23 drop'"},
};

class XdpSending : public ::testing::Test {
  protected:
    static constexpr std::size_t kDatagramLength = 1400;

    void SetUp() override {
        static const std::string reason = PrivateNetwork::why_not();
        if (!reason.empty()) GTEST_SKIP() << "this machine permits no namespaces: " << reason;
        hosts_.emplace(1);
        hosts_->run_on_host(0, kSendingHost);
        tap_.emplace("port0");
    }

    void open(const SendingCase& each) {
        destination_ = SocketAddress::parse(each.destination).value();
        hosts_->on_host(0, [&] {
            network_.emplace(std::vector<std::string>{"eth0"}, kernel_);
            platform::UdpSocketOptions options;
            options.bind_address = SocketAddress::parse(each.source).value();
            options.multicast_interface = SocketAddress::parse("10.77.0.1:0").value();
            options.multicast_interface_index = ::if_nametoindex("eth0");
            options.traffic_class = 0x10;
            options.stream = platform::StreamWay::out;
            socket_ = network_->open(options).value();
        });
        const std::string refusal = network_->report().front().refusal;
        if (!refusal.empty()) GTEST_SKIP() << "this machine permits no AF_XDP: " << refusal;
    }

    /// Waits until `carrier` sends, and the wire shows the same as for the kernel's socket. Several
    /// rounds in a row have to agree, because the socket also sends while a path is looked up.
    [[nodiscard]] ::testing::AssertionResult is_sent_as_by_kernel(Carrier carrier) {
        constexpr int kRounds = 20;
        const std::int64_t deadline_ns = platform_.clock.nano_time() + kPatienceNs;
        for (int agreed = 0; agreed < kRounds;) {
            const int sends = kernel_.sends();
            const std::string ours = send(*socket_);
            const bool is_by_socket = kernel_.sends() != sends;
            const std::string kernels =
                send(static_cast<platform::WrappedSocket&>(*socket_).real());
            const bool agrees = ours == kernels && is_by_socket == (carrier == Carrier::socket);
            agreed = agrees ? agreed + 1 : 0;
            if (!agrees && platform_.clock.nano_time() > deadline_ns) {
                return ::testing::AssertionFailure()
                       << (is_by_socket ? "the socket" : "AF_XDP") << " sent: " << ours
                       << "\nthe kernel sends: " << kernels;
            }
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
        return ::testing::AssertionSuccess();
    }

    [[nodiscard]] bool is_batch_sent_by_socket(std::size_t datagrams) {
        const int sends = kernel_.sends();
        send(*socket_, datagrams);
        return kernel_.sends() != sends;
    }

    void change(const SendingCase& each) const {
        try {
            hosts_->run_on_host(0, each.change);
        } catch (const Error& error) {
            GTEST_SKIP() << "this kernel lacks the feature: " << error.what();
        }
    }

  private:
    /// Returns what has arrived. A veth pair delivers within the call that sends.
    std::string send(platform::UdpSocket& socket, std::size_t datagrams = 1) {
        const std::string payload(datagrams * kDatagramLength, 'x');
        const platform::Train train{as_bytes(payload), kDatagramLength, &destination_};
        socket.send({&train, 1});
        return tap_->take();
    }

    const platform::Platform platform_ = platform::posix::make_platform();
    SendCountingNetwork kernel_{platform_.network};
    std::optional<PrivateNetwork> hosts_;
    std::optional<WireTap> tap_;
    std::optional<platform::xdp::XdpNetwork> network_;
    std::unique_ptr<platform::UdpSocket> socket_;
    SocketAddress destination_;
};

class XdpSendingAfterChange : public XdpSending,
                              public ::testing::WithParamInterface<SendingCase> {};
class XdpSendingFromStart : public XdpSendingAfterChange {};

TEST_P(XdpSendingAfterChange, MatchesTheKernel) {
    open(GetParam());
    if (IsSkipped()) return;
    ASSERT_TRUE(is_sent_as_by_kernel(Carrier::xdp));
    change(GetParam());
    if (IsSkipped()) return;
    EXPECT_TRUE(is_sent_as_by_kernel(GetParam().carrier));
}

TEST_P(XdpSendingFromStart, MatchesTheKernel) {
    change(GetParam());
    if (IsSkipped()) return;
    open(GetParam());
    if (IsSkipped()) return;
    EXPECT_TRUE(is_sent_as_by_kernel(GetParam().carrier));
}

TEST_F(XdpSending, OnlyLargeBatchesGoBySocket) {
    open({"Plain", Carrier::xdp, ""});
    if (IsSkipped()) return;
    ASSERT_TRUE(is_sent_as_by_kernel(Carrier::xdp));
    EXPECT_TRUE(is_batch_sent_by_socket(8));
    // A single send may meet the periodic lookup of the path.
    bool is_by_socket = true;
    for (int i = 0; i < 1'000 && is_by_socket; ++i) is_by_socket = is_batch_sent_by_socket(7);
    EXPECT_FALSE(is_by_socket);
}

std::string sending_case_name(const ::testing::TestParamInfo<SendingCase>& each) {
    return each.param.name;
}

INSTANTIATE_TEST_SUITE_P(Routing, XdpSendingAfterChange, ::testing::ValuesIn(kRoutingCases),
                         sending_case_name);
INSTANTIATE_TEST_SUITE_P(Policies, XdpSendingAfterChange, ::testing::ValuesIn(kPolicyCases),
                         sending_case_name);
INSTANTIATE_TEST_SUITE_P(Policies, XdpSendingFromStart, ::testing::ValuesIn(kPolicyCases),
                         sending_case_name);

}  // namespace
}  // namespace tern::support
