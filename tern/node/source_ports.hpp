#pragma once
// Keeps the source ports of a member's traffic to its peers within a range:
//
//     tern.node.source.port.range=9005 9029
//
// A receiver sends status messages and NAKs back to the port that a stream comes from, so a
// stateless firewall must know these ports too. aeron.sender.wildcard.port.range does not do this,
// because it applies only to channels with a control endpoint.
//
// A socket that is connected to any other port, such as a client's, gets its port from the system.
// The number of clients therefore cannot exhaust the range.
//
// Thread safety: as the network that it wraps.

#include <cstdint>
#include <memory>
#include <set>
#include <string_view>

#include "tern/base/properties.hpp"
#include "tern/platform/network.hpp"

namespace tern::node {

inline constexpr std::string_view kSourcePortsSetting = "tern.node.source.port.range";

struct SourcePorts {
    std::uint16_t low = 0;  ///< 0: the system chooses all ports
    std::uint16_t high = 0;
    std::set<std::uint16_t> member_ports{};  ///< at which any member receives

    /// Also reads aeron.cluster.members. Throws ConfigurationError.
    [[nodiscard]] static SourcePorts from_properties(const Properties& properties);
};

class SourcePortNetwork final : public platform::Network {
  public:
    /// `network` outlives this.
    SourcePortNetwork(platform::Network& network, SourcePorts ports);

    [[nodiscard]] std::expected<std::unique_ptr<platform::UdpSocket>, platform::SocketFailure> open(
        const platform::UdpSocketOptions& options) override;

    [[nodiscard]] std::unique_ptr<platform::SocketPoller> make_poller() override {
        return network_.make_poller();
    }
    [[nodiscard]] std::expected<platform::SocketAddress, std::string> resolve(
        std::string_view host, std::uint16_t port, bool prefer_ipv6) override {
        return network_.resolve(host, port, prefer_ipv6);
    }
    [[nodiscard]] std::unique_ptr<platform::LookUp> look_up(std::string_view host) override {
        return network_.look_up(host);
    }
    [[nodiscard]] std::vector<platform::NetworkInterface> interfaces() override {
        return network_.interfaces();
    }
    [[nodiscard]] BufferLimits buffer_limits() override { return network_.buffer_limits(); }

  private:
    platform::Network& network_;
    SourcePorts ports_;
};

}  // namespace tern::node
