#pragma once
// Whether netfilter has rules for outgoing packets. A rule may drop, translate, mark or reroute a
// datagram, and AF_XDP passes none of the hooks, so with any such rule the kernel has to send.
//
// Listing nftables (which iptables-nft uses, too) takes CAP_NET_ADMIN, which the driver gives up.
// The chains are therefore listed once, and notifications add later chains and rules. A rule counts
// from then on, even if it is deleted. Any table of iptables-legacy counts as a rule, but only root
// can see that there is one.
//
// Thread safety: one thread at a time.

#include <cstddef>
#include <set>
#include <string>

#include "tern/platform/xdp/netlink.hpp"

namespace tern::platform::xdp {

class OutputFirewall {
  public:
    /// With more empty output chains than this, the firewall counts as having rules.
    static constexpr std::size_t kMaxEmptyChains = 1024;

    /// Returns 0 or an errno.
    [[nodiscard]] int open();
    /// Readable when update() has work. Negative if the kernel has no netfilter.
    [[nodiscard]] int descriptor() const noexcept { return kernel_.descriptor(); }
    /// Returns whether has_rules() has become true.
    [[nodiscard]] bool update();

    [[nodiscard]] bool has_rules() const noexcept { return has_rules_; }

  private:
    void read(const NetlinkMessage& message);

    NetlinkSocket kernel_;
    std::set<std::string> empty_chains_;  // on hooks that outgoing packets pass
    bool has_rules_ = false;
};

}  // namespace tern::platform::xdp
