#include "tern/platform/xdp/packet.hpp"

#include <netinet/in.h>

#include <algorithm>
#include <cstring>

namespace tern::platform::xdp {
namespace {

constexpr std::uint16_t kIpv4 = 0x0800;  // types of Ethernet
constexpr std::uint16_t kIpv6 = 0x86dd;
constexpr std::size_t kIpv4HeaderLength = 20;
constexpr std::size_t kIpv6HeaderLength = 40;
constexpr std::uint8_t kUnicastHops = 64;
constexpr std::uint8_t kMulticastHops = 1;
constexpr std::uint8_t kVersion4 = 0x45;  // with a header of 5 words
constexpr std::uint8_t kVersion6 = 0x60;
constexpr std::uint8_t kDoNotFragment = 0x40;

// Where fields are. In an IPv4 header:
constexpr std::size_t kIpv4Length = 2;
constexpr std::size_t kIpv4Flags = 6;
constexpr std::size_t kIpv4Hops = 8;
constexpr std::size_t kIpv4Protocol = 9;
constexpr std::size_t kIpv4Checksum = 10;
constexpr std::size_t kIpv4Source = 12;
// In an IPv6 header:
constexpr std::size_t kIpv6Length = 4;
constexpr std::size_t kIpv6Protocol = 6;
constexpr std::size_t kIpv6Hops = 7;
constexpr std::size_t kIpv6Source = 8;
// In a UDP header:
constexpr std::size_t kUdpLength = 4;
constexpr std::size_t kUdpChecksum = 6;

std::uint16_t load16(const void* from) noexcept {
    std::uint16_t value;
    std::memcpy(&value, from, sizeof(value));
    return ntohs(value);
}

void store16(void* to, std::uint16_t value) noexcept {
    value = htons(value);
    std::memcpy(to, &value, sizeof(value));
}

/// Of 16-bit words (RFC 1071), in the machine's order: such sums are the same but for the order of
/// their bytes. Add further ones, then fold.
std::uint64_t sum_of(const void* bytes, std::size_t length) noexcept {
    const auto* at = static_cast<const std::uint8_t*>(bytes);
    std::uint64_t sum = 0;
    for (; length >= sizeof(std::uint32_t); length -= sizeof(std::uint32_t)) {
        std::uint32_t words;
        std::memcpy(&words, at, sizeof(words));
        sum += words;
        at += sizeof(words);
    }
    std::uint32_t rest = 0;
    std::memcpy(&rest, at, length);
    return sum + rest;
}

std::uint16_t fold(std::uint64_t sum) noexcept {
    while (sum >> 16 != 0) sum = (sum & 0xffff) + (sum >> 16);
    return static_cast<std::uint16_t>(sum);
}

/// To add to such a sum.
std::uint64_t word(std::size_t value) noexcept { return htons(static_cast<std::uint16_t>(value)); }

void store_checksum(void* to, std::uint16_t sum) noexcept {
    const auto checksum = static_cast<std::uint16_t>(~sum);
    std::memcpy(to, &checksum, sizeof(checksum));
}

std::size_t address_length(const SocketAddress& address) noexcept {
    return address.family() == SocketAddress::Family::ipv6 ? 16 : 4;
}

SocketAddress read_address(const std::uint8_t* bytes, std::size_t length, std::uint16_t port,
                           std::uint32_t interface_index) noexcept {
    if (length == 4) return SocketAddress::ipv4({bytes[0], bytes[1], bytes[2], bytes[3]}, port);
    std::array<std::uint8_t, 16> all;
    std::copy_n(bytes, all.size(), all.begin());
    return SocketAddress::ipv6(all, port, interface_index);
}

/// Where the datagram of a packet's IP header is, and what goes into its checksum.
struct IpPart {
    std::size_t header_length;
    std::size_t source;  ///< where the address is, its destination's behind it
    std::size_t address_length;
    std::size_t payload_length;
};

std::optional<IpPart> read_ipv4(const std::uint8_t* ip, std::size_t length) noexcept {
    if (length < kIpv4HeaderLength || ip[0] != kVersion4 || ip[kIpv4Protocol] != IPPROTO_UDP) {
        return std::nullopt;
    }
    const std::size_t total = load16(ip + kIpv4Length);
    const bool is_fragment = (load16(ip + kIpv4Flags) & 0x3fff) != 0;  // offset, or more to come
    if (total < kIpv4HeaderLength || total > length || is_fragment) return std::nullopt;
    if (fold(sum_of(ip, kIpv4HeaderLength)) != 0xffff) return std::nullopt;
    return IpPart{kIpv4HeaderLength, kIpv4Source, 4, total - kIpv4HeaderLength};
}

std::optional<IpPart> read_ipv6(const std::uint8_t* ip, std::size_t length) noexcept {
    if (length < kIpv6HeaderLength || ip[0] >> 4 != 6 || ip[kIpv6Protocol] != IPPROTO_UDP) {
        return std::nullopt;
    }
    const std::size_t payload_length = load16(ip + kIpv6Length);
    if (payload_length > length - kIpv6HeaderLength) return std::nullopt;
    return IpPart{kIpv6HeaderLength, kIpv6Source, 16, payload_length};
}

bool is_checksum_right(const std::uint8_t* ip, const IpPart& part, const std::uint8_t* udp,
                       std::size_t length) noexcept {
    std::uint16_t checksum;
    std::memcpy(&checksum, udp + kUdpChecksum, sizeof(checksum));
    if (checksum == 0) return part.address_length == 4;  // IPv4 may do without
    const std::uint64_t pseudo_sum =
        sum_of(ip + part.source, 2 * part.address_length) + word(IPPROTO_UDP) + word(length);
    // Left to the card, it is the sum of the pseudo header.
    return fold(pseudo_sum + sum_of(udp, length)) == 0xffff || checksum == fold(pseudo_sum);
}

std::uint8_t hops_of(const DatagramFlow& flow) noexcept {
    if (flow.hops != 0) return flow.hops;
    return flow.destination.is_multicast() ? kMulticastHops : kUnicastHops;
}

}  // namespace

MacAddress mac_address_of(const SocketAddress& group) noexcept {
    const auto& bytes = group.bytes();
    if (group.family() == SocketAddress::Family::ipv6) {
        return {0x33, 0x33, bytes[12], bytes[13], bytes[14], bytes[15]};
    }
    return {0x01, 0x00, 0x5e, static_cast<std::uint8_t>(bytes[1] & 0x7f), bytes[2], bytes[3]};
}

PacketHeaders::PacketHeaders(const DatagramFlow& flow) noexcept {
    const bool is_ipv6 = flow.destination.family() == SocketAddress::Family::ipv6;
    store16(&bytes_[kEthernetHeaderLength - 2], is_ipv6 ? kIpv6 : kIpv4);
    std::uint8_t* ip = &bytes_[kEthernetHeaderLength];
    const std::size_t addresses = is_ipv6 ? kIpv6Source : kIpv4Source;
    const std::size_t size = address_length(flow.destination);
    std::copy_n(flow.source.bytes().begin(), size, ip + addresses);
    std::copy_n(flow.destination.bytes().begin(), size, ip + addresses + size);
    if (is_ipv6) {
        ip[0] = static_cast<std::uint8_t>(kVersion6 | flow.traffic_class >> 4);
        ip[1] = static_cast<std::uint8_t>(flow.traffic_class << 4);
        ip[kIpv6Protocol] = IPPROTO_UDP;
        ip[kIpv6Hops] = hops_of(flow);
    } else {
        ip[0] = kVersion4;
        ip[1] = flow.traffic_class;
        ip[kIpv4Flags] = kDoNotFragment;
        ip[kIpv4Hops] = hops_of(flow);
        ip[kIpv4Protocol] = IPPROTO_UDP;
        ip_sum_ = sum_of(ip, kIpv4HeaderLength);
    }
    std::uint8_t* udp = ip + addresses + 2 * size;
    store16(udp, flow.source.port());
    store16(udp + 2, flow.destination.port());
    length_ = static_cast<std::size_t>(udp - bytes_.data()) + kUdpHeaderLength;
    pseudo_sum_ = sum_of(ip + addresses, 2 * size) + word(IPPROTO_UDP);
}

std::size_t PacketHeaders::write(const MacAddress& from, const MacAddress& to, ConstBytes payload,
                                 std::byte* packet) const noexcept {
    std::memcpy(packet, bytes_.data(), length_);
    std::memcpy(packet, to.data(), to.size());
    std::memcpy(packet + to.size(), from.data(), from.size());
    std::byte* ip = packet + kEthernetHeaderLength;
    std::byte* udp = packet + length_ - kUdpHeaderLength;
    const std::size_t udp_length = kUdpHeaderLength + payload.size();
    if (length_ == kMaxHeadersLength) {
        store16(ip + kIpv6Length, static_cast<std::uint16_t>(udp_length));
    } else {
        const std::size_t total = kIpv4HeaderLength + udp_length;
        store16(ip + kIpv4Length, static_cast<std::uint16_t>(total));
        store_checksum(ip + kIpv4Checksum, fold(ip_sum_ + word(total)));
    }
    store16(udp + kUdpLength, static_cast<std::uint16_t>(udp_length));
    std::memcpy(udp + kUdpHeaderLength, payload.data(), payload.size());
    const std::uint16_t sum =
        fold(pseudo_sum_ + word(udp_length) + sum_of(udp, kUdpHeaderLength + payload.size()));
    store_checksum(udp + kUdpChecksum, sum == 0xffff ? 0 : sum);  // 0 would mean: there is none
    return length_ + payload.size();
}

std::optional<ReceivedPacket> read_packet(Bytes packet, std::uint32_t interface_index) noexcept {
    if (packet.size() < kEthernetHeaderLength) return std::nullopt;
    const auto* ethernet = reinterpret_cast<const std::uint8_t*>(packet.data());
    const std::uint8_t* ip = ethernet + kEthernetHeaderLength;
    const std::size_t length = packet.size() - kEthernetHeaderLength;
    const std::uint16_t type = load16(ip - 2);
    const auto part = type == kIpv4   ? read_ipv4(ip, length)
                      : type == kIpv6 ? read_ipv6(ip, length)
                                      : std::nullopt;
    if (!part || part->payload_length < kUdpHeaderLength) return std::nullopt;
    const std::uint8_t* udp = ip + part->header_length;
    const std::size_t udp_length = load16(udp + kUdpLength);
    if (udp_length < kUdpHeaderLength || udp_length > part->payload_length ||
        !is_checksum_right(ip, *part, udp, udp_length)) {
        return std::nullopt;
    }
    const std::uint8_t* source = ip + part->source;
    const auto payload = static_cast<std::size_t>(udp - ethernet) + kUdpHeaderLength;
    const auto address = [&](std::size_t index) {  // the source's, then the destination's
        return read_address(source + index * part->address_length, part->address_length,
                            load16(udp + 2 * index), interface_index);
    };
    return ReceivedPacket{address(0), address(1),
                          packet.subspan(payload, udp_length - kUdpHeaderLength)};
}

}  // namespace tern::platform::xdp
