#include "tern/node/embedded_client.hpp"

#include <utility>

#include "tern/node/client_driver.hpp"

namespace tern::node {
namespace {

struct ClientWithDriver {
    ClientWithDriver(Properties properties, const platform::Platform& platform)
        : driver(std::move(properties), platform) {}

    ClientDriver driver;
    std::unique_ptr<cluster::ClusterClient> client;  // closes before the driver
};

}  // namespace

std::shared_ptr<cluster::ClusterClient> connect_with_embedded_driver(
    cluster::ClusterClientContext context, platform::Platform platform) {
    if (context.ingress_channel.empty()) context.ingress_channel = "aeron:udp";
    if (context.egress_channel.empty()) {
        context.egress_channel = "aeron:udp?endpoint=" +
                                 egress_endpoint_for(context.ingress_endpoints, platform.network);
    }
    context.validate();
    Properties properties;
    properties.set_from_environment(platform.system.environment());
    client::Context aeron = client::Context::from_properties(properties);
    auto both = std::make_shared<ClientWithDriver>(std::move(properties), platform);
    aeron.aeron_directory = both->driver.directory();
    try {
        both->client = cluster::ClusterClient::connect(std::move(context), aeron, platform);
    } catch (...) {
        // If the program does not catch this, no destructor runs and the directory would remain.
        both.reset();
        throw;
    }
    return {both, both->client.get()};
}

}  // namespace tern::node
