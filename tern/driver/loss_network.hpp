#pragma once
// A network of which some datagrams do not arrive: what makes loss rules of a whole driver's
// sockets (DSR-18.2).
//
// Thread safety: as of Network.

#include "tern/driver/loss_rules.hpp"
#include "tern/platform/wrapped_network.hpp"

namespace tern::driver {

class LossNetwork final : public platform::WrappedNetwork {
  public:
    /// `real` outlives this. Throws ConfigurationError.
    LossNetwork(platform::Network& real, LossConfig config);

  protected:
    [[nodiscard]] std::unique_ptr<platform::WrappedSocket> wrap(
        std::unique_ptr<platform::UdpSocket> socket,
        const platform::UdpSocketOptions& options) override;

  private:
    const LossConfig config_;
};

}  // namespace tern::driver
