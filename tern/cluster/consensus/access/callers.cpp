#include "tern/cluster/consensus/access/callers.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {
namespace {

constexpr std::string_view kClientHostKey = "client-host";

/// The more a role permits, the higher is its bit.
std::uint8_t bit_of_user_role(std::string_view word) {
    return word == "client" ? 1 : word == "backup" ? 2 : word == "operator" ? 4 : 0;
}

constexpr archive::Users::Vocabulary kUserRoles{"tern.cluster.auth.file", bit_of_user_role,
                                                "a role: client, backup or operator"};

PeerIdentity peer_of(const client::Image* image) {
    return image != nullptr ? image->peer() : PeerIdentity();
}

std::string_view source_host_of(const client::Image& image) {
    const std::string_view source = image.source_identity();
    return source.substr(0, source.rfind(':'));
}

}  // namespace

Callers::Callers(std::string users_file, platform::Storage& storage)
    : path_(std::move(users_file)), storage_(&storage) {
    if (path_.empty()) return;
    content_ = archive::Users::read(path_, *storage_, kUserRoles);
    load(content_);
}

void Callers::load(const archive::Users::Content& content) {
    if (!content.problem.empty()) throw ConfigurationError(content.problem);
    users_ = archive::Users::parse(content.text.value_or(""), path_, kUserRoles);
}

std::string Callers::reload() {
    if (!users_) return {};
    auto content = archive::Users::read(path_, *storage_, kUserRoles);
    const bool was_faulty = std::exchange(was_faulty_, false);
    if (content == content_) return {};
    std::string problem;
    try {
        load(content);
    } catch (const ConfigurationError& error) {
        was_faulty_ = true;
        if (!was_faulty) return {};
        if (!planted(Fault::stale_users_kept))
            users_->restrict_to(content.text.value_or(""), kUserRoles);
        problem = fmt::format("{}. Until the users file is corrected, {}", error.what(),
                              content.text ? "only the users whose lines are unchanged are admitted"
                                           : "no user is admitted");
    }
    content_ = std::move(content);
    return std::exchange(problem_, problem) == problem ? "" : problem;
}

std::optional<PeerIdentity> Callers::identify(const client::Image* image,
                                              ConstBytes credentials) const {
    PeerIdentity peer = peer_of(image);
    if (peer.is_named() || !users_) return peer;
    const std::string* const name = users_->authenticate(credentials);
    if (name == nullptr) return std::nullopt;
    return PeerIdentity{.name = *name, .role = role_of_user(*name).value_or(PeerRole::client)};
}

std::optional<PeerRole> Callers::role_of_user(std::string_view name) const {
    const std::uint8_t bits = users_ ? users_->rights_of(name) : 0;
    if (bits == 0) return std::nullopt;
    if (bits >= bit_of_user_role("operator")) return PeerRole::operator_;
    return bits >= bit_of_user_role("backup") ? PeerRole::backup : PeerRole::client;
}

PeerRole Callers::role_in_session(const client::Image* image, PeerRole opened_as) const {
    const PeerIdentity peer = peer_of(image);
    if (peer.is_named() || !users_) return peer.role;
    return opened_as == PeerRole::none ? PeerRole::client : opened_as;
}

std::string Callers::host_to_bind(const client::Image* image) const {
    const bool is_bound = users_ && image != nullptr && !image->peer().is_named();
    return std::string(is_bound ? source_host_of(*image) : "");
}

bool may_operate(PeerRole role) noexcept {
    return role == PeerRole::operator_ || role == PeerRole::member ||
           (role == PeerRole::client && planted(Fault::operator_unchecked));
}

bool is_unsealed(const client::Image* image, bool has_certificates) {
    return has_certificates && image != nullptr && image->source_identity() != wire::kIpcChannel &&
           !image->peer().is_checked() && !planted(Fault::unsealed_peer_trusted);
}

bool is_trusted(PeerRole role, bool needs_proof) noexcept {
    return may_operate(role) || (role == PeerRole::none && !needs_proof) ||
           planted(Fault::forwarding_unchecked);
}

std::string with_client_host(std::string_view response_channel, std::string_view host) {
    if (host.empty()) return std::string(response_channel);
    return wire::ChannelUri::parse(response_channel).put(kClientHostKey, host).to_string();
}

bool may_claim_session(std::string_view response_channel, const client::Image& image) {
    if (planted(Fault::session_owner_unchecked)) return true;
    try {
        const auto uri = wire::ChannelUri::parse(response_channel);
        if (const auto host = uri.get(kClientHostKey); host && *host != source_host_of(image))
            return false;
        const PeerIdentity peer = image.peer();
        if (!peer.is_checked()) return true;
        if (!uri.is_udp()) return peer.is_self;
        return Admission::parse(uri.get_or(wire::uri_key::kPeers, "any")).admits(peer);
    } catch (const Error&) {
        return !image.peer().is_checked();
    }
}

}  // namespace tern::cluster
