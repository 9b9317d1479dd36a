#include "tern/cluster/tool/change_client.hpp"

#include <utility>

#include "tern/base/duration.hpp"

namespace tern::cluster {
namespace {

constexpr std::int64_t kChangeRequestIntervalNs = 50 * kNanosPerMilli;
constexpr int kRepliesPerPoll = 10;

}  // namespace

ChangeClient::ChangeClient(client::Aeron& aeron, const memory::ClusterMarkFields& node,
                           Change change, std::int32_t member_id, std::string_view endpoints)
    : correlation_id_(aeron.next_correlation_id()) {
    const ChangeRequest request{.correlation_id = correlation_id_,
                                .member_id = member_id,
                                .change = std::to_underlying(change),
                                .endpoints = endpoints};
    request_.resize(wire::encoded_length(request));
    (void)wire::encode(request_, request);
    subscription_.begin(aeron,
                        aeron.async_add_subscription(node.control_channel, node.service_stream_id));
    publication_.begin(
        aeron, aeron.async_add_publication(node.control_channel, node.consensus_module_stream_id));
}

const std::optional<ChangeAnswer>& ChangeClient::poll(std::int64_t now_ns) {
    auto* subscription = subscription_.poll();
    auto* publication = publication_.poll();
    if (subscription == nullptr || publication == nullptr) return answer_;
    subscription->poll(assembler_, kRepliesPerPoll);
    const bool is_over = answer_ && answer_->state != ChangeState::waiting;
    if (!is_over && now_ns >= next_request_ns_ && subscription->is_connected() &&
        publication->offer(ConstBytes(request_)) > 0) {
        next_request_ns_ = now_ns + kChangeRequestIntervalNs;
    }
    return answer_;
}

void ChangeClient::on_message(ConstBytes message) {
    const auto reply = wire::decode<ChangeReply>(message);
    if (!reply || reply->correlation_id != correlation_id_ ||
        reply->state > std::to_underlying(ChangeState::refused))
        return;
    answer_ = {static_cast<ChangeState>(reply->state), std::string(reply->text)};
}

}  // namespace tern::cluster
