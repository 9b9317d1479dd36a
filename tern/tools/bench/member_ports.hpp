#pragma once
// Finds ports for members that are started with --data.

#include <string>

#include "tern/node/member_list.hpp"
#include "tern/tools/bench/scratch_process.hpp"

namespace tern::tools::bench {

/// Returns the argument of --members. Each member needs consecutive ports.
[[nodiscard]] inline std::string free_member_list(platform::Network& network, std::size_t count) {
    constexpr int kMaxAttempts = 100;
    const auto port = [](const std::string& endpoint) {
        return node::parse_member_list(endpoint).front().first_port;
    };
    for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
        const auto endpoints = free_endpoints(network, count * node::kPortsPerMember);
        if (port(endpoints.back()) - port(endpoints.front()) != std::ssize(endpoints) - 1) continue;
        std::string list = endpoints.front();
        for (std::size_t id = 1; id < count; ++id)
            list += "," + endpoints[id * node::kPortsPerMember];
        return list;
    }
    throw Error("the loopback interface has no range of free UDP ports for a member");
}

}  // namespace tern::tools::bench
