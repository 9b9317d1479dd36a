#pragma once
// How many sockets of this host have joined which multicast group, on which interface.
//
// What goes past the kernel reaches none of them. So a group's datagrams are sent that way only
// while nobody on the host listens, and received that way only while nobody else does.
//
// Thread safety: a value.

#include <cstdint>
#include <istream>
#include <map>
#include <string>
#include <utility>

#include "tern/platform/socket_address.hpp"

namespace tern::platform::xdp {

inline constexpr int kUnknownListeners = -1;

class GroupListeners {
  public:
    /// Now, in the network of this thread.
    [[nodiscard]] static GroupListeners of_this_host();
    /// From the texts of /proc/net/igmp and /proc/net/igmp6.
    GroupListeners(std::istream& ipv4, std::istream& ipv6);

    /// Whatever their ports. kUnknownListeners where the kernel tells nothing of the interface.
    [[nodiscard]] int count(std::uint32_t interface_index, const SocketAddress& group) const;

  private:
    /// By interface and family, then by the group as the kernel spells it.
    std::map<std::pair<std::uint32_t, SocketAddress::Family>, std::map<std::string, int>> counts_;
};

}  // namespace tern::platform::xdp
