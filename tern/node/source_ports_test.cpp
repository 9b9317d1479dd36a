#include "tern/node/source_ports.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>

#include "tern/platform/posix/platform.hpp"

namespace tern::node {
namespace {

TEST(SourcePorts, AFullRangeRefusesMembersButNotClients) {
    constexpr std::uint16_t kMemberPort = 1;
    constexpr std::uint16_t kClientPort = 2;
    const auto send_to = [](platform::Network& network, std::uint16_t port) {
        platform::UdpSocketOptions options;
        options.bind_address = platform::SocketAddress::ipv4({127, 0, 0, 1}, 0);
        options.peer = options.bind_address.with_port(port);
        options.stream = platform::StreamWay::out;
        return network.open(options);
    };
    const platform::Platform platform = platform::posix::make_platform();
    const auto holder = send_to(platform.network, kMemberPort);
    ASSERT_TRUE(holder);
    const std::uint16_t taken = (*holder)->local_address().port();
    SourcePortNetwork network(platform.network,
                              {.low = taken, .high = taken, .member_ports = {kMemberPort}});

    const auto refused = send_to(network, kMemberPort);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().text, ::testing::HasSubstr("widen tern.node.source.port.range"));
    EXPECT_TRUE(send_to(network, kClientPort));
}

TEST(SourcePorts, AMalformedRangeIsRefused) {
    for (const char* range : {"9005", "9005-9029", "9029 9005", "0 9", "1 2 3", "1 70000"}) {
        Properties properties;
        properties.set(kSourcePortsSetting, range);
        EXPECT_THROW(static_cast<void>(SourcePorts::from_properties(properties)),
                     ConfigurationError)
            << range;
    }
}

}  // namespace
}  // namespace tern::node
