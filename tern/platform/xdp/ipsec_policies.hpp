#pragma once
// The host's IPsec (XFRM) policies. AF_XDP neither encrypts nor checks them, so the kernel has to
// carry every datagram that one of them may select.
//
// Listing the policies takes CAP_NET_ADMIN, which the driver gives up. They are therefore listed
// once, and notifications add the later ones. A policy counts from then on, even if it is deleted.
//
// Thread safety: one thread at a time.

#include <netinet/in.h>  // before the kernel's headers, which otherwise define the same types
// clang-format off
#include <linux/xfrm.h>
// clang-format on

#include <cstddef>
#include <vector>

#include "tern/platform/socket_address.hpp"
#include "tern/platform/xdp/netlink.hpp"

namespace tern::platform::xdp {

class IpsecPolicies {
  public:
    /// With more distinct outbound selectors than this, every datagram counts as selected.
    static constexpr std::size_t kMaxSelectors = 4096;

    /// Returns 0 or an errno.
    [[nodiscard]] int open();
    /// Readable when update() has work. Negative if the kernel has no IPsec.
    [[nodiscard]] int descriptor() const noexcept { return kernel_.descriptor(); }
    /// Returns whether the kernel has announced anything.
    [[nodiscard]] bool update();

    /// Whether an outbound policy may apply to UDP between these addresses and ports.
    [[nodiscard]] bool may_select(const SocketAddress& source,
                                  const SocketAddress& destination) const noexcept;
    /// Whether an inbound policy may apply to any UDP.
    [[nodiscard]] bool may_select_inbound() const noexcept { return selects_inbound_; }

  private:
    void read(const NetlinkMessage& message);
    void add(const xfrm_userpolicy_info& policy);

    NetlinkSocket kernel_;
    std::vector<xfrm_selector> outbound_;
    bool selects_all_outbound_ = false;
    bool selects_inbound_ = false;
};

}  // namespace tern::platform::xdp
