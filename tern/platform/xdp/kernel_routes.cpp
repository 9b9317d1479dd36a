#include "tern/platform/xdp/kernel_routes.hpp"

#include <net/if.h>
#include <netinet/in.h>  // before the kernel's headers, which otherwise define the same types
#include <sys/socket.h>
// clang-format off
#include <linux/ipv6.h>
#include <linux/neighbour.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
// clang-format on

#include <algorithm>
#include <array>

namespace tern::platform::xdp {
namespace {

/// The states in which the kernel sends to a neighbour's known address.
constexpr int kUsableNeighbour =
    NUD_PERMANENT | NUD_NOARP | NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE;

/// These only queue while the interface is busy, or see only incoming packets. Any other kind may
/// shape, prioritise, rewrite or redirect.
constexpr std::array<std::string_view, 8> kPlainQdiscs{
    "noqueue", "mq", "pfifo_fast", "pfifo", "bfifo", "fq_codel", "fq", "ingress"};

bool is_ipv6_address(const SocketAddress& address) noexcept {
    return address.family() == SocketAddress::Family::ipv6;
}

/// ::ffff:a.b.c.d, to which an IPv6 socket sends IPv4.
bool is_ipv4_mapped(const SocketAddress& address) noexcept {
    constexpr std::array<std::uint8_t, 12> kPrefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
    return is_ipv6_address(address) &&
           std::equal(kPrefix.begin(), kPrefix.end(), address.bytes().begin());
}

std::uint8_t system_family(const SocketAddress& address) noexcept {
    return is_ipv6_address(address) ? AF_INET6 : AF_INET;
}

ConstBytes address_bytes(const SocketAddress& address) noexcept {
    return std::as_bytes(std::span(address.bytes())).first(is_ipv6_address(address) ? 16 : 4);
}

/// Has the family and the scope of `like`. Empty if the attribute is absent.
SocketAddress address_attribute(const NetlinkAttributes& attributes, int type,
                                const SocketAddress& like) noexcept {
    if (is_ipv6_address(like)) {
        const auto bytes = attributes.value<std::array<std::uint8_t, 16>>(type);
        return bytes ? SocketAddress::ipv6(*bytes, 0, like.scope_id()) : SocketAddress();
    }
    const auto bytes = attributes.value<std::array<std::uint8_t, 4>>(type);
    return bytes ? SocketAddress::ipv4(*bytes, 0) : SocketAddress();
}

/// The kernel adds the user of the calling thread by itself.
NetlinkRequest route_request(const RouteQuery& query, unsigned flags) {
    const DatagramFlow& flow = query.flow;
    const auto bits = static_cast<std::uint8_t>(8 * address_bytes(flow.destination).size());
    const bool is_bound = !flow.source.is_wildcard();
    rtmsg header{};
    header.rtm_family = system_family(flow.destination);
    header.rtm_dst_len = bits;
    if (is_bound) header.rtm_src_len = bits;
    header.rtm_tos = flow.traffic_class;
    header.rtm_flags = flags;
    NetlinkRequest request(RTM_GETROUTE, 0, header);
    request.add(RTA_DST, address_bytes(flow.destination));
    if (is_bound) request.add(RTA_SRC, address_bytes(flow.source));
    if (query.interface_index != 0) request.add_value(RTA_OIF, query.interface_index);
    request.add_value(RTA_IP_PROTO, std::uint8_t{IPPROTO_UDP});
    request.add_value<std::uint16_t>(RTA_SPORT, htons(flow.source.port()));
    request.add_value<std::uint16_t>(RTA_DPORT, htons(flow.destination.port()));
    return request;
}

std::string_view route_obstacle(const NetlinkAttributes& route, bool is_multicast) noexcept {
    const auto locks = route.nested(RTA_METRICS).value<std::uint32_t>(RTAX_LOCK).value_or(0);
    if (route.has(RTA_ENCAP)) return "the route has a lightweight tunnel";
    if (route.has(RTA_VIA)) return "the route's gateway is of another address family";
    if ((locks & 1U << RTAX_MTU) != 0) return "the route's MTU is locked";
    if (is_multicast && route.has(RTA_GATEWAY)) return "the multicast route has a gateway";
    return {};
}

/// -1 if the option cannot be read.
int socket_option(const posix::FileDescriptor& socket, int level, int option) noexcept {
    int value = 0;
    socklen_t length = sizeof(value);
    return ::getsockopt(socket.get(), level, option, &value, &length) == 0 ? value : -1;
}

}  // namespace

std::expected<PacketPath, NoPacketPath> KernelRoutes::find(const RouteQuery& query) {
    const SocketAddress& destination = query.flow.destination;
    const auto route = is_ipv4_mapped(destination) ? std::nullopt : find_route(query);
    if (!route || route->source.empty()) return std::unexpected(NoPacketPath{});
    const auto refuse = [&](std::string_view reason) {
        return std::unexpected(NoPacketPath{route->interface_index, reason});
    };
    if (!route->obstacle.empty()) return refuse(route->obstacle);
    // The kernel's choice among next hops depends on a hash that a lookup does not reproduce.
    if (!destination.is_multicast() && !has_one_next_hop(query)) {
        return refuse("the route has several next hops");
    }
    const Link& link = find_link(route->interface_index);
    if (!link.obstacle.empty()) return refuse(link.obstacle);
    const bool is_ipv6 = is_ipv6_address(destination);
    // Without it the kernel lets routers fragment, for which it has to number the packets.
    if (!is_ipv6 && !link.discovers_ipv4_mtu) return refuse("path MTU discovery is turned off");

    PacketPath path{.flow = query.flow,
                    .interface_index = route->interface_index,
                    .from = link.address,
                    .mtu = is_ipv6 ? link.ipv6_mtu : link.mtu};
    path.flow.source = route->source.with_port(query.flow.source.port());
    if (route->mtu != 0) path.mtu = std::min(path.mtu, route->mtu);
    if (destination.is_multicast()) {
        path.to = mac_address_of(destination);
        return path;
    }
    const std::uint32_t default_hops = is_ipv6 ? link.ipv6_hops : link.ipv4_hops;
    path.flow.hops = static_cast<std::uint8_t>(route->hops != 0 ? route->hops : default_hops);
    if (!find_neighbour(route->gateway.empty() ? destination : route->gateway, path)) {
        return refuse({});
    }
    return path;
}

std::optional<KernelRoutes::Route> KernelRoutes::find_route(const RouteQuery& query) {
    const DatagramFlow& flow = query.flow;
    std::optional<Route> route;
    const int error = kernel_.ask(route_request(query, 0), [&](const NetlinkMessage& reply) {
        const int type = reply.header<rtmsg>().rtm_type;
        if (type != RTN_UNICAST && type != RTN_MULTICAST) return;
        const NetlinkAttributes attributes = reply.attributes<rtmsg>();
        const NetlinkAttributes metrics = attributes.nested(RTA_METRICS);
        route = Route{.interface_index = attributes.value<std::uint32_t>(RTA_OIF).value_or(0),
                      .source = flow.source.is_wildcard()
                                    ? address_attribute(attributes, RTA_PREFSRC, flow.destination)
                                    : flow.source,
                      .gateway = address_attribute(attributes, RTA_GATEWAY, flow.destination),
                      .mtu = metrics.value<std::uint32_t>(RTAX_MTU).value_or(0),
                      .hops = metrics.value<std::uint32_t>(RTAX_HOPLIMIT).value_or(0),
                      .obstacle = route_obstacle(attributes, flow.destination.is_multicast())};
    });
    return error == 0 ? route : std::nullopt;
}

/// The table's entry for a route with several next hops, or with a group of them, has no interface.
/// Older kernels show a lightweight tunnel only in this entry.
bool KernelRoutes::has_one_next_hop(const RouteQuery& query) {
    bool has_one = false;
    const int error =
        kernel_.ask(route_request(query, RTM_F_FIB_MATCH), [&](const NetlinkMessage& reply) {
            const NetlinkAttributes entry = reply.attributes<rtmsg>();
            has_one = entry.has(RTA_OIF) && !entry.has(RTA_MULTIPATH) && !entry.has(RTA_ENCAP);
        });
    return error == 0 && has_one;
}

const KernelRoutes::Link& KernelRoutes::find_link(std::uint32_t interface_index) {
    const auto [entry, is_new] = links_.try_emplace(interface_index);
    Link& link = entry->second;
    if (!is_new) return link;
    ifinfomsg header{};
    header.ifi_index = static_cast<int>(interface_index);
    const int error = kernel_.ask({RTM_GETLINK, 0, header}, [&](const NetlinkMessage& reply) {
        using Ipv6Settings = std::array<std::uint32_t, DEVCONF_MTU6 + 1>;
        const NetlinkAttributes attributes = reply.attributes<ifinfomsg>();
        const NetlinkAttributes ipv6 = attributes.nested(IFLA_AF_SPEC).nested(AF_INET6);
        const auto settings = ipv6.value<Ipv6Settings>(IFLA_INET6_CONF).value_or(Ipv6Settings{});
        link.address = attributes.value<MacAddress>(IFLA_ADDRESS).value_or(MacAddress{});
        link.mtu = attributes.value<std::uint32_t>(IFLA_MTU).value_or(0);
        link.ipv6_mtu = settings[DEVCONF_MTU6];
        link.ipv6_hops = settings[DEVCONF_HOPLIMIT];
        if (attributes.has(IFLA_MASTER)) {
            link.obstacle = "the interface belongs to a VRF, a bridge or a bond";
        }
    });
    if (error != 0) link.obstacle = "the interface's settings cannot be read";
    if (has_traffic_control(interface_index)) {
        link.obstacle = "the interface has a qdisc that shapes or filters traffic";
    }
    read_socket_defaults(link);
    return link;
}

/// A new socket shows the system's defaults, and what a cgroup's BPF program does to every socket
/// of the process, as under `ip vrf exec`.
void KernelRoutes::read_socket_defaults(Link& link) noexcept {
    const posix::FileDescriptor probe(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    link.ipv4_hops = static_cast<std::uint32_t>(socket_option(probe, IPPROTO_IP, IP_TTL));
    link.discovers_ipv4_mtu = socket_option(probe, IPPROTO_IP, IP_MTU_DISCOVER) == IP_PMTUDISC_WANT;
    std::array<char, IF_NAMESIZE> device{};
    socklen_t length = device.size();
    if (::getsockopt(probe.get(), SOL_SOCKET, SO_BINDTODEVICE, device.data(), &length) != 0) {
        link.obstacle = "the default socket options cannot be read";
    } else if (length != 0 || socket_option(probe, SOL_SOCKET, SO_MARK) != 0) {
        link.obstacle = "the sockets of this process have a mark or are bound to a device";
    }
}

bool KernelRoutes::has_traffic_control(std::uint32_t interface_index) {
    bool has_any = false;
    const int error =
        kernel_.ask({RTM_GETQDISC, NLM_F_DUMP, tcmsg{}}, [&](const NetlinkMessage& qdisc) {
            if (qdisc.header<tcmsg>().tcm_ifindex != static_cast<int>(interface_index)) return;
            constexpr std::uint32_t kUnlimited = ~0U;
            const NetlinkAttributes attributes = qdisc.attributes<tcmsg>();
            const std::string_view kind = attributes.text(TCA_KIND);
            const NetlinkAttributes options = attributes.nested(TCA_OPTIONS);
            if (std::ranges::find(kPlainQdiscs, kind) == kPlainQdiscs.end() ||
                (kind == "fq" &&
                 options.value<std::uint32_t>(TCA_FQ_FLOW_MAX_RATE) != kUnlimited)) {
                has_any = true;
            }
        });
    return error != 0 || has_any;
}

bool KernelRoutes::find_neighbour(const SocketAddress& address, PacketPath& path) {
    ndmsg header{};
    header.ndm_family = system_family(address);
    header.ndm_ifindex = static_cast<int>(path.interface_index);
    NetlinkRequest request(RTM_GETNEIGH, 0, header);
    request.add(NDA_DST, address_bytes(address));
    bool is_known = false;
    const int error = kernel_.ask(request, [&](const NetlinkMessage& reply) {
        const int state = reply.header<ndmsg>().ndm_state;
        const auto mac = reply.attributes<ndmsg>().value<MacAddress>(NDA_LLADDR);
        is_known = mac && (state & kUsableNeighbour) != 0;
        path.to = mac.value_or(MacAddress{});
        path.is_neighbour_stale = state == NUD_STALE;
    });
    return error == 0 && is_known;
}

}  // namespace tern::platform::xdp
