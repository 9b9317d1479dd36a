#include "tern/cluster/consensus/access/revocations.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {
namespace {

constexpr std::size_t kMaxRevokedNames = 4096;
/// The message then fits a consensus stream with the shortest terms.
constexpr std::size_t kMaxAnnouncedLength = 7 << 10;
/// By then a member's gateway, which has a driver of its own, has read the file too.
constexpr std::int64_t kShortestRevocationNs = kNanosPerSecond;
constexpr std::int64_t kWaitForAllMembersNs = 5 * kNanosPerSecond;

}  // namespace

Revocations::Revocations(const ReplicaState& replica, MemberStanding& standing,
                         const std::unique_ptr<MemberLinks>& links)
    : replica_(replica),
      standing_(standing),
      links_(links),
      names_(read_revoked_names(replica.platform.storage, replica.files.directory())) {}

std::optional<PeerRole> Revocations::role_of(std::string_view name) const {
    return replica_.ctx.role_of_peer ? replica_.ctx.role_of_peer(name) : std::nullopt;
}

void Revocations::store(NameSet more) {
    if (std::ranges::includes(names_, more)) return;
    more.insert(names_.begin(), names_.end());
    write_revoked_names(replica_.platform.storage, replica_.files.directory(), more);
    names_ = std::move(more);
}

ChangeAnswer Revocations::revoke(const std::string& name) try {
    const auto role = is_peer_name(name) ? role_of(name) : std::nullopt;
    if (!role) {
        return {ChangeState::refused,
                "no certificate with that name is admitted, or the leader's driver runs in another "
                "process. To remove a user, edit the users file"};
    }
    if (role == PeerRole::member || name == kSecretHolderName)
        return {ChangeState::refused, "that is a member's key. Replace it (docs/security.md)"};
    if (names_.size() >= kMaxRevokedNames && !names_.contains(name)) {
        return {ChangeState::refused,
                fmt::format("{} names are revoked already. Replace the secret", names_.size())};
    }
    store({name});
    auto& request = requests_.try_emplace(name, Request{replica_.now_ns()}).first->second;
    if (role == PeerRole::none) request.confirmed_by.insert(replica_.ctx.member_id);
    const auto has_confirmed = [&](const ClusterMember& member) {
        return request.confirmed_by.contains(member.id);
    };
    std::vector<std::int32_t> missing;
    for (const auto& member : replica_.members()) {
        if (!has_confirmed(member)) missing.push_back(member.id);
    }
    const auto voters = replica_.voters();
    if (role != PeerRole::none ||
        2 * std::ranges::count_if(voters, has_confirmed) <= std::ssize(voters) ||
        replica_.now_ns() - request.begin_ns <
            (missing.empty() ? kShortestRevocationNs : kWaitForAllMembersNs))
        return {ChangeState::waiting, "the members are storing the revocation"};
    return {ChangeState::done, fmt::format("{}", fmt::join(missing, ", "))};
} catch (const platform::StorageError& failure) {
    return {ChangeState::refused, failure.what()};
}

bool Revocations::on_message(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->template_id != RevokedNames::kId) return false;
    const auto told = wire::decode<RevokedNames>(message);
    if (!told || !standing_.accepts(told->member_id, read_stamp(message))) return true;
    NameSet names;
    for (const auto line : std::views::split(told->names, '\n')) {
        const std::string_view name(line.begin(), line.end());
        if (!is_peer_name(name) || role_of(name) == PeerRole::member) continue;
        names.emplace(name);
        if (const auto request = requests_.find(name); request != requests_.end())
            request->second.confirmed_by.insert(told->member_id);
    }
    try {
        store(std::move(names));
    } catch (const platform::StorageError& failure) {
        replica_.errors.event(fmt::format("a revocation is not in force: {}", failure.what()));
    }
    return true;
}

void Revocations::announce() {
    if (names_.empty() || links_ == nullptr) return;
    if (planted(Fault::revocation_kept_quiet) && replica_.role() != Role::leader) return;
    std::string text;
    auto next = names_.upper_bound(last_announced_);
    for (std::size_t i = 0; i < names_.size(); ++i, ++next) {
        if (next == names_.end()) next = names_.begin();
        if (text.size() + next->size() >= kMaxAnnouncedLength) break;
        last_announced_ = *next;
        if (role_of(*next) == PeerRole::none) text += *next + '\n';
    }
    links_->broadcast(RevokedNames{replica_.ctx.member_id, text});
}

}  // namespace tern::cluster
