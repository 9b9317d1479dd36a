#include "tern/platform/xdp/ipsec_policies.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>

namespace tern::platform::xdp {
namespace {

// XFRM_MSG_GETDEFAULT, its payload and XFRM_USERPOLICY_BLOCK, which older kernel headers lack.
constexpr int kXfrmGetDefault = 0x28;
struct XfrmDefaults {
    std::uint8_t in;
    std::uint8_t forward;
    std::uint8_t out;
};
constexpr std::uint8_t kXfrmBlock = 1;

using AddressBytes = std::array<std::uint8_t, 16>;

bool is_in_prefix(const SocketAddress& address, const xfrm_address_t& prefix,
                  std::size_t length) noexcept {
    const auto bytes = std::bit_cast<AddressBytes>(prefix);
    for (std::size_t bit = 0; bit < std::min(length, 8 * bytes.size()); ++bit) {
        if (((address.bytes()[bit / 8] ^ bytes[bit / 8]) & (0x80 >> bit % 8)) != 0) return false;
    }
    return true;
}

/// A selector's interface and a policy's mark are ignored, which can only select more.
bool selector_matches(const xfrm_selector& selector, const SocketAddress& source,
                      const SocketAddress& destination) noexcept {
    const bool is_ipv6 = destination.family() == SocketAddress::Family::ipv6;
    return selector.family != (is_ipv6 ? AF_INET : AF_INET6) &&
           is_in_prefix(source, selector.saddr, selector.prefixlen_s) &&
           is_in_prefix(destination, selector.daddr, selector.prefixlen_d) &&
           ((htons(source.port()) ^ selector.sport) & selector.sport_mask) == 0 &&
           ((htons(destination.port()) ^ selector.dport) & selector.dport_mask) == 0;
}

bool are_selectors_equal(const xfrm_selector& left, const xfrm_selector& right) noexcept {
    constexpr std::size_t kLength = offsetof(xfrm_selector, proto);  // the fields that are matched
    return std::ranges::equal(std::as_bytes(std::span(&left, 1)).first(kLength),
                              std::as_bytes(std::span(&right, 1)).first(kLength));
}

}  // namespace

int IpsecPolicies::open() {
    const auto handler = [this](const NetlinkMessage& message) { read(message); };
    int error = kernel_.open(NETLINK_XFRM, std::array<int, 1>{XFRMNLGRP_POLICY});
    if (error != 0) return error == EPROTONOSUPPORT ? 0 : error;
    error = kernel_.ask({XFRM_MSG_GETPOLICY, NLM_F_DUMP, xfrm_userpolicy_id{}}, handler);
    if (error != 0) return error;
    error = kernel_.ask({kXfrmGetDefault, 0, XfrmDefaults{}}, handler);
    return error == EINVAL ? 0 : error;  // older kernels have no default policy
}

bool IpsecPolicies::update() {
    if (descriptor() < 0) return false;
    bool has_changed = false;
    const int error = kernel_.receive([&](const NetlinkMessage& message) {
        has_changed = true;
        read(message);
    });
    if (error != 0) selects_all_outbound_ = selects_inbound_ = true;  // a policy may be lost
    return has_changed || error != 0;
}

void IpsecPolicies::read(const NetlinkMessage& message) {
    if (message.type == XFRM_MSG_NEWPOLICY || message.type == XFRM_MSG_UPDPOLICY) {
        add(message.header<xfrm_userpolicy_info>());
    } else if (message.type == kXfrmGetDefault) {
        const auto defaults = message.header<XfrmDefaults>();
        if (defaults.in == kXfrmBlock) selects_inbound_ = true;
        if (defaults.out == kXfrmBlock) selects_all_outbound_ = true;
    }
}

void IpsecPolicies::add(const xfrm_userpolicy_info& policy) {
    if (policy.sel.proto != 0 && policy.sel.proto != IPPROTO_UDP) return;
    if (policy.dir == XFRM_POLICY_IN) selects_inbound_ = true;
    const auto is_same = [&](const auto& known) { return are_selectors_equal(known, policy.sel); };
    if (policy.dir != XFRM_POLICY_OUT || std::ranges::any_of(outbound_, is_same)) return;
    if (outbound_.size() == kMaxSelectors) {
        selects_all_outbound_ = true;
    } else {
        outbound_.push_back(policy.sel);
    }
}

bool IpsecPolicies::may_select(const SocketAddress& source,
                               const SocketAddress& destination) const noexcept {
    return selects_all_outbound_ || std::ranges::any_of(outbound_, [&](const auto& selector) {
               return selector_matches(selector, source, destination);
           });
}

}  // namespace tern::platform::xdp
