#include "tern/cluster/client/reader_connection.hpp"

#include "tern/client/peer_channels.hpp"
#include "tern/cluster/client/caller_notice.hpp"

namespace tern::cluster {

int ReaderConnection::poll(MessageQueue& responses) {
    constexpr int kFragmentLimit = 256;
    // A session on the same endpoint must not get these responses, or hold them back.
    const std::int32_t stream_id = context_.egress_stream_id ^ (1 << 20);
    if (egress_.is_idle()) {
        egress_.begin(aeron_, aeron_.async_add_subscription(context_.egress_channel, stream_id));
        ingress_.begin(aeron_, channel_, context_.ingress_stream_id);
    }
    auto* const egress = egress_.poll();
    if (!ingress_.poll() || egress == nullptr) return 0;
    if (!has_asked_) {
        const auto channel = egress->try_resolve_channel_endpoint_port();
        if (!channel) return 0;
        const auto& supplier = context_.credentials.encoded_credentials;
        const auto credentials = supplier ? supplier() : std::vector<std::byte>();
        encode_into(handshake_, ReaderConnect{token_, stream_id, *channel, credentials});
        if (client::withholds_certificate(aeron_.counters_reader()))
            CallerNotice{.offers_certificate = 1}.append_to(handshake_);
        has_asked_ = true;
    }
    if (!handshake_.empty() && ingress_.is_connected() && offer(handshake_)) handshake_.clear();
    responses_ = &responses;
    const int work = egress->poll(assembler_, kFragmentLimit);
    if (work == 0 && is_open() && !ingress_.is_connected())
        end_ = End{QueryStatus::unavailable, "it has disconnected"};
    return work;
}

void ReaderConnection::on_message(ConstBytes message) {
    namespace sbe = wire::cluster;
    if (const auto response = wire::decode<ReadResponse>(message)) {
        if (response->correlation_id != token_) return;
        if (response->query_id != 0) return responses_->push(message);
        const QueryResult result = response->result();
        if (result.status == QueryStatus::ok && is_open_) {
            heartbeat_ = response->running_id;
            return;
        }
        is_open_ = result.status == QueryStatus::ok;
        members_ = as_text(result.reply);
        if (!is_open_) end_ = End{result.status, std::string(result.error)};
    } else if (const auto event = wire::decode<sbe::SessionEvent>(message);
               event && event->correlation_id == token_) {
        if (event->detail == kSealText) {
            ingress_.close();
            ingress_.begin(aeron_, sealed_channel(channel_), context_.ingress_stream_id);
            has_asked_ = false;
            ++token_;
            return;
        }
        end_ =
            End{event->code == sbe::EventCode::authentication_rejected ? QueryStatus::forbidden
                                                                       : QueryStatus::unavailable,
                std::string(event->detail)};
    } else if (const auto challenge = wire::decode<sbe::Challenge>(message);
               challenge && challenge->correlation_id == token_) {
        const auto& supplier = context_.credentials.on_challenge;
        const auto answer =
            supplier ? supplier(challenge->encoded_challenge) : std::vector<std::byte>();
        encode_into(handshake_,
                    sbe::ChallengeResponse{.correlation_id = token_,
                                           .cluster_session_id = challenge->cluster_session_id,
                                           .encoded_credentials = answer});
    }
}

}  // namespace tern::cluster
