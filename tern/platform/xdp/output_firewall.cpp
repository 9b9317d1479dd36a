#include "tern/platform/xdp/output_firewall.hpp"

#include <fmt/format.h>
#include <netinet/in.h>  // before the kernel's headers, which otherwise define the same types
// clang-format off
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
// clang-format on

#include <array>
#include <cerrno>
#include <fstream>

namespace tern::platform::xdp {
namespace {

constexpr std::uint32_t kNetdevEgressHook = 1;  // NF_NETDEV_EGRESS, from Linux 5.16 on

constexpr int nftables_type(int message) { return NFNL_SUBSYS_NFTABLES << 8 | message; }

/// A bridge's own hooks are left out: packets that AF_XDP sends on a bridge do pass them.
bool is_output_hook(int family, std::uint32_t hook) noexcept {
    if (family == NFPROTO_NETDEV) return hook == kNetdevEgressHook;
    return (family == NFPROTO_INET || family == NFPROTO_IPV4 || family == NFPROTO_IPV6) &&
           (hook == NF_INET_LOCAL_OUT || hook == NF_INET_POST_ROUTING);
}

std::string chain_key(int family, std::string_view table, std::string_view chain) {
    return fmt::format("{} {} {}", family, table, chain);
}

bool has_legacy_table(const char* list) {
    std::string name;
    return static_cast<bool>(std::ifstream(list) >> name);
}

}  // namespace

int OutputFirewall::open() {
    int error = kernel_.open(NETLINK_NETFILTER, std::array<int, 1>{NFNLGRP_NFTABLES});
    if (error != 0) return error == EPROTONOSUPPORT ? 0 : error;
    error = kernel_.ask({nftables_type(NFT_MSG_GETCHAIN), NLM_F_DUMP, nfgenmsg{}},
                        [this](const NetlinkMessage& message) { read(message); });
    return error == EINVAL ? 0 : error;  // the kernel has no nftables
}

bool OutputFirewall::update() {
    const bool had_rules = has_rules_;
    const auto handler = [this](const NetlinkMessage& message) { read(message); };
    const bool is_any_lost = descriptor() >= 0 && kernel_.receive(handler) != 0;
    has_rules_ = has_rules_ || is_any_lost ||
                 has_legacy_table("/proc/thread-self/net/ip_tables_names") ||
                 has_legacy_table("/proc/thread-self/net/ip6_tables_names");
    return has_rules_ && !had_rules;
}

void OutputFirewall::read(const NetlinkMessage& message) {
    const int family = message.header<nfgenmsg>().nfgen_family;
    const NetlinkAttributes attributes = message.attributes<nfgenmsg>();
    if (message.type == nftables_type(NFT_MSG_NEWRULE)) {
        const std::string chain =
            chain_key(family, attributes.text(NFTA_RULE_TABLE), attributes.text(NFTA_RULE_CHAIN));
        if (empty_chains_.contains(chain)) has_rules_ = true;
    } else if (message.type == nftables_type(NFT_MSG_NEWCHAIN)) {
        const auto hook =
            attributes.nested(NFTA_CHAIN_HOOK).value<std::uint32_t>(NFTA_HOOK_HOOKNUM);
        if (!hook || !is_output_hook(family, ntohl(*hook))) return;
        const auto policy = attributes.value<std::uint32_t>(NFTA_CHAIN_POLICY);
        const auto rules = attributes.value<std::uint32_t>(NFTA_CHAIN_USE);
        if (policy != htonl(NF_ACCEPT) || rules != 0U || empty_chains_.size() == kMaxEmptyChains) {
            has_rules_ = true;
        } else {
            empty_chains_.insert(chain_key(family, attributes.text(NFTA_CHAIN_TABLE),
                                           attributes.text(NFTA_CHAIN_NAME)));
        }
    }
}

}  // namespace tern::platform::xdp
