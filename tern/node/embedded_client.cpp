#include "tern/node/embedded_client.hpp"

#include <utility>

#include "tern/node/client_driver.hpp"
#include "tern/node/security_settings.hpp"

namespace tern::node {
namespace {

template <typename Client>
struct ClientWithDriver {
    ClientDriver driver;
    std::unique_ptr<Client> client;  // closes before the driver
};

/// `connect` makes the client from the driver and an idle function.
template <typename Client, typename Connect>
std::shared_ptr<Client> with_embedded_driver(cluster::ClusterClientContext& context,
                                             const platform::Platform& platform,
                                             const Connect& connect) {
    Properties properties;
    properties.set_from_environment(platform.system.environment());
    read_credentials(context.credentials, properties, platform.storage);
    auto both =
        std::make_shared<ClientWithDriver<Client>>(ClientDriver(properties, platform), nullptr);
    const auto idle = both->driver.make_idle();
    both->client = connect(both->driver, [idle](int work_count) { idle(work_count, INT64_MAX); });
    return {both, both->client.get()};
}

}  // namespace

std::shared_ptr<cluster::ClusterClient> connect_with_embedded_driver(
    cluster::ClusterClientContext context, platform::Platform platform) {
    choose_default_channels(context, platform.network);
    context.validate();
    return with_embedded_driver<cluster::ClusterClient>(
        context, platform, [&](const ClientDriver& driver, const auto& /*idle*/) {
            // Its owner can use and close its Aeron client, and can wait for other threads in
            // poll_until().
            return cluster::ClusterClient::connect(std::move(context), driver.context(),
                                                   driver.platform());
        });
}

std::shared_ptr<cluster::ExactlyOnceClient> exactly_once_client(
    cluster::ClusterClientContext context, cluster::CallOptions options,
    platform::Platform platform) {
    choose_default_channels(context, platform.network);
    return with_embedded_driver<cluster::ExactlyOnceClient>(
        context, platform, [&](const ClientDriver& driver, const auto& idle) {
            return std::make_unique<cluster::ExactlyOnceClient>(
                std::move(context), std::move(options), driver.aeron(), platform, idle);
        });
}

}  // namespace tern::node
