#pragma once
// How the kernel would send the datagrams of one socket to one destination, read over rtnetlink.
//
// The route lookup carries everything that a policy rule can match: both addresses, both ports, the
// protocol, the traffic class, the interface and the user. The result is either every header field
// that AF_XDP has to write, or the reason why only the kernel can send.
//
// Thread safety: one thread at a time.

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string_view>

#include "tern/platform/socket_address.hpp"
#include "tern/platform/xdp/netlink.hpp"
#include "tern/platform/xdp/packet.hpp"

namespace tern::platform::xdp {

struct RouteQuery {
    /// The source may be a wildcard address, and 0 hops means the kernel's default.
    DatagramFlow flow;
    /// The interface that the socket or the destination's scope names, or 0.
    std::uint32_t interface_index = 0;
};

struct PacketPath {
    DatagramFlow flow;  ///< with the source address and the hop limit that the kernel would use
    std::uint32_t interface_index = 0;
    MacAddress from{};
    MacAddress to{};
    std::uint32_t mtu = 0;  ///< the path MTU; the kernel fragments longer IP packets
    bool is_neighbour_stale = false;
};

struct NoPacketPath {
    std::uint32_t interface_index = 0;
    /// A string literal for the log. Empty if there is no route or no known neighbour yet.
    std::string_view reason;
};

class KernelRoutes {
  public:
    /// Returns 0 or an errno.
    [[nodiscard]] int open() { return kernel_.open(NETLINK_ROUTE); }

    [[nodiscard]] std::expected<PacketPath, NoPacketPath> find(const RouteQuery& query);
    /// find() reads an interface's settings once. After this call it reads them again.
    void forget_interfaces() noexcept { links_.clear(); }

  private:
    struct Route {
        std::uint32_t interface_index = 0;
        SocketAddress source;
        SocketAddress gateway;      ///< empty if the destination is on the link
        std::uint32_t mtu = 0;      ///< 0: the interface's
        std::uint32_t hops = 0;     ///< 0: the default
        std::string_view obstacle;  ///< why only the kernel can send, or empty
    };
    struct Link {
        MacAddress address{};
        std::uint32_t mtu = 0;
        std::uint32_t ipv6_mtu = 0;
        std::uint32_t ipv4_hops = 0;
        std::uint32_t ipv6_hops = 0;
        bool discovers_ipv4_mtu = false;
        std::string_view obstacle;
    };

    [[nodiscard]] std::optional<Route> find_route(const RouteQuery& query);
    [[nodiscard]] bool has_one_next_hop(const RouteQuery& query);
    [[nodiscard]] const Link& find_link(std::uint32_t interface_index);
    [[nodiscard]] bool has_traffic_control(std::uint32_t interface_index);
    [[nodiscard]] bool find_neighbour(const SocketAddress& address, PacketPath& path);
    static void read_socket_defaults(Link& link) noexcept;

    NetlinkSocket kernel_;
    std::map<std::uint32_t, Link> links_;
};

}  // namespace tern::platform::xdp
