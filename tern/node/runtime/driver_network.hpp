#pragma once
// The network of a process with a media driver: the system's sockets, and network cards whose
// streams go past them where the settings say so:
//
//     tern.driver.xdp.interfaces=NAME,NAME
//     tern.driver.socket.busy.poll=true    where no card does
//
// Thread safety: none; used at start-up.

#include <memory>

#include "tern/base/properties.hpp"
#include "tern/platform/platform.hpp"

namespace tern::node {

class DriverNetwork {
  public:
    explicit DriverNetwork(const Properties& properties);

    /// For the driver, which this outlives. A line on stdout tells of each interface. The rights
    /// that this takes are given up: start it before other threads.
    [[nodiscard]] platform::Platform start(platform::Platform platform);

  private:
    /// Null when no card can be had.
    [[nodiscard]] std::unique_ptr<platform::Network> open_cards(platform::Network& sockets) const;

    std::string interfaces_;
    bool is_busy_polling_;
    std::unique_ptr<platform::Network> network_;  // null: the platform's own
};

}  // namespace tern::node
