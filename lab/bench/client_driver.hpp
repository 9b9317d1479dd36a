#pragma once
// The media driver of a cluster benchmark's client. It outlives any member, as it would on another
// machine, and runs on the client's thread.

#include <memory>
#include <string>

#include "lab/bench/cluster_processes.hpp"
#include "lab/bench/echo.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/driver/media_driver.hpp"

namespace tern::tools::bench {

class ClientDriver {
  public:
    ClientDriver(const std::string& directory, const platform::Platform& platform,
                 const std::string& certs = {}) {
        Properties properties;
        properties.set("aeron.dir", directory);
        properties.set("aeron.threading.mode", "INVOKER");
        properties.set("tern.driver.certs", certs);
        driver_ = driver::MediaDriver::launch(driver::driver_context_from(properties, platform),
                                              platform);
    }
    [[nodiscard]] EchoClient::Place place(const ClusterProcesses& cluster) const {
        return place(cluster.ingress_endpoints());
    }
    [[nodiscard]] EchoClient::Place place(const std::string& ingress_endpoints) const {
        return {.aeron_directory = driver_->aeron_directory(),
                .ingress_endpoints = ingress_endpoints,
                .term_length = "1m",
                .beside = [driver = driver_.get()] { return driver->invoke(); },
                // Leaves the CPUs to the members, as on a machine of its own.
                .idle_strategy = "backoff"};
    }

  private:
    std::unique_ptr<driver::MediaDriver> driver_;
};

}  // namespace tern::tools::bench
