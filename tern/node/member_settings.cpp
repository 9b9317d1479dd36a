#include "tern/node/member_settings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "tern/node/profile.hpp"
#include "tern/node/remembered_guards.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/node/source_ports.hpp"
#include "tern/platform/socket_address.hpp"
#include "tern/platform/storage.hpp"

namespace tern::node {
namespace {

std::string first_label(std::string_view host) {
    return Properties::fold(host.substr(0, host.find('.')));
}

/// The name is tried first, because a Kubernetes pod starts before its DNS record exists.
std::int32_t find_own_id(const MemberList& members, const ThisMachine& machine) {
    if (members.size() == 1) return members.front().id;
    std::vector<std::int32_t> ids;
    for (const ListedMember& member : members) {
        if (first_label(member.host) == first_label(machine.host_name)) ids.push_back(member.id);
    }
    if (ids.size() == 1) return ids.front();
    ids.clear();
    for (const ListedMember& member : members) {
        if (machine.has_address_of(member.host)) ids.push_back(member.id);
    }
    if (ids.size() == 1) return ids.front();
    throw ConfigurationError(fmt::format(
        "{} of {} has the name or an address of this machine ({}); use --id to say which member "
        "this is, counting from 0",
        ids.empty() ? "no member" : "more than one member", format_member_list(members),
        machine.host_name));
}

std::string how_to_start(std::string_view service) {
    if (service == kProgramService) return "the program that contains its service";
    return fmt::format("`tern node --service {}`", service);
}

void require_same_member(const MemberRequest& request, const MemberRecord& stored,
                         const std::string& directory) {
    const std::string file = platform::join_path(directory, kMemberFileName);
    if (request.members && *request.members != stored.members) {
        throw ConfigurationError(fmt::format(
            "{} belongs to a cluster with the members {}, not {}. Correct the member list or the "
            "data directory; if a member has moved to another address, edit {}",
            directory, format_member_list(stored.members), format_member_list(*request.members),
            file));
    }
    if (request.id && *request.id != stored.id) {
        throw ConfigurationError(
            fmt::format("{} holds the data of member {} ({}), not of member {}. Correct the id or "
                        "the data directory",
                        directory, stored.id, stored.own().endpoint(), *request.id));
    }
    if (request.service.value_or(stored.service) != stored.service) {
        throw ConfigurationError(fmt::format(
            "{} belongs to a member that is started with {}, and another service would misread "
            "its log. If the same service now runs in another way, set service={} in {}",
            directory, how_to_start(stored.service), *request.service, file));
    }
}

/// Any other name can resolve to another address tomorrow.
bool is_on_loopback(const ListedMember& member) {
    const auto address = platform::SocketAddress::parse(member.endpoint());
    return address ? address->is_loopback() : member.host == "localhost";
}

}  // namespace

void require_private_network(const MemberRecord& member, const Properties& properties) {
    if (is_on_loopback(member.own()) || properties.find(kCertsFlag.setting) ||
        properties.get_bool(kTrustedNetworkFlag.setting, false))
        return;
    throw ConfigurationError(fmt::format(
        "every host that reaches {} could read and change this cluster. Create a secret with "
        "`tern certs secret FILE`, and give it to every member with --certs. If a firewall or a "
        "tunnel admits only hosts "
        "that you trust, add --trusted-network instead. Nothing was changed",
        member.own().endpoint()));
}

void derive_founding(const MemberRequest& request, Properties& properties) {
    if (!request.members || !std::ranges::all_of(*request.members, is_on_loopback))
        set_default(properties, kJoinFlag.setting, "true");
}

void derive_endpoints(const MemberRecord& member, Properties& properties) {
    const auto set_identity = [&](std::string_view name, const std::string& value) {
        if (properties.find_word(name).value_or(value) != value) {
            throw ConfigurationError(fmt::format(
                "{} cannot be combined with --data; use --id and --members instead", name));
        }
        properties.set(name, value);
    };
    set_identity("aeron.cluster.member.id", std::to_string(member.id));
    set_identity("aeron.cluster.members", aeron_member_string(member.members));
    set_default(properties, "aeron.cluster.ingress.channel", "aeron:udp");
    // These streams have distinct stream or session ids, so they can share one endpoint. A peer
    // then needs only one socket for them, however many recordings it replicates.
    const ListedMember& own = member.own();
    for (const std::string_view name :
         {"aeron.archive.control.channel", "aeron.archive.control.response.channel",
          "aeron.archive.replication.channel", "aeron.cluster.replication.channel"}) {
        set_default(properties, name, "aeron:udp?endpoint=" + own.endpoint(MemberPort::archive));
    }
    set_default(
        properties, kSourcePortsSetting,
        fmt::format("{} {}", own.port(MemberPort::first_source), own.port(MemberPort::last)));
}

MemberRecord choose_member(const MemberRequest& request, const DataDirectoryState& directory,
                           const ThisMachine& machine) {
    const auto& stored = directory.record;
    if (stored && directory.is_in_use) {
        auto member = *stored;
        auto checked = request;
        if (directory.agreed_members) {
            checked.members.reset();
            // The consensus module explains to a member that has been removed why it cannot start.
            if (std::ranges::count(*directory.agreed_members, member.own()) > 0)
                member.members = *directory.agreed_members;
        } else if (directory.has_lost_members && request.members &&
                   std::ranges::count(*request.members, member.own()) > 0) {
            member.members = *std::exchange(checked.members, std::nullopt);
        }
        require_same_member(checked, *stored, directory.path);
        return member;
    }
    if (directory.is_in_use && !request.members) {
        throw ConfigurationError(
            fmt::format("{} holds a member's data but no {}, so its cluster is unknown. Start it "
                        "once with --members and its service",
                        directory.path, kMemberFileName));
    }
    if (!stored && !request.members) {
        throw ConfigurationError(fmt::format(
            "{} holds no member to restart. If it should, check the path, and that its volume is "
            "mounted. To start a new cluster with one member, add --members {}",
            directory.path, kSingleMemberList));
    }
    MemberRecord member;
    member.members = request.members ? *request.members : stored->members;
    member.service =
        request.service.value_or(stored ? stored->service : std::string(kExternalService));
    if (request.id) {
        member.id = listed_member(member.members, *request.id).id;
    } else if (stored && stored->members == member.members) {
        member.id = stored->id;
    } else {
        member.id = find_own_id(member.members, machine);
    }
    return member;
}

}  // namespace tern::node
