#include "tern/cluster/consensus/peers/member_links.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/client/peer_channels.hpp"
#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/wire/channel_uri.hpp"
#include "tern/wire/error_codes.hpp"

namespace tern::cluster {

MemberLinks::MemberLinks(client::Aeron& aeron, const ConsensusModuleContext& context,
                         const ClusterMembers& members, std::size_t own_index, ModuleErrors& errors,
                         const MemberState& state, client::FragmentHandler on_message)
    : aeron_(aeron),
      ctx_(context),
      errors_(errors),
      state_(state),
      own_endpoint_(members[own_index].endpoints.consensus),
      delay_(1'000'000, members.size() > 1 ? 100'000'000 : 30'000'000'000),
      assembler_(std::move(on_message)) {
    auto channel = wire::ChannelUri::parse(ctx_.consensus_channel);
    own_channel_ = client::with_default_peers(
        channel.put_if_absent(wire::uri_key::kEndpoint, own_endpoint_).to_string(),
        "member,backup,operator", aeron.counters_reader());
    set_members(members);
}

std::string MemberLinks::channel_to(const ClusterMember& member) const {
    auto uri = wire::ChannelUri::parse(consensus_publication_channel(
        ctx_.consensus_channel, member.endpoints.consensus,
        ctx_.is_consensus_control_enabled ? own_endpoint_ : std::string()));
    if (ctx_.has_fast_failover) uri.put(wire::uri_key::kCountUnreachable, "true");
    return uri.to_string();
}

void MemberLinks::set_members(const ClusterMembers& members) {
    links_.remove_if([&](const Link& link) {
        return link.expiry_ns || std::ranges::none_of(members, [&](const ClusterMember& member) {
                   return member.id == link.member_id && channel_to(member) == link.channel;
               });
    });
    for (const auto& member : members) {
        if (member.id == ctx_.member_id ||
            std::ranges::count(links_, member.id, &Link::member_id) > 0)
            continue;
        auto& link = links_.emplace_back();
        link.member_id = member.id;
        link.channel = channel_to(member);
    }
}

void MemberLinks::reach_former_member(const ClusterMember& member, std::int64_t now_ns) {
    const auto is_in_the_way = [&](const Link& link) {
        return link.expiry_ns || link.member_id == member.id;
    };
    if (member.id == ctx_.member_id || std::ranges::any_of(links_, is_in_the_way)) return;
    auto& link = links_.emplace_back();
    link.member_id = member.id;
    link.channel = channel_to(member);
    link.expiry_ns = now_ns + ctx_.leader_heartbeat_timeout_ns;
}

void MemberLinks::append_stamp() {
    const auto append = [&](const auto& stamp) {
        scratch_.resize(scratch_.size() + sizeof stamp);
        store(scratch_.data() + scratch_.size() - sizeof stamp, stamp);
    };
    if (!state_.configuration.id.is_set()) return append(Stamp{state_.identity});
    append(ConfiguredStamp{state_.configuration.id, {state_.identity, ConfiguredStamp::kMagic}});
}

bool MemberLinks::poll_connect(std::int64_t now_ns) {
    links_.remove_if([&](const Link& link) { return link.expiry_ns && now_ns >= *link.expiry_ns; });
    for (auto& link : links_) poll_connect(link, now_ns);
    if (subscription_.get() != nullptr) return true;
    if (subscription_.is_idle() && now_ns >= retry_ns_) {
        subscription_.begin(aeron_,
                            aeron_.async_add_subscription(own_channel_, ctx_.consensus_stream_id));
    }
    try {
        return subscription_.poll() != nullptr || links_.empty();
    } catch (const client::RegistrationException& refused) {
        using wire::ErrorCode;
        // The port of a module that has just ended may still be closing.
        const bool is_closing =
            wire::error_code_of(refused.code()) == ErrorCode::resource_temporarily_unavailable;
        if (!is_closing && !links_.empty()) throw;
        if (!is_closing) {
            errors_.event(
                fmt::format("backups cannot reach this member on {}: {}; retrying after a delay",
                            own_channel_, refused.what()));
        }
        retry_ns_ = now_ns + delay_.next(now_ns);
        return links_.empty();
    }
}

void MemberLinks::poll_connect(Link& link, std::int64_t now_ns) {
    if (link.publication.get() != nullptr) return;
    if (link.publication.is_idle()) {
        if (now_ns < link.retry_ns) return;
        link.publication.begin(
            aeron_, aeron_.async_add_exclusive_publication(link.channel, ctx_.consensus_stream_id));
    }
    try {
        const auto* publication = link.publication.poll();
        const auto& counters = aeron_.counters_reader();
        if (publication == nullptr || !counters.contains(publication->channel_status_id())) return;
        link.unreachable_counter_id =
            counters.find(memory::counter_type::kSendPortUnreachable,
                          counters.registration_id(publication->channel_status_id()));
    } catch (const Error& refused) {
        link.retry_ns = now_ns + link.delay.next(now_ns);
        errors_.event(fmt::format("failed to add consensus publication for member: {} - {}",
                                  link.member_id, refused.what()));
    }
}

int MemberLinks::poll() {
    auto* subscription = subscription_.get();
    return subscription == nullptr ? 0 : subscription->poll(assembler_, kFragmentLimit);
}

std::int64_t MemberLinks::unreachable_count(std::int32_t member_id) const {
    const auto link = std::ranges::find(links_, member_id, &Link::member_id);
    if (link == links_.end() || link->unreachable_counter_id == memory::kNullCounterId) return 0;
    return aeron_.counters_reader().value(link->unreachable_counter_id);
}

bool MemberLinks::offer(std::int32_t member_id) const {
    const auto link = std::ranges::find(links_, member_id, &Link::member_id);
    return link != links_.end() && offer(*link);
}

bool MemberLinks::offer(const Link& link) const {
    auto* publication = link.publication.get();
    if (publication == nullptr) return false;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
        if (publication->offer(ConstBytes(scratch_)) > 0) return true;
    }
    return false;
}

}  // namespace tern::cluster
