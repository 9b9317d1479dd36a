#pragma once
// How long the buffers of `tern driver`, `tern archive` and `tern node` are where nobody has said
// and the driver's file system has no room for a stream of the default length: /dev/shm of a
// container has 64 MB.
//
// Thread safety: none; used at start-up.

#include <cstdint>
#include <string>

#include "tern/base/properties.hpp"
#include "tern/platform/platform.hpp"

namespace tern::node {

/// Bytes that a driver with these properties may use: what is free, and what its directory holds
/// already, for a driver that starts clears it.
[[nodiscard]] std::int64_t room_for_driver(const Properties& properties,
                                           platform::Platform platform);

// Each completes the properties with short terms and fewer counters where the defaults do not fit
// into so many bytes, and returns what it has set, "name=value, name=value"; empty: nothing.
[[nodiscard]] std::string choose_driver_buffers(Properties& properties, std::int64_t room);
/// Also those of the cluster's log.
[[nodiscard]] std::string choose_node_buffers(Properties& properties, std::int64_t room);

/// A line about it on stdout, unless it is nothing.
void tell_of_short_buffers(const std::string& chosen);

}  // namespace tern::node
