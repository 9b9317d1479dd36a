#include "tern/node/source_ports.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <optional>
#include <utility>

#include "tern/cluster/cluster_member.hpp"

namespace tern::node {
namespace {

std::optional<std::uint16_t> parse_port_number(std::string_view text) {
    std::uint16_t port = 0;
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, port);
    if (parsed.ec != std::errc{} || parsed.ptr != end) return std::nullopt;
    return port;
}

}  // namespace

SourcePorts SourcePorts::from_properties(const Properties& properties) {
    const std::string range = properties.find_word(kSourcePortsSetting).value_or("0 0");
    const auto blank = std::min(range.find(' '), range.size());
    const auto low = parse_port_number(range.substr(0, blank));
    const auto high = parse_port_number(
        range.substr(std::min(range.find_first_not_of(' ', blank), range.size())));
    if (!low || !high || *low > *high || (*low == 0 && *high != 0)) {
        throw ConfigurationError(fmt::format(
            "{}={}: expected the lowest and the highest port, such as 9005 9029, or 0 0",
            kSourcePortsSetting, range));
    }
    SourcePorts ports{.low = *low, .high = *high};
    const std::string members = properties.get("aeron.cluster.members", "");
    for (const cluster::ClusterMember& member : cluster::parse_cluster_members(members)) {
        const cluster::MemberEndpoints& at = member.endpoints;
        for (const std::string& endpoint : {at.consensus, at.log, at.catchup, at.archive}) {
            const auto port = parse_port_number(endpoint.substr(endpoint.rfind(':') + 1));
            if (port) ports.member_ports.insert(*port);
        }
    }
    return ports;
}

SourcePortNetwork::SourcePortNetwork(platform::Network& network, SourcePorts ports)
    : network_(network), ports_(std::move(ports)) {}

std::expected<std::unique_ptr<platform::UdpSocket>, platform::SocketFailure>
SourcePortNetwork::open(const platform::UdpSocketOptions& options) {
    // The log's socket has several destinations, so it is not connected.
    const bool is_for_members =
        options.stream == platform::StreamWay::out &&
        (options.peer.empty() || ports_.member_ports.contains(options.peer.port()));
    if (ports_.low == 0 || !is_for_members || options.bind_address.port() != 0) {
        return network_.open(options);
    }
    platform::UdpSocketOptions in_range = options;
    for (int port = ports_.low; port <= ports_.high; ++port) {
        in_range.bind_address = options.bind_address.with_port(static_cast<std::uint16_t>(port));
        auto socket = network_.open(in_range);
        if (socket || socket.error().error_number != EADDRINUSE) return socket;
    }
    return std::unexpected(platform::SocketFailure{
        .text = fmt::format("all source ports from {} to {} are in use; stop the program that "
                            "holds them, or widen {}",
                            ports_.low, ports_.high, kSourcePortsSetting),
        .error_number = EADDRINUSE});
}

}  // namespace tern::node
