#pragma once
// A UDP datagram as the packet of Ethernet that a network card sends and receives: what the kernel
// does for sockets, for who goes past it.
//
// IPv4 without options and IPv6 without extension headers; whole packets only. port_filter.hpp
// takes no others off the card, and what would need them is sent by the kernel.

#include <array>
#include <cstdint>
#include <optional>

#include "tern/base/bytes.hpp"
#include "tern/platform/socket_address.hpp"

namespace tern::platform::xdp {

using MacAddress = std::array<std::uint8_t, 6>;

/// Of a multicast group (RFC 1112, RFC 2464).
[[nodiscard]] MacAddress mac_address_of(const SocketAddress& group) noexcept;

inline constexpr std::size_t kEthernetHeaderLength = 14;
inline constexpr std::size_t kUdpHeaderLength = 8;
/// Ethernet, IPv6 and UDP.
inline constexpr std::size_t kMaxHeadersLength = 62;

/// What all datagrams of one socket to one destination have in common. Both are of one family.
struct DatagramFlow {
    SocketAddress source;
    SocketAddress destination;
    std::uint8_t traffic_class = 0;  ///< IP_TOS, IPV6_TCLASS
    std::uint8_t hops = 0;           ///< time to live; 0: as Linux sends, unless told otherwise
};

/// The headers of a flow, made once.
class PacketHeaders {
  public:
    explicit PacketHeaders(const DatagramFlow& flow) noexcept;

    [[nodiscard]] std::size_t length() const noexcept { return length_; }
    /// Writes a whole packet; `packet` has room for length() + payload.size(), which it returns.
    std::size_t write(const MacAddress& from, const MacAddress& to, ConstBytes payload,
                      std::byte* packet) const noexcept;

  private:
    std::array<std::uint8_t, kMaxHeadersLength> bytes_{};
    std::size_t length_;
    std::uint64_t ip_sum_ = 0;      // of the IPv4 header without its length
    std::uint64_t pseudo_sum_ = 0;  // of the pseudo header without the length
};

struct ReceivedPacket {
    SocketAddress source;
    SocketAddress destination;
    Bytes payload;  ///< within the packet
};

/// Nullopt where the kernel would drop the packet, too: lengths or checksums are wrong. A checksum
/// that its sender had left to a network card, which it never came through, is right.
/// `interface_index` goes into addresses that each link has anew.
[[nodiscard]] std::optional<ReceivedPacket> read_packet(Bytes packet,
                                                        std::uint32_t interface_index) noexcept;

}  // namespace tern::platform::xdp
