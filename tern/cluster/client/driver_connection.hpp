#pragma once
// Connects a cluster client or a service container to its media driver.

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "tern/client/aeron.hpp"
#include "tern/client/errors.hpp"

namespace tern::cluster {

/// As Aeron::connect(), but a timeout says that the driver is missing and what to do about it.
[[nodiscard]] inline std::unique_ptr<client::Aeron> connect_to_driver(client::Context context,
                                                                      platform::Platform platform) {
    try {
        return client::Aeron::connect(std::move(context), platform);
    } catch (const client::DriverTimeoutException& timeout) {
        throw client::DriverTimeoutException(
            fmt::format("no media driver is running ({}): start one with `tern driver`, or use the "
                        "Aeron directory (aeron.dir) of a running driver or node",
                        timeout.what()));
    }
}

}  // namespace tern::cluster
