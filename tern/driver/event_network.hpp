#pragma once
// A network that tells the event log of each datagram that is sent or received. A driver whose log
// has no frames does without it.
//
// Thread safety: as of Network.

#include "tern/driver/event_log.hpp"
#include "tern/platform/wrapped_network.hpp"

namespace tern::driver {

class EventNetwork final : public platform::WrappedNetwork {
  public:
    /// Both outlive this.
    EventNetwork(platform::Network& real, EventLog& log)
        : platform::WrappedNetwork(real), log_(log) {}

  protected:
    [[nodiscard]] std::unique_ptr<platform::WrappedSocket> wrap(
        std::unique_ptr<platform::UdpSocket> socket,
        const platform::UdpSocketOptions& options) override;

  private:
    EventLog& log_;
};

}  // namespace tern::driver
