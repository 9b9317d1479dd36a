#include "tern/cluster/tool/status_poll.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/client/peer_channels.hpp"
#include "tern/cluster/client/caller_notice.hpp"
#include "tern/cluster/client/ingress_members.hpp"
#include "tern/wire/cluster_client_messages.hpp"

namespace tern::cluster {
namespace {

/// Between two requests, and before a member is asked on its consensus endpoint.
constexpr std::int64_t kStatusRetryNs = 300 * kNanosPerMilli;
constexpr int kStatusesPerPoll = 10;
constexpr std::size_t kMaxStatusTargets = 4 * kMaxMembers;

}  // namespace

std::string with_next_port(const std::string& endpoint) {
    const auto digits = endpoint.rfind(':') + 1;
    int port = 0;
    std::from_chars(endpoint.data() + digits, endpoint.data() + endpoint.size(), port);
    return fmt::format("{}{}", endpoint.substr(0, digits), std::int64_t{port} + 1);
}

std::optional<MemberStatus> read_member_status(ConstBytes message) {
    const auto response = wire::decode<MemberStatusResponse>(message);
    if (!response) return std::nullopt;
    MemberStatus status{response->figures, std::string(response->release), {}};
    const auto trailer = message.subspan(std::min(message.size(), wire::encoded_length(*response)));
    if (const auto notice = wire::decode<ConditionNotice>(trailer)) {
        status.slow_callback = notice->slow_callback;
        status.impairments = notice->impairments;
        status.outcomes = notice->outcomes;
        status.limits = notice->limits;
        if (notice->has_verdict != 0) {
            status.outage = notice->outage;
            status.can_take_over = notice->can_take_over != 0;
            status.newest_version = notice->newest_version;
            status.store_rule = notice->store_rule;
        }
    }
    try {
        status.members = parse_cluster_members(response->member_list);
    } catch (const ConfigurationError&) {
        return std::nullopt;
    }
    const auto& figures = status.figures;
    if (figures.voter_count < 1 || figures.voter_count > std::ssize(status.members) ||
        figures.commit_position < 0) {
        return std::nullopt;
    }
    for (auto& member :
         std::span(status.members).subspan(static_cast<std::size_t>(figures.voter_count))) {
        member.is_learner = true;
    }
    return status;
}

const MemberStatus& best_informed(const std::vector<MemberStatus>& statuses) {
    return *std::ranges::max_element(statuses, {}, [](const MemberStatus& status) {
        const auto& figures = status.figures;
        return std::tuple(figures.leadership_term_id, figures.leader_id == figures.member_id,
                          figures.membership_version);
    });
}

StatusPoll::StatusPoll(client::Aeron& aeron, ClusterClientContext context,
                       std::int32_t consensus_stream_id, std::int64_t now_ns)
    : aeron_(aeron), context_(std::move(context)), consensus_stream_id_(consensus_stream_id) {
    subscription_.begin(
        aeron, aeron.async_add_subscription(context_.egress_channel, context_.egress_stream_id));
    for (const auto& listed : parse_ingress_endpoints(context_.ingress_endpoints)) {
        add_member(listed.endpoint, with_next_port(listed.endpoint), now_ns);
    }
}

void StatusPoll::add_member(const std::string& ingress, const std::string& consensus,
                            std::int64_t now_ns) {
    const auto add = [&](const std::string& endpoint, std::int32_t stream_id,
                         std::int64_t delay_ns) {
        if (targets_.size() == kMaxStatusTargets ||
            std::ranges::count(targets_, std::pair(endpoint, stream_id), [](const Target& target) {
                return std::pair(target.endpoint, target.stream_id);
            }) > 0)
            return;
        auto& target = targets_.emplace_back();
        target.ingress = ingress;
        target.endpoint = endpoint;
        target.stream_id = stream_id;
        target.next_request_ns = now_ns + delay_ns;
    };
    add(ingress, context_.ingress_stream_id, 0);
    add(consensus, consensus_stream_id_, kStatusRetryNs);
}

bool StatusPoll::has_reply_from(std::int32_t member_id) const {
    return std::ranges::any_of(
        statuses_, [&](const auto& status) { return status.figures.member_id == member_id; });
}

bool StatusPoll::poll(std::int64_t now_ns) {
    auto* subscription = subscription_.poll();
    const auto channel =
        subscription == nullptr ? std::nullopt : subscription->try_resolve_channel_endpoint_port();
    if (!channel) return false;
    subscription->poll(assembler_, kStatusesPerPoll);
    if (!rejection_.empty())
        throw Error("a member has rejected the request for its status: " + rejection_);
    bool is_complete = !statuses_.empty();
    for (const auto& member : is_complete ? best_informed(statuses_).members : ClusterMembers()) {
        if (has_reply_from(member.id)) {
            targets_.remove_if(
                [&](const Target& target) { return target.ingress == member.endpoints.ingress; });
        } else {
            add_member(member.endpoints.ingress, member.endpoints.consensus, now_ns);
            is_complete = false;
        }
    }
    for (auto& target : targets_) ask(target, *channel, now_ns);
    return is_complete;
}

/// A member whose name does not resolve counts as silent.
void StatusPoll::ask(Target& target, const std::string& response_channel, std::int64_t now_ns) {
    if (now_ns < target.next_request_ns) return;
    try {
        if (target.publication.is_idle()) {
            const auto channel = member_ingress_channel(context_.ingress_channel, target.endpoint);
            target.publication.begin(
                aeron_,
                aeron_.async_add_publication(target.is_sealed ? sealed_channel(channel) : channel,
                                             target.stream_id));
        }
        auto* publication = target.publication.poll();
        if (publication == nullptr || !publication->is_connected()) return;
        const auto credentials = context_.credentials.encoded_credentials
                                     ? context_.credentials.encoded_credentials()
                                     : std::vector<std::byte>();
        target.correlation_id = aeron_.next_correlation_id();
        const MemberStatusRequest request{target.correlation_id, context_.egress_stream_id,
                                          response_channel, credentials};
        std::vector<std::byte> bytes(wire::encoded_length(request));
        (void)wire::encode(bytes, request);
        CallerNotice{.offers_certificate = static_cast<std::uint8_t>(target.offers_certificate)}
            .append_to(bytes);
        if (publication->offer(ConstBytes(bytes)) > 0)
            target.next_request_ns = now_ns + kStatusRetryNs;
    } catch (const client::RegistrationException&) {
        target.next_request_ns = INT64_MAX;
    }
}

/// In mode accept, a driver shows its certificate only to a member that asks for it, and a member
/// asks only if the request offers one.
void StatusPoll::on_rejection(const wire::cluster::SessionEvent& event) {
    if (client::withholds_certificate(aeron_.counters_reader())) {
        const auto target =
            std::ranges::find(targets_, event.correlation_id, &Target::correlation_id);
        if (target == targets_.end()) return;
        target->next_request_ns = 0;
        if (!std::exchange(target->offers_certificate, true)) return;
        if (event.detail == kSealText && !std::exchange(target->is_sealed, true))
            return target->publication.close();
    }
    rejection_ = fmt::format("{} {}", wire::cluster::to_string(event.code), event.detail);
}

void StatusPoll::on_message(ConstBytes message) {
    if (const auto event = wire::decode<wire::cluster::SessionEvent>(message)) on_rejection(*event);
    auto status = read_member_status(message);
    if (!status || statuses_.size() == kMaxMembers) return;
    std::erase_if(statuses_, [&](const MemberStatus& known) {
        return known.figures.member_id == status->figures.member_id &&
               known.figures.identity_low == status->figures.identity_low;
    });
    statuses_.push_back(std::move(*status));
}

}  // namespace tern::cluster
