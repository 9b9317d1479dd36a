#include "tern/platform/xdp/packet.hpp"

#include <gtest/gtest.h>

#include <cstring>
#include <string>
#include <string_view>
#include <vector>

namespace tern::platform::xdp {
namespace {

constexpr MacAddress kFrom{2, 0, 0, 0, 0, 1};
constexpr MacAddress kTo{2, 0, 0, 0, 0, 2};

SocketAddress address(std::string_view text) { return SocketAddress::parse(text).value(); }

std::vector<std::byte> packet_of(const DatagramFlow& flow, std::string_view payload) {
    const PacketHeaders headers(flow);
    std::vector<std::byte> packet(headers.length() + payload.size());
    const ConstBytes bytes = std::as_bytes(std::span(payload));
    EXPECT_EQ(headers.write(kFrom, kTo, bytes, packet.data()), packet.size());
    return packet;
}

const DatagramFlow kIpv4Flow{address("10.0.0.1:40123"), address("10.0.0.2:20121"), 0};
const DatagramFlow kIpv6Flow{address("[fd00::1]:40123"), address("[fd00::2]:20121"), 0};

class Packets : public ::testing::TestWithParam<DatagramFlow> {};

TEST_P(Packets, WhatIsWrittenIsRead) {
    for (const std::string payload : {"", "a", "ping", "a message of some length"}) {
        std::vector<std::byte> packet = packet_of(GetParam(), payload);
        packet.resize(packet.size() + 7);  // Ethernet pads short ones
        const auto read = read_packet(packet, 1);
        ASSERT_TRUE(read) << payload;
        EXPECT_EQ(read->source, GetParam().source);
        EXPECT_EQ(read->destination, GetParam().destination);
        EXPECT_EQ(
            std::string(reinterpret_cast<const char*>(read->payload.data()), read->payload.size()),
            payload);
    }
}

TEST_P(Packets, OneThatWasCutIsRefused) {
    const std::vector<std::byte> whole = packet_of(GetParam(), "a message");
    for (std::size_t length = 0; length < whole.size(); ++length) {
        std::vector<std::byte> cut(whole.begin(),
                                   whole.begin() + static_cast<std::ptrdiff_t>(length));
        EXPECT_FALSE(read_packet(cut, 1)) << length;
    }
}

TEST_P(Packets, OneWithAWrongBitInTheDatagramIsRefused) {
    const std::vector<std::byte> whole = packet_of(GetParam(), "a message");
    const std::size_t datagram = PacketHeaders(GetParam()).length() - kUdpHeaderLength;
    for (std::size_t bit = 8 * datagram; bit < 8 * whole.size(); ++bit) {
        std::vector<std::byte> wrong = whole;
        wrong[bit / 8] ^= static_cast<std::byte>(1 << bit % 8);
        EXPECT_FALSE(read_packet(wrong, 1)) << bit;
    }
}

INSTANTIATE_TEST_SUITE_P(Families, Packets, ::testing::Values(kIpv4Flow, kIpv6Flow),
                         [](const auto& flow) {
                             return flow.param.source.family() == SocketAddress::Family::ipv4
                                        ? "Ipv4"
                                        : "Ipv6";
                         });

/// As a socket of the kernel sends it through a virtual cable, which leaves the checksum to a card
/// that is not there.
TEST(Packets, AChecksumLeftToTheCardIsRight) {
    std::vector<std::byte> packet = packet_of(kIpv4Flow, "ping");
    // 10.0.0.1 + 10.0.0.2 + protocol 17 + length 12, in words of 16 bits.
    constexpr std::uint16_t kSum = 0x0a00 + 0x0001 + 0x0a00 + 0x0002 + 17 + 12;
    const std::array<std::uint8_t, 2> sum{kSum >> 8, kSum & 0xff};
    std::memcpy(packet.data() + 40, sum.data(), sum.size());
    EXPECT_TRUE(read_packet(packet, 1));
}

/// RFC 1112, section 6.4, and RFC 2464, section 7. A virtual cable carries any address.
TEST(Packets, AGroupHasTheEthernetAddressOfItsLastBits) {
    EXPECT_EQ(mac_address_of(address("239.255.1.3:1")), (MacAddress{1, 0, 0x5e, 0x7f, 1, 3}));
    EXPECT_EQ(mac_address_of(address("[ff05::9:ff01:203]:1")),
              (MacAddress{0x33, 0x33, 0xff, 1, 2, 3}));
}

TEST(Packets, OneToAGroupPassesNoRouterUnlessItsChannelSaysSo) {
    const auto hops = [](DatagramFlow flow, std::string_view to, std::uint8_t ttl, std::size_t at) {
        flow.destination = address(to);
        flow.hops = ttl;
        return static_cast<int>(packet_of(flow, "ping").at(kEthernetHeaderLength + at));
    };
    EXPECT_EQ(hops(kIpv4Flow, "239.1.1.1:1", 0, 8), 1);
    EXPECT_EQ(hops(kIpv4Flow, "239.1.1.1:1", 16, 8), 16);
    EXPECT_EQ(hops(kIpv6Flow, "[ff05::1]:1", 0, 7), 1);
    EXPECT_EQ(hops(kIpv6Flow, "[ff05::1]:1", 16, 7), 16);
}

}  // namespace
}  // namespace tern::platform::xdp
