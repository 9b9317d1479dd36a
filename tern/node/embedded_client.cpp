#include "tern/node/embedded_client.hpp"

#include <utility>

#include "tern/node/client_driver.hpp"
#include "tern/node/security_settings.hpp"

namespace tern::node {
namespace {

template <typename Client>
struct ClientWithDriver {
    ClientWithDriver(Properties properties, const platform::Platform& platform)
        : driver(std::move(properties), platform) {}

    ClientDriver driver;
    std::unique_ptr<Client> client;  // closes before the driver
};

/// `connect` makes the client from the Aeron context of the new driver.
template <typename Client, typename Connect>
std::shared_ptr<Client> with_embedded_driver(cluster::ClusterClientContext& context,
                                             const platform::Platform& platform,
                                             const Connect& connect) {
    Properties properties;
    properties.set_from_environment(platform.system.environment());
    read_credentials(context.credentials, properties, platform.storage);
    client::Context aeron = client::Context::from_properties(properties);
    auto both = std::make_shared<ClientWithDriver<Client>>(std::move(properties), platform);
    aeron.aeron_directory = both->driver.directory();
    try {
        both->client = connect(aeron);
    } catch (...) {
        // If the program does not catch this, no destructor runs and the directory would remain.
        both.reset();
        throw;
    }
    return {both, both->client.get()};
}

}  // namespace

std::shared_ptr<cluster::ClusterClient> connect_with_embedded_driver(
    cluster::ClusterClientContext context, platform::Platform platform) {
    choose_default_channels(context, platform.network);
    context.validate();
    return with_embedded_driver<cluster::ClusterClient>(
        context, platform, [&](const client::Context& aeron) {
            return cluster::ClusterClient::connect(std::move(context), aeron, platform);
        });
}

std::shared_ptr<cluster::ExactlyOnceClient> exactly_once_client(
    cluster::ClusterClientContext context, cluster::CallOptions options,
    platform::Platform platform) {
    choose_default_channels(context, platform.network);
    return with_embedded_driver<cluster::ExactlyOnceClient>(
        context, platform, [&](const client::Context& aeron) {
            return std::make_unique<cluster::ExactlyOnceClient>(
                std::move(context), std::move(options), aeron, platform);
        });
}

}  // namespace tern::node
