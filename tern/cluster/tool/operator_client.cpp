#include "tern/cluster/tool/operator_client.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/cluster/client/ingress_members.hpp"
#include "tern/wire/cluster_client_messages.hpp"

namespace tern::cluster {
namespace {

constexpr std::int64_t kOperatorRequestIntervalNs = 100 * kNanosPerMilli;
constexpr int kOperatorRepliesPerPoll = 10;

}  // namespace

OperatorClient::OperatorClient(client::Aeron& aeron, ClusterClientContext context,
                               std::int32_t consensus_stream_id,
                               const std::vector<MemberStatus>& statuses, OperatorWish wish,
                               std::int64_t request_id)
    : context_(std::move(context)), wish_(std::move(wish)), request_id_(request_id) {
    for (const auto& status : statuses)
        commit_position_ = std::max(commit_position_, status.figures.commit_position);
    subscription_.begin(
        aeron, aeron.async_add_subscription(context_.egress_channel, context_.egress_stream_id));
    const auto add = [&](const std::string& endpoint, std::int32_t stream_id) {
        publications_.emplace_back().begin(
            aeron, aeron.async_add_publication(
                       member_ingress_channel(context_.ingress_channel, endpoint), stream_id));
    };
    // A suspended leader does not read its ingress, and a firewall may hide the other port.
    for (const auto& member : best_informed(statuses).members) {
        add(member.endpoints.ingress, context_.ingress_stream_id);
        add(member.endpoints.consensus, consensus_stream_id);
    }
}

const std::optional<ChangeAnswer>& OperatorClient::poll(std::int64_t now_ns) {
    auto* const subscription = subscription_.poll();
    const auto channel =
        subscription == nullptr ? std::nullopt : subscription->try_resolve_channel_endpoint_port();
    if (!channel) return answer_;
    subscription->poll(assembler_, kOperatorRepliesPerPoll);
    if (!is_over() && now_ns >= next_request_ns_) {
        next_request_ns_ = now_ns + kOperatorRequestIntervalNs;
        ask(*channel);
    }
    return answer_;
}

void OperatorClient::ask(const std::string& response_channel) {
    const auto& supplier = context_.credentials.encoded_credentials;
    const auto credentials = supplier ? supplier() : std::vector<std::byte>();
    const OperatorRequest request{.correlation_id = request_id_,
                                  .position = commit_position_,
                                  .response_stream_id = context_.egress_stream_id,
                                  .member_id = wish_.member_id,
                                  .action = std::to_underlying(wish_.action),
                                  .endpoints = wish_.endpoints,
                                  .response_channel = response_channel,
                                  .encoded_credentials = credentials};
    std::vector<std::byte> bytes(wire::encoded_length(request));
    (void)wire::encode(bytes, request);
    publications_.remove_if([&](auto& resource) {
        try {
            if (auto* const publication = resource.poll())
                (void)publication->offer(ConstBytes(bytes));
            return false;
        } catch (const client::RegistrationException&) {
            return true;  // A member whose name does not resolve counts as silent.
        }
    });
}

void OperatorClient::on_message(ConstBytes message) {
    if (is_over()) return;
    if (const auto event = wire::decode<wire::cluster::SessionEvent>(message);
        event && event->correlation_id == request_id_) {
        answer_ = {ChangeState::refused, std::string(event->detail)};
    }
    if (const auto reply = wire::decode<ChangeReply>(message);
        reply && reply->correlation_id == request_id_ &&
        reply->state <= std::to_underlying(ChangeState::refused)) {
        answer_ = {static_cast<ChangeState>(reply->state), std::string(reply->text)};
    }
}

}  // namespace tern::cluster
