#pragma once
// What the system dropped, since a socket's receive buffer was full (OBS-6.6). No counter of Aeron
// tells such a loss from one on the way.

#include <cstdint>
#include <string_view>
#include <unordered_map>

#include "tern/platform/socket_address.hpp"
#include "tern/platform/storage.hpp"

namespace tern::observe {

using SocketDrops = std::unordered_map<platform::SocketAddress, std::int64_t>;

/// Datagrams, by the local address of the UDP sockets that the process can see. Empty where the
/// system does not tell.
[[nodiscard]] SocketDrops socket_drops(platform::Storage& storage, std::int64_t process_id);

/// Adds what a table such as /proc/net/udp says.
void add_socket_table(SocketDrops& drops, std::string_view table);

}  // namespace tern::observe
