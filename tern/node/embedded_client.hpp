#pragma once
// A cluster client with a media driver of its own, so that the program needs no other process.
//
//     const auto cluster = tern::node::connect_with_embedded_driver({
//         .ingress_endpoints = "alpha:9000,beta:9000,gamma:9000",
//         .listener = {.on_message = on_message},
//     });
//
// It belongs to Tern::node, so programs that link only Tern::cluster_client contain no driver.

#include <memory>

#include "tern/cluster/client/cluster_client.hpp"
#include "tern/cluster/client/exactly_once_client.hpp"

namespace tern::node {

/// Connects as ClusterClient::connect does. The process's clients share one driver, which has one
/// thread, uses no shared memory, and stops when the last client is destroyed.
///
/// `ingress_channel` defaults to UDP. `egress_channel` defaults to a free port on the address from
/// which this machine reaches the members. The driver takes its settings from the environment,
/// except for its directory.
[[nodiscard]] std::shared_ptr<cluster::ClusterClient> connect_with_embedded_driver(
    cluster::ClusterClientContext context,
    platform::Platform platform = platform::posix::make_platform());

/// The same driver and defaults for an ExactlyOnceClient, which connects when it is first used.
[[nodiscard]] std::shared_ptr<cluster::ExactlyOnceClient> exactly_once_client(
    cluster::ClusterClientContext context, cluster::CallOptions options = {},
    platform::Platform platform = platform::posix::make_platform());

}  // namespace tern::node
