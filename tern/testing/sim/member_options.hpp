#pragma once
// The addresses and directories of a simulated cluster member.

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <vector>

#include "tern/testing/sim/node_actor.hpp"

namespace tern::sim {

inline constexpr std::uint16_t kConsensusPort = 9003;
inline constexpr std::uint16_t kLogPort = 9004;

[[nodiscard]] inline std::string ip_of(const virtual_world::Host& host) {
    const std::string address = host.address().with_port(0).to_string();
    return address.substr(0, address.rfind(':'));
}

[[nodiscard]] inline NodeLayout member_layout(const std::string& ip) {
    return {.directory = "/tern",
            .aeron_directory = "/dev/shm/aeron-tern",
            .host = ip,
            .ingress_endpoint = ip + ":9002"};
}

/// `ips` has the address of every member, by id.
[[nodiscard]] inline NodeActorOptions member_options(const std::vector<std::string>& ips,
                                                     std::size_t id) {
    std::string members;
    for (std::size_t other = 0; other < ips.size(); ++other) {
        members += fmt::format("{0}{1},{2}:9002,{2}:{3},{2}:{4},{2}:0,{2}:8010",
                               other == 0 ? "" : "|", other, ips[other], kConsensusPort, kLogPort);
    }
    return {
        .layout = member_layout(ips[id]),
        .settings = {{"aeron.cluster.members", members},
                     {"aeron.cluster.member.id", std::to_string(id)},
                     {"aeron.archive.control.channel", "aeron:udp?endpoint=" + ips[id] + ":8010"},
                     {"aeron.dir.delete.on.shutdown", "true"}}};
}

}  // namespace tern::sim
