#include "tern/cluster/client/ingress_members.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace {

std::string_view without_blanks(std::string_view text) {
    constexpr std::string_view kBlanks = " \t\r\n";
    text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
    return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

/// Removes the first entry from `rest`, and returns it.
std::string_view take_endpoint_entry(std::string_view& rest) {
    const auto end = std::min(rest.find_first_of(",\n"), rest.size());
    const std::string_view entry = rest.substr(0, end);
    rest.remove_prefix(std::min(end + 1, rest.size()));
    return without_blanks(entry);
}

template <typename Number>
bool parse_whole_number(std::string_view text, Number& number) {
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, number);
    return parsed.ec == std::errc{} && parsed.ptr == end;
}

IngressEndpoint parse_numbered_endpoint(std::string_view entry, std::string_view list) {
    const auto separator = entry.find('=');
    if (separator == std::string_view::npos) {
        throw ConfigurationError(fmt::format("endpoint missing '=' separator: {}", list));
    }
    std::int32_t id = 0;
    if (!parse_whole_number(without_blanks(entry.substr(0, separator)), id)) {
        throw ConfigurationError(fmt::format("endpoint without a member id: {}", list));
    }
    return {id, std::string(without_blanks(entry.substr(separator + 1)))};
}

bool is_host_and_port(std::string_view entry) {
    const auto colon = entry.rfind(':');
    if (colon == std::string_view::npos || colon == 0) return false;
    const std::string_view host = entry.substr(0, colon);
    const bool is_ipv6 = host.starts_with('[') && host.find(']') == host.size() - 1;
    std::uint16_t port = 0;
    return parse_whole_number(entry.substr(colon + 1), port) && port != 0 &&
           host.find_first_of(is_ipv6 ? " \t|" : " \t|:;[]\"'") == std::string_view::npos;
}

void add_endpoint(std::vector<IngressEndpoint>& endpoints, IngressEndpoint added) {
    std::erase_if(endpoints, [&](const auto& old) { return old.member_id == added.member_id; });
    endpoints.push_back(std::move(added));
    if (endpoints.size() > kMaxIngressMembers) {
        throw ConfigurationError(fmt::format("more than {} ingress endpoints", kMaxIngressMembers));
    }
}

}  // namespace

std::vector<IngressEndpoint> parse_member_endpoints(std::string_view text) {
    std::vector<IngressEndpoint> endpoints;
    for (std::string_view rest = text; !rest.empty();) {
        add_endpoint(endpoints, parse_numbered_endpoint(take_endpoint_entry(rest), text));
    }
    return endpoints;
}

std::vector<IngressEndpoint> parse_ingress_endpoints(std::string_view text) {
    std::vector<IngressEndpoint> endpoints;
    std::vector<std::string_view> unnumbered;
    for (std::string_view rest = text; !rest.empty();) {
        const std::string_view entry = take_endpoint_entry(rest);
        if (entry.contains('=')) {
            add_endpoint(endpoints, parse_numbered_endpoint(entry, text));
        } else if (is_host_and_port(entry)) {
            unnumbered.push_back(entry);
        } else if (!entry.empty()) {
            throw ConfigurationError(
                fmt::format("ingress endpoint '{}' is not HOST:PORT or ID=HOST:PORT; separate "
                            "endpoints with commas, and write an IPv6 address as [::1]:9002",
                            entry));
        }
    }
    std::int32_t id = 0;
    for (const std::string_view entry : unnumbered) {
        while (std::ranges::count(endpoints, id, &IngressEndpoint::member_id) > 0) ++id;
        add_endpoint(endpoints, {id, std::string(entry)});
    }
    return endpoints;
}

std::string member_ingress_channel(const std::string& ingress_channel,
                                   const std::string& endpoint) {
    auto uri = wire::ChannelUri::parse(ingress_channel);
    if (uri.is_udp()) uri.put(wire::uri_key::kEndpoint, endpoint);
    return uri.to_string();
}

void IngressMembers::set(const std::vector<IngressEndpoint>& endpoints) {
    members_.clear();
    leader_id_ = connected_id_ = -1;
    for (const auto& [id, endpoint] : endpoints) {
        members_.push_back({id, endpoint, std::make_unique<IngressPublication>(is_exclusive_), {}});
    }
}

void IngressMembers::redirect(std::int32_t leader_id, const std::vector<IngressEndpoint>& endpoints,
                              std::int32_t used_member_id,
                              std::unique_ptr<IngressPublication> used) {
    if (Member* member = find(used_member_id)) member->publication = std::move(used);
    Member old{-1, {}, nullptr, {}};
    if (Member* known = find(leader_id)) old = std::move(*known);
    set(endpoints);
    Member* const leader = find(leader_id);
    if (leader == nullptr) {
        throw Error(
            fmt::format("redirected to member {}, which has no known ingress endpoint", leader_id));
    }
    leader_id_ = leader_id;
    if (old.publication && old.error.empty() && old.endpoint == leader->endpoint) {
        leader->publication = std::move(old.publication);
    }
}

bool IngressMembers::poll(client::Aeron& aeron) {
    const Member* const leader = find(leader_id_);
    const bool is_leader_alone = leader != nullptr && leader->error.empty();
    bool any_usable = false;
    for (Member& member : members_) {
        if (is_leader_alone && &member != leader) continue;
        if (poll(member, aeron)) {
            connected_id_ = member.id;
            return true;
        }
        any_usable = any_usable || member.error.empty();
    }
    if (!any_usable && !is_leader_alone) {
        throw Error(fmt::format("no member of the cluster can be reached: {}", errors()));
    }
    return false;
}

bool IngressMembers::poll(Member& member, client::Aeron& aeron) {
    if (!member.error.empty()) return false;
    IngressPublication& publication = *member.publication;
    try {
        if (publication.is_idle()) {
            publication.begin(aeron, member_ingress_channel(channel_, member.endpoint), stream_id_);
        }
        return publication.poll() && publication.is_connected();
    } catch (const client::RegistrationException& refused) {
        // Temporarily unavailable: it is idle, the next poll adds again.
        if (refused.severity() != Severity::warn) member.error = refused.what();
        return false;
    }
}

std::unique_ptr<IngressPublication> IngressMembers::take(std::int32_t& member_id) {
    member_id = connected_id_;
    Member* const member = find(connected_id_);
    return member == nullptr ? nullptr : std::move(member->publication);
}

IngressMembers::Member* IngressMembers::find(std::int32_t id) {
    const auto found = std::ranges::find(members_, id, &Member::id);
    return found == members_.end() ? nullptr : &*found;
}

std::string IngressMembers::errors() const {
    std::string all;
    for (const Member& member : members_) {
        if (member.error.empty()) continue;
        all += fmt::format("{}member {}: {}", all.empty() ? "" : "; ", member.id, member.error);
    }
    return all;
}

}  // namespace tern::cluster
