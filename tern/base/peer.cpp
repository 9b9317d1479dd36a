#include "tern/base/peer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/error.hpp"

namespace tern {
namespace {

constexpr std::array<std::string_view, 5> kPeerRoleNames{"none", "member", "backup", "operator",
                                                         "client"};
constexpr std::string_view kPeerNamePrefix = "name:";

constexpr std::uint8_t role_bit(PeerRole role) {
    return static_cast<std::uint8_t>(1U << std::to_underlying(role));
}

constexpr bool is_letter_or_digit(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

}  // namespace

std::string_view to_string(PeerRole role) noexcept {
    return kPeerRoleNames[std::to_underlying(role)];
}

std::optional<PeerRole> parse_peer_role(std::string_view text) noexcept {
    const auto* const found = std::find(kPeerRoleNames.begin() + 1, kPeerRoleNames.end(), text);
    if (found == kPeerRoleNames.end()) return std::nullopt;
    return static_cast<PeerRole>(found - kPeerRoleNames.begin());
}

bool is_peer_name(std::string_view text) noexcept {
    const std::string_view marks = text.contains("://") ? ".-_:/" : ".-_";
    return !text.empty() && text.size() <= kMaxPeerNameLength && is_letter_or_digit(text.front()) &&
           std::ranges::all_of(text,
                               [&](char c) { return is_letter_or_digit(c) || marks.contains(c); });
}

std::string PeerIdentity::role_text() const {
    return role == PeerRole::member ? fmt::format("member:{}", member_id)
                                    : std::string(to_string(role));
}

std::string PeerIdentity::describe() const {
    return is_named() ? fmt::format("{} ({})", name, role_text()) : "a peer without a certificate";
}

Admission Admission::parse(std::string_view list, bool requires_seal) {
    Admission result;
    result.requires_seal_ = requires_seal;
    result.is_default_ = list.empty();
    for (std::size_t begin = 0; !list.empty() && begin <= list.size();) {
        const auto item = list.substr(begin, list.find(',', begin) - begin);
        begin += item.size() + 1;
        if (const auto role = parse_peer_role(item)) {
            result.roles_ |= role_bit(*role);
        } else if (item == "any" || item == "clear") {
            result.admits_clear_ = true;
            if (item == "any") result.roles_ = UINT8_MAX;
        } else if (item.starts_with(kPeerNamePrefix) &&
                   is_peer_name(item.substr(kPeerNamePrefix.size()))) {
            result.names_.emplace_back(item.substr(kPeerNamePrefix.size()));
        } else {
            throw ConfigurationError(
                fmt::format("peers={}: expected a comma-separated list of member, backup, "
                            "operator, client, clear, any and name:NAME",
                            list));
        }
    }
    std::ranges::sort(result.names_);
    return result;
}

const Admission& Admission::any() {
    static const Admission everybody = parse("any");
    return everybody;
}

bool Admission::admits(const PeerIdentity& peer) const noexcept {
    if (!peer.is_named() && requires_seal_) return false;
    if (is_default_) return peer.is_admitted_by_default;
    if (!peer.is_named()) return admits_clear_;
    return (roles_ & role_bit(peer.role)) != 0 || std::ranges::binary_search(names_, peer.name);
}

}  // namespace tern
