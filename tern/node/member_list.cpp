#include "tern/node/member_list.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdlib>
#include <optional>

#include "tern/base/error.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/platform/socket_address.hpp"

namespace tern::node {
namespace {

constexpr int kHighestFirstPort = 65536 - kPortsPerMember;
constexpr std::size_t kMaxHostNameLength = 253;

std::string_view trim_entry(std::string_view text) {
    constexpr std::string_view kBlanks = " \t\r\n";
    text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
    return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::optional<std::int32_t> parse_decimal(std::string_view text) {
    std::int32_t number = 0;
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, number);
    if (parsed.ec != std::errc{} || parsed.ptr != end || number < 0) return std::nullopt;
    return number;
}

/// These characters have no meaning in a channel URI or in aeron.cluster.members.
bool is_host_name(std::string_view host) {
    const bool is_ipv6 = host.size() > 2 && host.starts_with('[') && host.ends_with(']');
    if (is_ipv6) host = host.substr(1, host.size() - 2);
    const std::string_view signs = is_ipv6 ? ".-_:%" : ".-_";
    return !host.empty() && host.size() <= kMaxHostNameLength &&
           std::ranges::all_of(host, [&](char c) {
               return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || signs.contains(c);
           });
}

ListedMember parse_listed_member(std::string_view entry, std::int32_t id) {
    const auto refuse = [entry](std::string_view reason) {
        return ConfigurationError(fmt::format("member list entry '{}' {}", entry, reason));
    };
    std::string_view address = entry;
    if (const auto sign = entry.find('='); sign != std::string_view::npos) {
        id = parse_member_id(entry.substr(0, sign));
        address = trim_entry(entry.substr(sign + 1));
    }
    const auto colon = std::min(address.rfind(':'), address.size());
    std::string host(address.substr(0, colon));
    for (char& c : host) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    const auto port = parse_decimal(address.substr(std::min(colon + 1, address.size())));
    if (!port || !is_host_name(host)) {
        throw refuse(
            "is not HOST:PORT; write the list as alpha:9000,beta:9000,gamma:9000, and an IPv6 "
            "address as [::1]:9000");
    }
    if (*port == 0 || *port > kHighestFirstPort) {
        throw refuse(fmt::format("needs a port from 1 to {}, because a member uses {} ports",
                                 kHighestFirstPort, kPortsPerMember));
    }
    const auto numeric = platform::SocketAddress::parse(host + ":1");
    if (numeric && (numeric->is_wildcard() || numeric->is_multicast())) {
        throw refuse("must be an address at which the other members can reach this one");
    }
    return {.id = id, .host = std::move(host), .first_port = static_cast<std::uint16_t>(*port)};
}

void require_distinct(const ListedMember& one, const ListedMember& other) {
    if (one.id == other.id) {
        throw ConfigurationError(fmt::format("the member list has id {} twice", one.id));
    }
    if (one.host == other.host && std::abs(one.first_port - other.first_port) < kPortsPerMember) {
        throw ConfigurationError(
            fmt::format("the ports of members {} and {} overlap: each member uses {} ports, so "
                        "members on one host need ports that are at least that far apart",
                        one.endpoint(), other.endpoint(), kPortsPerMember));
    }
}

}  // namespace

std::string ListedMember::endpoint(MemberPort which) const {
    return fmt::format("{}:{}", host, port(which));
}

MemberList parse_member_list(std::string_view text) {
    MemberList members;
    const bool has_ids = text.contains('=');
    for (std::size_t begin = 0; begin <= text.size();) {
        const auto end = std::min(text.find(',', begin), text.size());
        const std::string_view entry = trim_entry(text.substr(begin, end - begin));
        begin = end + 1;
        // Skipping an empty entry would change the ids or the quorum without notice.
        if (entry.empty()) {
            throw ConfigurationError(fmt::format("the member list '{}' has an empty entry", text));
        }
        if (entry.contains('=') != has_ids) {
            throw ConfigurationError(fmt::format(
                "the member list '{}' must give an id to every entry or to none", text));
        }
        if (members.size() == kMaxListedMembers) {
            throw ConfigurationError(
                fmt::format("the member list has more than {} entries", kMaxListedMembers));
        }
        auto added = parse_listed_member(entry, static_cast<std::int32_t>(members.size()));
        for (const ListedMember& earlier : members) require_distinct(earlier, added);
        members.push_back(std::move(added));
    }
    std::ranges::sort(members, {}, &ListedMember::id);
    return members;
}

std::string format_member_list(const MemberList& members) {
    const bool needs_ids = static_cast<std::size_t>(members.back().id) != members.size() - 1;
    std::vector<std::string> entries;
    for (const ListedMember& member : members) {
        entries.push_back((needs_ids ? fmt::format("{}=", member.id) : "") + member.endpoint());
    }
    return fmt::format("{}", fmt::join(entries, ","));
}

std::string aeron_member_string(const MemberList& members) {
    using enum MemberPort;
    std::vector<std::string> entries;
    for (const ListedMember& member : members) {
        entries.push_back(fmt::format("{},{},{},{},{},{}", member.id, member.endpoint(ingress),
                                      member.endpoint(consensus), member.endpoint(log),
                                      member.endpoint(catchup), member.endpoint(archive)));
    }
    return fmt::format("{}", fmt::join(entries, "|"));
}

std::optional<MemberList> member_list_of(std::string_view aeron_members) {
    try {
        auto members = cluster::parse_cluster_members(aeron_members);
        std::ranges::sort(members, {}, &cluster::ClusterMember::id);
        auto list = parse_member_list(cluster::encode_ingress_endpoints(members));
        if (aeron_member_string(list) == cluster::encode_cluster_members(members)) return list;
    } catch (const ConfigurationError&) {  // Its endpoints have been set one by one.
    }
    return std::nullopt;
}

std::int32_t parse_member_id(std::string_view text) {
    if (const auto id = parse_decimal(trim_entry(text))) return *id;
    throw ConfigurationError(
        fmt::format("'{}' is not a member id: expected 0, 1, 2 or another whole number", text));
}

const ListedMember& listed_member(const MemberList& members, std::int32_t id) {
    const auto found = std::ranges::find(members, id, &ListedMember::id);
    if (found != members.end()) return *found;
    std::vector<std::string> entries;
    for (const ListedMember& member : members) {
        entries.push_back(fmt::format("{} ({})", member.id, member.endpoint()));
    }
    throw ConfigurationError(fmt::format("the member list has no member with id {}; it has {}", id,
                                         fmt::join(entries, ", ")));
}

}  // namespace tern::node
