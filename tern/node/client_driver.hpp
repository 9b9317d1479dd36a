#pragma once
// The private media driver of a cluster client. Thread safety: none.

#include <memory>
#include <string>
#include <string_view>

#include "tern/base/properties.hpp"
#include "tern/cluster/client/cluster_client_context.hpp"
#include "tern/driver/media_driver.hpp"

namespace tern::node {

class ClientDriver {
  public:
    /// Starts a driver in a new directory, whatever aeron.dir says.
    ClientDriver(Properties properties, const platform::Platform& platform);
    /// Waits up to a second until the closed client's last messages have been sent, so that the
    /// cluster frees its session. Then stops the driver and deletes the directory.
    ~ClientDriver();
    ClientDriver(const ClientDriver&) = delete;
    ClientDriver& operator=(const ClientDriver&) = delete;

    [[nodiscard]] const std::string& directory() const { return driver_->aeron_directory(); }

  private:
    const platform::Clock& clock_;
    std::unique_ptr<driver::MediaDriver> driver_;
};

/// Returns "address:0", with the address from which this machine reaches the members. Throws Error
/// if it has a route to none of them.
[[nodiscard]] std::string egress_endpoint_for(std::string_view ingress_endpoints,
                                              platform::Network& network);

/// Fills in the channels that are empty: UDP for ingress, and egress_endpoint_for() for egress.
void choose_default_channels(cluster::ClusterClientContext& context, platform::Network& network);

}  // namespace tern::node
