#include "tern/driver/security/peers_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <utility>

#include "tern/base/byte_order_mark.hpp"
#include "tern/base/error.hpp"

namespace tern::driver {
namespace {

constexpr std::array<std::string_view, 3> kSecurityModeNames{"accept", "seal", "require"};
/// In the order of the bits of archive::Right. The fourth, `manage`, is not for clients.
constexpr std::array<std::string_view, 3> kClientRightNames{"read", "record", "replicate"};
constexpr std::uint8_t kBackupArchiveRights = 1;
constexpr std::uint8_t kFullArchiveRights = 15;

std::string_view take_peers_line(std::string_view& text) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    return line;
}

std::vector<std::string_view> words_of_peers_line(std::string_view line) {
    constexpr std::string_view kSeparators = " \t\r";
    line = without_byte_order_mark(line.substr(0, line.find('#')));
    std::vector<std::string_view> words;
    for (auto at = line.find_first_not_of(kSeparators); at != std::string_view::npos;
         at = line.find_first_not_of(kSeparators, at + words.back().size())) {
        words.push_back(line.substr(at, line.find_first_of(kSeparators, at) - at));
    }
    return words;
}

std::optional<std::int32_t> parse_natural_number(std::string_view text) {
    std::int32_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || end != text.data() + text.size() || text.starts_with('-'))
        return std::nullopt;
    return number;
}

std::uint8_t parse_client_rights(std::string_view list) {
    unsigned rights = 0;
    for (std::size_t begin = 0; begin <= list.size();) {
        const auto item = list.substr(begin, list.find(',', begin) - begin);
        begin += item.size() + 1;
        const auto* const found = std::ranges::find(kClientRightNames, item);
        if (found == kClientRightNames.end()) {
            throw ConfigurationError(
                "a client's archive rights are read, record and replicate, separated by commas "
                "without spaces");
        }
        rights |= 1U << (found - kClientRightNames.begin());
    }
    return static_cast<std::uint8_t>(rights);
}

PeerIdentity peer_with_role(std::string_view name, PeerRole role, std::int32_t member_id = -1) {
    const std::uint8_t rights = role == PeerRole::client   ? 0
                                : role == PeerRole::backup ? kBackupArchiveRights
                                                           : kFullArchiveRights;
    return {
        .name = std::string(name), .role = role, .member_id = member_id, .archive_rights = rights};
}

PeerIdentity parse_peer_with_role(std::string_view text) {
    const auto colon = text.find(':');
    const auto role = parse_peer_role(text.substr(0, colon));
    const auto id = colon == std::string_view::npos ? std::optional(-1)
                                                    : parse_natural_number(text.substr(colon + 1));
    if (!role || !id || (role == PeerRole::member) != (*id >= 0)) {
        throw ConfigurationError("the role must be member:ID, backup, operator, client or revoked");
    }
    return peer_with_role({}, *role, *id);
}

PeerIdentity peer_by_name(std::string_view name) {
    constexpr std::string_view kMemberPrefix = "member-";
    if (name.starts_with(kMemberPrefix)) {
        if (const auto id = parse_natural_number(name.substr(kMemberPrefix.size())))
            return peer_with_role(name, PeerRole::member, *id);
    }
    if (name.ends_with(".operator")) return peer_with_role(name, PeerRole::operator_);
    return peer_with_role(name, name.ends_with(".backup") ? PeerRole::backup : PeerRole::client);
}

}  // namespace

std::string_view to_string(SecurityMode mode) noexcept {
    return kSecurityModeNames[std::to_underlying(mode) - 1U];
}

PeersFile PeersFile::parse(std::string_view text, std::string_view source) {
    PeersFile file;
    for (std::size_t number = 1; !text.empty(); ++number) {
        try {
            const auto words = words_of_peers_line(take_peers_line(text));
            if (!words.empty()) file.read_line(words);
        } catch (const ConfigurationError& error) {
            throw ConfigurationError(fmt::format("{}, line {}: {}", source, number, error.what()));
        }
    }
    if (file.mode_ == SecurityMode{}) {
        throw ConfigurationError(
            fmt::format("{} has no mode; add the line 'mode require'", source));
    }
    file.admits_any_ = file.admits_any_ || !file.has_members_;
    file.clear_peer_.is_admitted_by_default = file.admits_any_;
    return file;
}

void PeersFile::restrict_to(std::string_view text, std::string_view own_name) {
    PeersFile listed;
    listed.has_version_ = true;
    std::set<std::string_view> on_bad_lines;
    while (!text.empty()) {
        const auto words = words_of_peers_line(take_peers_line(text));
        try {
            if (!words.empty() && words[0] != "version") listed.read_line(words);
        } catch (const ConfigurationError&) {
            if (words.size() > 1) on_bad_lines.insert(words[1]);
        }
    }
    for (const auto& [name, peer] : listed.peers_) {
        if (has_roles_by_name_ && listed.is_revoked(name)) peers_.emplace(name, peer);
    }
    for (auto& [name, peer] : peers_) {
        const auto now = listed.find(name, own_name);
        const bool is_unchanged = now && now->is_same_as(peer) && !on_bad_lines.contains(name);
        const bool is_needed = peer.role == PeerRole::member || name == own_name;
        if (listed.is_revoked(name) || !(is_unchanged || is_needed)) peer = {.name = name};
    }
    std::erase_if(clear_networks_, [&](const Subnet& subnet) {
        return std::ranges::count(listed.clear_networks_, subnet) == 0;
    });
    admits_any_ = admits_any_ && (listed.admits_any_ || !has_members_);
    clear_peer_.is_admitted_by_default = admits_any_;
}

void PeersFile::read_line(const Words& words) {
    if (!std::exchange(has_version_, true)) {
        if (words == Words{"version", "1"}) return;
        throw ConfigurationError(
            "the file must begin with 'version 1'; a later version needs a later release of Tern");
    }
    if (words[0] == "peer" && (words.size() == 3 || words.size() == 4)) return read_peer(words);
    if (words[0] == "clear" && words.size() == 2) return read_clear_network(words[1]);
    if (words[0] == "mode" && words.size() == 2) {
        const auto* const found = std::ranges::find(kSecurityModeNames, words[1]);
        if (found == kSecurityModeNames.end())
            throw ConfigurationError("the mode must be accept, seal or require");
        if (mode_ != SecurityMode{}) throw ConfigurationError("the mode is given twice");
        mode_ = static_cast<SecurityMode>(found - kSecurityModeNames.begin() + 1);
    } else if (words == Words{"default", "any"}) {
        admits_any_ = true;
    } else if (words == Words{"roles", "by-name"}) {
        has_roles_by_name_ = has_members_ = true;
    } else {
        throw ConfigurationError(
            "expected 'mode MODE', 'peer NAME ROLE [RIGHTS]', 'clear NETWORK', 'roles by-name' or "
            "'default any'");
    }
}

void PeersFile::read_peer(const Words& words) {
    if (!is_peer_name(words[1])) throw ConfigurationError(std::string(kPeerNameRule));
    const bool is_revocation = words[2] == "revoked";
    PeerIdentity peer = is_revocation ? PeerIdentity() : parse_peer_with_role(words[2]);
    peer.name = words[1];
    if (words.size() == 4 && !is_revocation) {
        if (peer.role != PeerRole::client)
            throw ConfigurationError("only a client takes archive rights");
        peer.archive_rights = parse_client_rights(words[3]);
    }
    has_members_ = has_members_ || peer.role == PeerRole::member;
    // A revocation wins, wherever it stands.
    if (is_revocation) peers_.erase(peer.name);
    if (!is_revoked(words[1]) && !peers_.emplace(words[1], std::move(peer)).second)
        throw ConfigurationError(fmt::format("{} is listed twice", words[1]));
}

void PeersFile::read_clear_network(std::string_view text) {
    const auto slash = text.find('/');
    const auto host = text.substr(0, slash);
    const bool is_ipv6 = host.contains(':');
    const auto address = platform::SocketAddress::parse(is_ipv6 ? fmt::format("[{}]:0", host)
                                                                : fmt::format("{}:0", host));
    const std::int32_t bits = is_ipv6 ? 128 : 32;
    const auto length =
        slash == std::string_view::npos ? bits : parse_natural_number(text.substr(slash + 1));
    if (!address || !length || *length > bits)
        throw ConfigurationError("expected a network such as 10.1.0.0/16 or fd00::/64");
    if (clear_networks_.size() == kMaxClearNetworks)
        throw ConfigurationError(fmt::format("more than {} clear networks", kMaxClearNetworks));
    clear_networks_.push_back({*address, static_cast<std::size_t>(*length)});
}

std::optional<PeerIdentity> PeersFile::find(std::string_view name,
                                            std::string_view own_name) const {
    const auto found = peers_.find(name);
    PeerIdentity peer = found != peers_.end()                      ? found->second
                        : has_roles_by_name_ && is_peer_name(name) ? peer_by_name(name)
                                                                   : PeerIdentity();
    if (!peer.is_checked()) return std::nullopt;
    peer.is_self = name == own_name;
    peer.is_admitted_by_default = admits_any_ || peer.is_self || peer.role == PeerRole::member;
    return peer;
}

bool PeersFile::is_revoked(std::string_view name) const {
    const auto found = peers_.find(name);
    return found != peers_.end() && !found->second.is_checked();
}

std::vector<std::string> PeersFile::names() const {
    std::vector<std::string> names;
    for (const auto& [name, peer] : peers_) {
        if (peer.is_checked()) names.push_back(name);
    }
    return names;
}

bool PeersFile::is_on_clear_network(const platform::SocketAddress& address) const noexcept {
    return std::ranges::any_of(clear_networks_, [&](const Subnet& subnet) {
        if (subnet.address.family() != address.family()) return false;
        for (std::size_t bit = 0; bit < subnet.prefix_length; bit += 8) {
            const auto ignored = 8 - std::min<std::size_t>(8, subnet.prefix_length - bit);
            if ((subnet.address.bytes()[bit / 8] ^ address.bytes()[bit / 8]) >> ignored != 0)
                return false;
        }
        return true;
    });
}

std::string with_peers_line(std::string_view text, std::string_view prefix, std::string_view line) {
    const auto wanted = words_of_peers_line(prefix);
    std::string result;
    bool is_replaced = false;
    while (!text.empty()) {
        const auto old = take_peers_line(text);
        auto words = words_of_peers_line(old);
        words.resize(wanted.size());
        if (words == wanted && std::exchange(is_replaced, true)) continue;
        result.append(words == wanted ? line : old).push_back('\n');
    }
    if (!is_replaced) result.append(line).push_back('\n');
    return result;
}

}  // namespace tern::driver
