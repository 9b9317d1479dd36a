// What a network card has received, before the kernel has looked at it; and the kernel's
// lists of multicast groups.

#include <sstream>
#include <vector>

#include "tern/platform/xdp/group_listeners.hpp"
#include "tern/platform/xdp/packet.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const ConstBytes bytes = fuzz::input(data, size);
    std::vector<std::byte> packet(bytes.begin(), bytes.end());
    if (const auto read = platform::xdp::read_packet(packet, 1)) {
        fuzz::require(fuzz::is_inside(read->payload, packet));
    }
    std::istringstream ipv4{std::string(as_text(bytes))};
    std::istringstream ipv6(ipv4.str());
    const platform::xdp::GroupListeners listeners(ipv4, ipv6);
    static_cast<void>(listeners.count(1, platform::SocketAddress::ipv4({224, 0, 0, 1}, 0)));
    return 0;
}
