#pragma once
// UDP past the kernel: streams go by AF_XDP over the network cards that it was given, and all else
// by the sockets of another network.
//
// Each socket has one of the other network's as well, which has its address and port as far as
// anybody else can see. That one carries
//   - the way against the stream: flow control and requests for what was lost;
//   - multicast that others on this host listen to (group_listeners.hpp);
//   - long datagrams in fragments, what goes over other interfaces;
//   - whatever comes while the card's way is not known yet, or gone;
//   - every flow that AF_XDP cannot send exactly as the kernel would (next_hops.hpp).
// Firewall rules for incoming packets do not see what AF_XDP receives.
//
// Thread safety: as of Network. All sockets whose streams go out (StreamWay::out) are used by one
// thread, and all whose streams come in by one thread.

#include <functional>
#include <string>
#include <vector>

#include "tern/platform/wrapped_network.hpp"

namespace tern::platform::xdp {

class Card;
class NextHops;

class XdpNetwork final : public WrappedNetwork {
  public:
    /// Says why some traffic of an interface falls back to sockets. Any thread may call it.
    using Notice = std::function<void(const std::string& interface, const std::string& text)>;

    /// `interfaces` by name. `real` outlives this.
    XdpNetwork(const std::vector<std::string>& interfaces, Network& real, Notice notice = {});
    ~XdpNetwork() override;

    struct Interface {
        std::string name;
        std::string refusal;  ///< why its streams go by sockets; empty: they go past the kernel
        std::string warning;  ///< why it uses the generic hook instead of native XDP, or empty
    };
    [[nodiscard]] const std::vector<Interface>& report() const noexcept { return report_; }

    [[nodiscard]] std::unique_ptr<SocketPoller> make_poller() override;

  protected:
    [[nodiscard]] std::unique_ptr<WrappedSocket> wrap(std::unique_ptr<UdpSocket> socket,
                                                      const UdpSocketOptions& options) override;

  private:
    std::vector<Interface> report_;
    std::vector<std::unique_ptr<Card>> cards_;
    std::unique_ptr<NextHops> hops_;  // uses the cards; null if there are none
};

}  // namespace tern::platform::xdp
