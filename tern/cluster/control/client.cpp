#include "tern/cluster/control/client.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/cluster/client/ingress_members.hpp"
#include "tern/wire/cluster_client_messages.hpp"

namespace tern::cluster {
namespace {

constexpr int kControlRepliesPerPoll = 10;

std::vector<std::byte> encode_control(const auto& message) {
    std::vector<std::byte> bytes(wire::encoded_length(message));
    (void)wire::encode(bytes, message);
    return bytes;
}

}  // namespace

ControlClient::ControlClient(client::Aeron& aeron, const ControlRequest& request,
                             const memory::ClusterMarkFields& member)
    : request_id_(request.id), interval_ns_(50 * kNanosPerMilli) {
    encode_ = [request](client::Subscription& replies) {
        if (!replies.is_connected()) return std::vector<std::byte>();
        return encode_control(ChangeRequest{.correlation_id = request.id,
                                            .member_id = request.number,
                                            .change = std::to_underlying(request.operation),
                                            .endpoints = request.endpoints});
    };
    subscription_.begin(
        aeron, aeron.async_add_subscription(member.control_channel, member.service_stream_id));
    publications_.emplace_back().begin(
        aeron,
        aeron.async_add_publication(member.control_channel, member.consensus_module_stream_id));
}

ControlClient::ControlClient(client::Aeron& aeron, const ControlRequest& request,
                             const ClusterClientContext& context, std::int32_t consensus_stream_id,
                             const std::vector<MemberStatus>& statuses)
    : request_id_(request.id), interval_ns_(100 * kNanosPerMilli) {
    std::int64_t position = 0;
    for (const auto& status : statuses)
        position = std::max(position, status.figures.commit_position);
    encode_ = [request, context, position](client::Subscription& replies) {
        const auto channel = replies.try_resolve_channel_endpoint_port();
        if (!channel) return std::vector<std::byte>();
        const auto& supplier = context.credentials.encoded_credentials;
        const auto credentials = supplier ? supplier() : std::vector<std::byte>();
        return encode_control(OperatorRequest{.correlation_id = request.id,
                                              .position = position,
                                              .response_stream_id = context.egress_stream_id,
                                              .member_id = request.number,
                                              .action = std::to_underlying(request.operation),
                                              .endpoints = request.endpoints,
                                              .response_channel = *channel,
                                              .encoded_credentials = credentials});
    };
    subscription_.begin(
        aeron, aeron.async_add_subscription(context.egress_channel, context.egress_stream_id));
    const auto add = [&](const std::string& endpoint, std::int32_t stream_id) {
        publications_.emplace_back().begin(
            aeron, aeron.async_add_publication(
                       member_ingress_channel(context.ingress_channel, endpoint), stream_id));
    };
    // A suspended leader does not read its ingress, and a firewall may hide the other port.
    for (const auto& member : best_informed(statuses).members) {
        add(member.endpoints.ingress, context.ingress_stream_id);
        add(member.endpoints.consensus, consensus_stream_id);
    }
}

const std::optional<ChangeAnswer>& ControlClient::poll(std::int64_t now_ns) {
    auto* const subscription = subscription_.poll();
    if (subscription == nullptr) return answer_;
    subscription->poll(assembler_, kControlRepliesPerPoll);
    if (is_over() || now_ns < next_request_ns_) return answer_;
    if (const auto request = encode_(*subscription); !request.empty() && ask(request))
        next_request_ns_ = now_ns + interval_ns_;
    return answer_;
}

bool ControlClient::ask(ConstBytes request) {
    bool is_sent = false;
    publications_.remove_if([&](auto& resource) {
        try {
            if (auto* const publication = resource.poll())
                is_sent = publication->offer(request) > 0 || is_sent;
            return false;
        } catch (const client::RegistrationException&) {
            return true;  // A member whose name does not resolve counts as silent.
        }
    });
    return is_sent;
}

void ControlClient::on_message(ConstBytes message) {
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
