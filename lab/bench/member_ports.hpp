#pragma once
// Finds ports for members that are started with --data.

#include <string>

#include "lab/bench/scratch_process.hpp"
#include "tern/node/member_list.hpp"

namespace tern::tools::bench {

/// As free_endpoints(), but the ports are consecutive.
[[nodiscard]] inline std::vector<std::string> free_port_range(
    platform::Network& network, std::size_t count, const platform::SocketAddress& host = {}) {
    constexpr int kMaxAttempts = 100;
    const auto port = [](const std::string& endpoint) {
        return node::parse_member_list(endpoint).front().first_port;
    };
    for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
        auto endpoints = free_endpoints(network, count, host);
        if (count == 0 ||
            port(endpoints.back()) - port(endpoints.front()) == std::ssize(endpoints) - 1)
            return endpoints;
    }
    throw Error("there is no range of free UDP ports for a member");
}

/// Returns the argument of --members. Each member needs consecutive ports.
[[nodiscard]] inline std::string free_member_list(platform::Network& network, std::size_t count) {
    const auto endpoints = free_port_range(network, count * node::kPortsPerMember);
    std::string list = endpoints.front();
    for (std::size_t id = 1; id < count; ++id) list += "," + endpoints[id * node::kPortsPerMember];
    return list;
}

}  // namespace tern::tools::bench
