#include "tern/cluster/consensus/membership/configuration_exchange.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {
namespace {

/// A peer that has not replied for this many heartbeat intervals may no longer know this member.
constexpr std::int64_t kIntervalsWithoutReply = 3;
constexpr std::int64_t kRelayGraceNs = kNanosPerSecond;

}  // namespace

bool ConfigurationExchange::on_message(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->template_id < ConfigurationMessage::kId ||
        header->template_id > ChangeReply::kId)
        return false;
    const auto identity = read_stamp(message);
    if (!identity) return true;
    if (const auto offered = wire::decode<ConfigurationMessage>(message)) {
        on_configuration(*offered, read_configuration_id(message), *identity);
    } else if (identity != core_.standing.state().identity || core_.is_single_member()) {
        return true;
    } else if (const auto request = wire::decode<ChangeRequest>(message)) {
        answer(*request);
    } else if (const auto reply = wire::decode<ChangeReply>(message)) {
        core_.services.change_reply(*reply);
        if (is_relaying_stop()) relay_until_ns_ = core_.now_ns() + kRelayGraceNs;
    }
    return true;
}

void ConfigurationExchange::on_configuration(const ConfigurationMessage& message,
                                             rules::ConfigurationId id, ClusterIdentity identity) {
    const auto own_id = core_.standing.configuration().id;
    if (id == own_id) return;
    if (!identity.is_set() || (!id.is_set() && identity == core_.standing.state().identity))
        return on_introduction(message);
    const Configuration offered{id, message.next_member_id, message.voter_count,
                                std::string(message.member_list)};
    if (!offered.problem().empty())
        return core_.errors.event("ignoring an invalid configuration from another member");
    if (core_.is_single_member()) return leave_single_cluster(offered, identity);
    if (const auto* peer = core_.standing.peers().find(message.member_id);
        peer != nullptr && peer->is_forked)
        return;
    if (!is_own_cluster(offered, identity)) return;
    auto members = offered.members();
    if (id < own_id) {
        const auto* sender = find_member(members, message.member_id);
        if (sender == nullptr) return;
        core_.links->reach_former_member(*sender, core_.now_ns());
        return send_configuration(*sender);
    }
    if (offered.contains(core_.ctx.member_id) && !lists_member(members, core_.own_member())) {
        return core_.errors.event(
            fmt::format("the cluster knows member {} by the endpoints {}, but this process was "
                        "started with {}. Correct its id or its member list, or run `tern "
                        "cluster-tool DIR move-member` on another member",
                        core_.ctx.member_id,
                        find_member(members, core_.ctx.member_id)->endpoints.mandatory(),
                        core_.own_member().endpoints.mandatory()),
            Severity::error);
    }
    // A configuration from before this member was added says nothing about it.
    if (core_.ctx.member_id >= offered.next_member_id) return;
    if (!adopt(offered, identity)) return;
    if (election_ != nullptr) {
        election_->on_configuration();
    } else if (leader_ ||
               (core_.state() != ModuleState::init && !offered.contains(core_.leader_id()))) {
        core_.enter_election("a later term has issued another configuration");
    }
}

/// A member that is starting must go on, to delete old data or to wait for space. For the others it
/// is as if their message had been lost, so they offer the configuration again.
bool ConfigurationExchange::adopt(const Configuration& offered, ClusterIdentity identity) {
    try {
        core_.adopt(offered, identity);
        return true;
    } catch (const platform::StorageError& failure) {
        if (!is_out_of_space(failure) || planted(Fault::full_disk_stops_changed_member)) throw;
        if (std::exchange(unstored_id_, offered.id) != offered.id) {
            core_.errors.event(fmt::format(
                "this member will store version {} of the membership when its disk has room: {}",
                offered.id.version, failure.what()));
        }
        return false;
    }
}

/// A member that began alone, and has lost its disk, still has only itself in its list.
void ConfigurationExchange::leave_single_cluster(const Configuration& offered,
                                                 ClusterIdentity identity) {
    if (!lists_member(offered.members(), core_.own_member())) return;
    core_.standing.store(offered, identity);
    throw RestartNeeded("a running cluster lists it as a member, so it will join that cluster");
}

/// The cluster no longer knows the address of a member that it has removed. A member that is empty,
/// or was down when the level was raised, therefore sends its own list to the members that do not
/// reply.
int ConfigurationExchange::introduce() {
    const auto& state = core_.standing.state();
    const bool is_looking =
        !core_.standing.is_admitted() || (state.is_sealed && core_.is_electing());
    if (!is_looking || core_.now_ns() < next_send_ns_) return 0;
    next_send_ns_ = core_.now_ns() + core_.ctx.election_status_interval_ns;
    const auto list = encode_cluster_members(core_.members());
    if (list.size() > kMaxMemberListLength) return 0;
    for (const auto& peer : core_.standing.peers().all()) {
        if (peer.status) continue;
        core_.send(*find_member(core_.members(), peer.id),
                   ConfigurationMessage{.member_id = core_.ctx.member_id, .member_list = list});
    }
    return 1;
}

void ConfigurationExchange::on_introduction(const ConfigurationMessage& message) {
    const auto& own = core_.standing.configuration();
    if (!own.id.is_set() || message.member_id >= own.next_member_id ||
        own.contains(message.member_id))
        return;
    ClusterMembers members;
    try {
        members = parse_cluster_members(message.member_list);
    } catch (const Error&) {
        return core_.errors.event("ignoring an invalid member list from a removed member");
    }
    const auto* sender = find_member(members, message.member_id);
    if (sender == nullptr || !lists_member(members, core_.own_member())) return;
    core_.links->reach_former_member(*sender, core_.now_ns());
    send_configuration(*sender);
}

/// A member that does not know its cluster trusts one that has a member from its own list.
bool ConfigurationExchange::is_own_cluster(const Configuration& offered, ClusterIdentity identity) {
    const auto& state = core_.standing.state();
    if (state.identity.is_set()) return state.identity == identity;
    if (core_.standing.is_voter()) return false;
    const auto members = offered.members();
    return std::ranges::any_of(core_.members(), [&](const ClusterMember& known) {
        // A raised directory has belonged to such a cluster, whose other members may all be new.
        const bool is_evidence =
            known.id != core_.ctx.member_id || core_.files.node_state().is_raised();
        return is_evidence && lists_member(members, known);
    });
}

void ConfigurationExchange::on_tool_request(ChangeRequest request) {
    request.relay_id = core_.ctx.member_id;
    const auto* leader = find_member(core_.members(), core_.leader_id());
    if (leader_ || election_ != nullptr || leader == nullptr) return answer(request);
    core_.send(*leader, request);
    const auto now_ns = core_.now_ns();
    // It is extended only while the leader answers, so a dead leader does not keep this member.
    if (stops_cluster(static_cast<Operation>(request.change)) &&
        (!relay_until_ns_ || core_.state() != ModuleState::terminating))
        relay_until_ns_ = now_ns + kRelayGraceNs;
}

void ConfigurationExchange::answer(const ChangeRequest& request) {
    if (find_member(core_.members(), request.relay_id) == nullptr) return;
    const auto answer = leader_ && !core_.is_election_due()
                            ? leader_->dispatcher().on_request(
                                  {static_cast<Operation>(request.change), request.member_id,
                                   std::string(request.endpoints), request.correlation_id},
                                  fmt::format("a tool on member {}", request.relay_id))
                            : ChangeAnswer{ChangeState::waiting, "this member has no leader"};
    const ChangeReply reply{request.correlation_id, std::to_underlying(answer.state), answer.text};
    if (request.relay_id == core_.ctx.member_id) {
        core_.services.change_reply(reply);
    } else if (const auto* relay = find_member(core_.members(), request.relay_id)) {
        core_.send(*relay, reply);
    }
}

int ConfigurationExchange::poll() {
    const auto id = core_.standing.configuration().id;
    if (!id.is_set()) return introduce();
    const auto now_ns = core_.now_ns();
    if (std::exchange(sent_id_, id) == id && now_ns < next_send_ns_) return 0;
    next_send_ns_ = now_ns + core_.ctx.election_status_interval_ns;
    const auto fresh_ns = now_ns - kIntervalsWithoutReply * core_.ctx.leader_heartbeat_interval_ns;
    // A directory from a copy of the cluster must not spread that copy's configuration, so the
    // peers first get time to compare histories.
    if (!first_send_ns_) first_send_ns_ = now_ns;
    const bool is_early = now_ns < *first_send_ns_ + core_.ctx.election_timeout_ns;
    int sent = 0;
    for (const auto& peer : core_.standing.peers().all()) {
        if (peer.is_forked || (is_early && (!peer.status || core_.state() == ModuleState::init)))
            continue;
        if (peer.status && peer.status->configuration == id && peer.status->asked_ns >= fresh_ns)
            continue;
        send_configuration(*find_member(core_.members(), peer.id));
        ++sent;
    }
    return sent;
}

void ConfigurationExchange::send_configuration(const ClusterMember& to) {
    const auto& own = core_.standing.configuration();
    core_.send(to, ConfigurationMessage{core_.ctx.member_id, own.next_member_id, own.voter_count,
                                        own.member_list});
}

}  // namespace tern::cluster
